import Glibc
package import Wire

/// The machine's time zone database.
package enum TimeZones {
    private static let directory = "/usr/share/zoneinfo"

    /// Returns the zone with this name, such as `Europe/Paris`; nil if the database does not contain it.
    @Sendable package static func find(_ name: String) -> TimeZoneRules? {
        if name == "UTC" { return .utc }
        // The name comes from an object, and must not refer to a file outside the directory.
        guard !name.isEmpty, !name.hasPrefix("/"), !name.contains("..") else { return nil }
        return read("\(directory)/\(name)")
    }

    /// The zone of this process, as Go finds it: the one that TZ names, or else the machine's. UTC if it is unknown.
    package static var local: TimeZoneRules {
        let variable = unsafe getenv("TZ").map { unsafe String(cString: $0) } ?? "/etc/localtime"
        let name = variable.hasPrefix(":") ? String(variable.dropFirst()) : variable
        return (name.hasPrefix("/") ? read(name) : find(name)) ?? .utc
    }

    private static func read(_ path: String) -> TimeZoneRules? {
        do { return try TimeZoneRules(file: Files.read(path)) } catch { return nil }
    }
}
