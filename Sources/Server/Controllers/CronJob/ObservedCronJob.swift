import APIClient
import Kubernetes
import Wire

/// A CronJob and its Jobs as they were observed.
struct ObservedCronJob: Sendable {
    var cronJob: BatchV1.CronJob
    /// Jobs that name the CronJob as their controller.
    var jobs: [BatchV1.Job]
    var zones: CronJobZones
    var now: Timestamp

    /// Delay between the scheduled time and the creation of a Job. It hides small clock differences.
    static let delay = Duration.milliseconds(100)
    /// Number of missed times above which a warning is reported.
    static let missedMax = 100

    private var regarding: CoreV1.ObjectReference { CoreV1.ObjectReference(to: cronJob.tree) }

    private func note(
        _ severity: EventNote.Severity, _ reason: String, _ message: String
    ) -> Write { .announce(EventNote(severity, about: regarding, reason, message)) }

    /// Deletes outdated Jobs, and creates the Job that is due.
    func plan() -> Decision {
        var decision = Decision(writes: outdatedJobs.map { deletion($0) })
        guard !cronJob.metadata.isBeingDeleted else { return decision }
        if let name = cronJob.spec.timeZone, zones.named(name) == nil {
            decision.writes.append(
                note(
                    .warning, "UnknownTimeZone",
                    "invalid timeZone: \"\(name)\": unknown time zone \(name)"))
            return decision
        }
        if cronJob.spec.suspend == true { return decision }
        if cronJob.spec.schedule.contains("TZ") {
            decision.writes.append(
                note(
                    .warning, "UnsupportedSchedule",
                    "CRON_TZ or TZ used in schedule \"\(cronJob.spec.schedule)\" is not officially supported, see "
                        + "https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more details"))
        }
        do throws(CronJobZones.Problem) {
            let (times, zone) = try zones.schedule(of: cronJob.spec)
            schedule(times, zone, &decision)
        } catch {
            decision.writes.append(
                note(
                    .warning, "UnparseableSchedule",
                    "unparseable schedule: \"\(cronJob.spec.schedule)\" : \(error)"))
        }
        return decision
    }

    private func schedule(
        _ schedule: CronSchedule, _ zone: TimeZoneRules, _ decision: inout Decision
    ) {
        guard let next = schedule.next(after: now, in: zone) else {
            let text = cronJob.spec.schedule
            decision.writes.append(
                note(
                    .warning, "InvalidSchedule",
                    "invalid schedule: \(text) : "
                        + "time difference between two schedules is less than 1 second"))
            return
        }
        let since = cronJob.lastHandledTime
        let deadline = cronJob.spec.startingDeadlineSeconds.map(Duration.seconds)
        let due = schedule.last(after: since, until: now, in: zone)
        // `@every` counts from the last scheduled time.
        let following = schedule.next(after: due ?? min(since, now), in: zone) ?? next
        decision.requeue(after: max(following, now) - now + Self.delay)
        guard let due else { return }
        if schedule.hasMissed(moreThan: Self.missedMax, since, now, zone, within: deadline) {
            decision.writes.append(
                note(
                    .warning, "TooManyMissedTimes",
                    "too many missed start times. Set or decrease "
                        + ".spec.startingDeadlineSeconds or check clock skew"))
        }
        if let deadline, now - due > deadline {
            decision.writes.append(
                note(
                    .warning, "MissSchedule",
                    "Missed scheduled time to start a job: \(due.rfc1123)"))
            return
        }
        // The time in a Job's annotation is in UTC unless `timeZone` is set.
        start(due, cronJob.spec.timeZone.flatMap(zones.named) ?? .utc, &decision)
    }

