import Wire

/// The machine's time zone database.
package enum TimeZones {
    private static let directory = "/usr/share/zoneinfo"

    /// Returns the zone with this name, such as `Europe/Paris`; nil if the database does not contain it.
    @Sendable package static func find(_ name: String) -> TimeZoneRules? {
        if name == "UTC" { return .utc }
        // The name comes from an object, and must not refer to a file outside the directory.
        guard !name.isEmpty, !name.hasPrefix("/"), !name.contains("..") else { return nil }
        do { return try TimeZoneRules(file: Files.read("\(directory)/\(name)")) } catch { return nil }
    }
}
