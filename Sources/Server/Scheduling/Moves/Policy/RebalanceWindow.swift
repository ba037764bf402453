import Kubernetes
import Posix
import Wire

/// A recurring period in which moves may begin.
struct RebalanceWindow: Equatable, Sendable {
    private let schedule: CronSchedule
    private let duration: Duration
    private let zone: TimeZoneRules

    /// Returns nil for an invalid window, which a CRD cannot reject.
    init?(_ window: MartletSchedulingV1.RebalanceWindow) {
        guard !window.schedule.hasPrefix("@every"), let schedule = try? CronSchedule(parsing: window.schedule),
            let duration = try? GoDuration(parsing: window.duration ?? ""), duration.nanoseconds > 0,
            let zone = window.timeZone.isEmpty ? .utc : TimeZones.find(window.timeZone)
        else { return nil }
        self.schedule = schedule
        self.duration = duration.duration
        self.zone = zone
    }

    func isOpen(at now: Timestamp) -> Bool { schedule.next(after: now - duration, in: zone).map { $0 <= now } ?? false }
}
