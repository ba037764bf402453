import Kubernetes
import Wire

/// The time zones in which schedules are read.
struct CronJobZones: Sendable {
    /// Why a schedule cannot be read.
    struct Problem: Error, CustomStringConvertible {
        let description: String
    }

    var local: TimeZoneRules
    /// Returns nil for a name that the machine does not know.
    var find: @Sendable (String) -> TimeZoneRules?

    /// Returns a zone as Go's `time.LoadLocation` does.
    func named(_ name: String) -> TimeZoneRules? { name.isEmpty ? .utc : name == "Local" ? local : find(name) }

    /// Returns a CronJob's schedule and its zone. A prefix `CRON_TZ=` or `TZ=`, which Kubernetes accepted until v1.28,
    /// takes precedence over `timeZone`. Without either, the zone is the local one.
    func schedule(of spec: BatchV1.CronJobSpec) throws(Problem) -> (CronSchedule, TimeZoneRules) {
        var words = spec.schedule
        var name = spec.timeZone ?? "Local"
        if let prefix = ["CRON_TZ=", "TZ="].first(where: { spec.schedule.hasPrefix($0) }) {
            let rest = spec.schedule.dropFirst(prefix.utf8.count)
            name = String(rest.prefix { $0 != " " })
            words = rest.drop { $0 != " " }.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        }
        guard let zone = named(name) else {
            throw Problem(description: "provided bad location \(name): unknown time zone \(name)")
        }
        do throws(CronScheduleError) { return (try CronSchedule(parsing: words), zone) } catch {
            throw Problem(description: error.description)
        }
    }
}