    private func start(_ due: Timestamp, _ zone: TimeZoneRules, _ decision: inout Decision) {
        let job = cronJob.job(at: due, in: zone)
        if jobs.contains(where: { $0.metadata.name == job.metadata.name }) { return }
        let listed = Set(cronJob.status.active.map(\.uid))
        let active = jobs.filter { listed.contains($0.metadata.uid) && !$0.isFinished }
        if cronJob.spec.concurrencyPolicy == "Forbid", !active.isEmpty {
            decision.writes.append(
                note(
                    .normal, "JobAlreadyActive",
                    "Not starting job because prior execution is running and "
                        + "concurrency policy is Forbid"))
            return
        }
        let replaced = cronJob.spec.concurrencyPolicy == "Replace" ? active.map(deletion) : []
        let announcement = Announcement(
            regarding: regarding,
            success: Announcement.Wording(reason: "SuccessfulCreate", text: "Created job "),
            failure: Announcement.Wording(reason: "FailedCreate", text: "Error creating job: "))
        decision.writes += [.create(job.tree, announcement)].after(replaced)
    }

    private func deletion(_ job: BatchV1.Job) -> Write {
        let announcement = Announcement(
            regarding: regarding,
            success: Announcement.Wording(reason: "SuccessfulDelete", text: "Deleted job "),
            failure: Announcement.Wording(reason: "FailedDelete", text: "Deleted job: "))
        return .delete(job.tree, DeleteOptions(propagation: .background), announcement)
    }

    /// Ended Jobs beyond the history limits, oldest first.
    var outdatedJobs: [BatchV1.Job] {
        func outdated(_ condition: String, _ limit: Int?) -> [BatchV1.Job] {
            let ended = jobs.filter {
                $0.status.conditions.findTrue(condition) != nil && !$0.metadata.isBeingDeleted
            }
            guard let limit, ended.count > limit else { return [] }
            return Array(ended.sorted(by: BatchV1.Job.startedEarlier).prefix(ended.count - limit))
        }
        return outdated("Complete", cronJob.spec.successfulJobsHistoryLimit)
            + outdated("Failed", cronJob.spec.failedJobsHistoryLimit)
    }
}

extension CronSchedule {
    /// Whether more than `count` times went by, as far as the first two tell.
    fileprivate func hasMissed(
        moreThan count: Int, _ start: Timestamp, _ now: Timestamp, _ zone: TimeZoneRules,
        within deadline: Duration?
    ) -> Bool {
        let start = deadline.map { $0 < now - start ? now - $0 : start } ?? start
        guard let first = next(after: start, in: zone), first <= now,
            let second = next(after: first, in: zone)
        else { return false }
        return (now.seconds - first.seconds) / (second.seconds - first.seconds) >= count
    }
}

extension BatchV1.CronJob {
    /// Times up to and including this one need no Job.
    var lastHandledTime: Timestamp {
        status.lastScheduleTime ?? metadata.creationTimestamp ?? Timestamp(seconds: 0)
    }

    /// Returns the Job for one scheduled time. The name depends on the time, so that only one can exist.
    func job(at time: Timestamp, in zone: TimeZoneRules) -> BatchV1.Job {
        BatchV1.Job {
            $0.metadata.name = "\(metadata.name)-\(time.seconds / 60)"
            $0.metadata.namespace = metadata.namespace
            $0.metadata.labels = spec.jobTemplate.metadata.labels
            $0.metadata.annotations = spec.jobTemplate.metadata.annotations
            $0.metadata.annotations[BatchV1.Job.scheduledTimeAnnotation] =
                time.rfc3339(offset: zone.offset(at: time.seconds))
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: tree)]
            $0.spec = spec.jobTemplate.spec
        }
    }
}

extension BatchV1.Job {
    static let scheduledTimeAnnotation = "batch.kubernetes.io/cronjob-scheduled-timestamp"

    fileprivate static func startedEarlier(_ a: BatchV1.Job, _ b: BatchV1.Job) -> Bool {
        // Jobs that never started sort as the newest.
        let (aSeconds, bSeconds) = (a.status.startTime?.seconds, b.status.startTime?.seconds)
        return (aSeconds ?? .max, a.metadata.name) < (bSeconds ?? .max, b.metadata.name)
    }
}
