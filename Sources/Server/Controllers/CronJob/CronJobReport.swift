import APIClient
import Kubernetes
import Wire

extension ObservedCronJob {
    /// Maximum difference between the clocks of members.
    static let clockTolerance = Duration.seconds(60)

    /// Returns the writes that update the status and report changes; empty if the status is current.
    func report() -> [Write] {
        var updated = cronJob
        var notes: [EventNote] = []
        let regarding = CoreV1.ObjectReference(to: cronJob.tree)
        func record(_ severity: EventNote.Severity, _ reason: String, _ message: String) {
            notes.append(EventNote(severity, about: regarding, reason, message))
        }
        var active = cronJob.status.active
        let listed = Set(active.map(\.uid))
        var ended: Set<String> = []
        updated.status.active = []
        for job in jobs.sorted(by: { $0.metadata.name < $1.metadata.name }) {
            let (name, isListed) = (job.metadata.name, listed.contains(job.metadata.uid))
            if let time = cronJob.scheduledTime(of: job), time > updated.lastHandledTime {
                updated.status.lastScheduleTime = time
            }
            if let end = job.endCondition {
                if isListed {
                    ended.insert(job.metadata.uid)
                    record(.normal, "SawCompletedJob", "Saw completed job: \(name), condition: \(end)")
                }
                updated.status.recordSuccess(of: job)
            } else if job.metadata.isBeingDeleted {
                // Its pods may still run, so it stays active unless the next Job replaces it.
                guard cronJob.spec.concurrencyPolicy == "Replace" else { continue }
                ended.insert(job.metadata.uid)
            } else if !isListed {
                if cronJob.scheduledTime(of: job) != nil {
                    active.append(CoreV1.ObjectReference(to: job.tree))
                } else {
                    record(
                        .warning, "UnexpectedJob",
                        "Saw a job that the controller did not create or forgot: \(name)")
                }
            }
        }
        if updated.lastHandledTime - now > Self.clockTolerance {
            // The time was written while the clock was ahead. Without this change, no Job would start until that time.
            updated.status.lastScheduleTime = now.wholeSeconds
        }
        let uids = Set(jobs.map(\.metadata.uid))
        updated.status.active = active.filter { uids.contains($0.uid) && !ended.contains($0.uid) }
        for missing in active where !uids.contains(missing.uid) {
            record(.normal, "MissingJob", "Active job went missing: \(missing.name)")
        }
        let status: [Write] =
            updated.status == cronJob.status ? [] : [.updatePart(updated.tree, "status")]
        return status + notes.map(Write.announce)
    }
}

extension BatchV1.Job {
    /// `Complete` or `Failed`; nil if the Job has not ended.
    fileprivate var endCondition: String? {
        ["Complete", "Failed"].first { status.conditions.findTrue($0) != nil }
    }
}

extension BatchV1.CronJob {
    /// The scheduled time of a Job; nil if the schedule did not create it.
    func scheduledTime(of job: BatchV1.Job) -> Timestamp? {
        guard let text = job.metadata.annotations[BatchV1.Job.scheduledTimeAnnotation] else {
            return nil
        }
        do throws(TimestampError) {
            let time = try Timestamp(parsing: text)
            return job.metadata.name == "\(metadata.name)-\(time.seconds / 60)" ? time : nil
        } catch { return nil }
    }
}

extension BatchV1.CronJobStatus {
    fileprivate mutating func recordSuccess(of job: BatchV1.Job) {
        guard job.status.conditions.findTrue("Complete") != nil, let end = job.status.completionTime,
            lastSuccessfulTime.map({ $0 < end }) ?? true
        else { return }
        lastSuccessfulTime = end
    }
}
