import APIClient
import APIErrors
import Kubernetes
import Monitoring
import Synchronization
import Wire

/// Creates Jobs at the times of a schedule.
public struct CronJobController: Controller {
    public static let name = "cronjob-controller"
    /// How often to compare the time of day with the elapsed time.
    private static let clockPeriod = Duration.seconds(30)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let cronJobs: Informer
    private let jobs: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        cronJobs = context.informers.informer(BatchV1.CronJob.messageType)
        jobs = context.informers.informer(BatchV1.Job.messageType, .controller)
        loop.reconciles(cronJobs)
    }

    public func run() async {
        let clock = Clock(context.time)
        await withDiscardingTaskGroup { group in
            group.addTask {
                await loop.tick(every: Self.clockPeriod) {
                    clock.hasJumped() ? cronJobs.keys : []
                }
            }
            await loop.run { key throws(APIError) in try await reconcile(key) }
            group.cancelAll()
        }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        // The status records a Job's end before the Job is deleted.
        if let before = observe(key), !before.outdatedJobs.isEmpty { try await writer.perform(before.report()) }
        guard let observed = observe(key) else { return nil }
        let decision = observed.plan()
        var failure: APIError?
        do throws(APIError) {
            try await writer.perform(decision)
            for job in decision.writes.createdObjects {
                guard let time = observed.cronJob.scheduledTime(of: BatchV1.Job(unchecked: job)) else { continue }
                context.settings.metrics.cronJobDelays.observe(context.time.now - time)
            }
        } catch {
            // A Job with this name exists. If the CronJob owns it, the status lists it.
            if !error.isAlreadyExists { failure = error }
        }
        if let result = observe(key) { try await writer.perform(result.report()) }
        if let failure { throw failure }
        return decision.requeueAfter
    }

    private func observe(_ key: ObjectKey) -> ObservedCronJob? {
        guard let cronJob = cronJobs.view(BatchV1.CronJob.self, key) else { return nil }
        let zones = CronJobZones(local: context.settings.localTimeZone, find: context.settings.timeZone)
        return ObservedCronJob(
            cronJob: cronJob,
            jobs: jobs.views(BatchV1.Job.self, .controller, cronJob.metadata.uid), zones: zones,
            now: context.time.now)
    }
}

private final class Clock: Sendable {
    private let time: any TimeSource
    private let comparison: Mutex<ClockComparison>

    init(_ time: any TimeSource) {
        self.time = time
        comparison = Mutex(ClockComparison(now: time.now, uptime: time.uptime))
    }

    func hasJumped() -> Bool {
        let (now, uptime) = (time.now, time.uptime)
        return comparison.withLock { $0.hasJumped(now: now, uptime: uptime) }
    }
}

/// Detects that the system clock was set.
struct ClockComparison: Sendable {
    /// Smaller differences come from gradual clock adjustment.
    static let tolerance = Duration.seconds(2)

    private var now: Timestamp
    private var uptime: Duration

    init(now: Timestamp, uptime: Duration) {
        (self.now, self.uptime) = (now, uptime)
    }

    /// Returns whether the time of day and the uptime advanced by different amounts since the last call.
    mutating func hasJumped(now: Timestamp, uptime: Duration) -> Bool {
        let difference = (now - self.now) - (uptime - self.uptime)
        (self.now, self.uptime) = (now, uptime)
        return difference > Self.tolerance || difference < .zero - Self.tolerance
    }
}
