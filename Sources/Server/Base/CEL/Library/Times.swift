import Glibc
internal import Wire

extension Library {
    private static let parts = [
        "getFullYear", "getMonth", "getDayOfYear", "getDayOfMonth", "getDate", "getDayOfWeek",
    ]
    private static let partsOfBoth = ["getHours", "getMinutes", "getSeconds", "getMilliseconds"]

    /// Functions for the components of times and durations. A time zone is a name or an offset such as `-08:00`.
    static let times = Library(
        signatures: (parts + partsOfBoth).flatMap { [".\($0)(timestamp) int", ".\($0)(timestamp, string) int"] }
            .joined(separator: "\n") + "\n" + partsOfBoth.map { ".\($0)(duration) int" }.joined(separator: "\n"),
        functions: Dictionary(
            uniqueKeysWithValues: (parts + partsOfBoth).map { name -> (String, Function.Evaluate) in
                (
                    name,
                    { (a) throws(EvaluationError) in
                        switch a[0] {
                        case .duration(let nanoseconds): .int(try part(name, ofDuration: nanoseconds))
                        case .timestamp(let time):
                            .int(try part(name, of: time, zone: a.count > 1 ? a[1] : nil))
                        default: throw .noSuchOverload
                        }
                    }
                )
            }))

    /// - Parameter zone: Nil for UTC, whatever offset the time was written with.
    private static func part(_ name: String, of time: ZonedTime, zone: CELValue?) throws(EvaluationError) -> Int64 {
        guard let zone else { return try part(name, of: time.time, offset: 0) }
        return try part(name, of: time.time, offset: offset(text(zone), at: time.time))
    }

    private static func part(_ name: String, ofDuration nanoseconds: Int64) throws(EvaluationError) -> Int64 {
        switch name {
        case "getHours": nanoseconds / 3_600_000_000_000
        case "getMinutes": nanoseconds / 60_000_000_000
        case "getSeconds": nanoseconds / 1_000_000_000
        case "getMilliseconds": nanoseconds / 1_000_000
        default: throw .noSuchOverload
        }
    }

    private static func part(_ name: String, of time: Timestamp, offset: Int64) throws(EvaluationError) -> Int64 {
        var seconds = time_t(time.seconds + offset)
        var local = unsafe tm()
        guard unsafe gmtime_r(&seconds, &local) != nil else { throw EvaluationError("timestamp overflow") }
        switch name {
        case "getFullYear": return unsafe Int64(local.tm_year) + 1900
        case "getMonth": return unsafe Int64(local.tm_mon)
        case "getDayOfMonth": return unsafe Int64(local.tm_mday) - 1
        case "getDate": return unsafe Int64(local.tm_mday)
        case "getDayOfWeek": return unsafe Int64(local.tm_wday)
        case "getDayOfYear": return unsafe Int64(local.tm_yday)
        case "getHours": return unsafe Int64(local.tm_hour)
        case "getMinutes": return unsafe Int64(local.tm_min)
        case "getSeconds": return unsafe Int64(local.tm_sec)
        default: return Int64(time.nanoseconds) / 1_000_000
        }
    }

    private static func offset(_ zone: String, at time: Timestamp) throws(EvaluationError) -> Int64 {
        guard zone.contains(":") else { return Int64(try TimeZoneDatabase.zone(zone).offset(at: time.seconds)) }
        let sign: Int64 = zone.hasPrefix("-") ? -1 : 1
        let parts = zone.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let hours = Int64(parts[0]), let minutes = Int64(parts[1]), hours.magnitude <= 23,
            0...59 ~= minutes
        else { throw EvaluationError("unknown time zone \(zone)") }
        return hours * 3600 + sign * minutes * 60
    }
}
