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
        guard let zone else { return part(name, of: time.time, offset: 0) }
        return part(name, of: time.time, offset: try offset(try text(zone), at: time.time))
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

    private static func part(_ name: String, of time: Timestamp, offset: Int64) -> Int64 {
        let local = Timestamp(seconds: time.seconds + offset, nanoseconds: time.nanoseconds)
        let text = Array(local.rfc3339.utf8)  // 2006-01-02T15:04:05Z
        func number(_ range: Range<Int>) -> Int64 {
            range.reduce(0) { text.indices.contains($1) ? $0 * 10 + Int64(text[$1]) - 0x30 : $0 }
        }
        let days = (local.seconds - (local.seconds % 86400 + 86400) % 86400) / 86400
        switch name {
        case "getFullYear": return number(0..<4)
        case "getMonth": return number(5..<7) - 1
        case "getDayOfMonth": return number(8..<10) - 1
        case "getDate": return number(8..<10)
        case "getDayOfWeek": return ((days + 4) % 7 + 7) % 7
        case "getDayOfYear":
            let year = number(0..<4)
            let isLeap = year % 4 == 0 && year % 100 != 0 || year % 400 == 0
            let before: [Int64] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334]
            let month = Int(number(5..<7))
            return (before.indices.contains(month - 1) ? before[month - 1] : 0) + number(8..<10) - 1
                + (isLeap && month > 2 ? 1 : 0)
        case "getHours": return number(11..<13)
        case "getMinutes": return number(14..<16)
        case "getSeconds": return number(17..<19)
        default: return Int64(local.nanoseconds) / 1_000_000
        }
    }

    private static func offset(_ zone: String, at time: Timestamp) throws(EvaluationError) -> Int64 {
        guard zone.contains(":") else { return Int64(try TimeZoneDatabase.zone(zone).offset(at: time.seconds)) }
        let sign: Int64 = zone.hasPrefix("-") ? -1 : 1
        let parts = zone.drop { $0 == "-" || $0 == "+" }.split(separator: ":")
        guard parts.count == 2, let hours = Int64(parts[0]), let minutes = Int64(parts[1]), 0...23 ~= hours,
            0...59 ~= minutes
        else { throw EvaluationError("unknown time zone \(zone)") }
        return sign * (hours * 3600 + minutes * 60)
    }
}
