import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A CronJob")
struct CronJobTests {
    @Test(arguments: try Case.load("cron-job"))
    func makesJobs(_ example: Case) {
        var world = CronJobWorld()
        for line in example.script { world.play(line) }
        #expect(world.lines == example.expected)
    }

    @Test("its Jobs have what their template says, and their time in the CronJob's zone")
    func job() throws {
        let cronJob = BatchV1.CronJob {
            $0.metadata.name = "backup"
            $0.spec.jobTemplate.metadata.labels = ["app": "backup"]
            $0.spec.jobTemplate.metadata.annotations = ["note": "x"]
            $0.spec.jobTemplate.spec.parallelism = 2
        }
        let job = cronJob.job(at: Timestamp(seconds: 1_767_225_600), in: .utc)
        #expect(job.metadata.name == "backup-29453760")
        #expect(job.metadata.labels == ["app": "backup"])
        #expect(
            job.metadata.annotations == [
                "note": "x",
                "batch.kubernetes.io/cronjob-scheduled-timestamp": "2026-01-01T00:00:00Z",
            ])
        #expect(job.spec.parallelism == 2)
    }

    /// A zone of the time zone database that is always this many hours ahead of UTC.
    private func zone(hours: Int) throws -> TimeZoneRules {
        var part: [UInt8] = Array("TZif2".utf8)
        part += [UInt8](repeating: 0, count: 34)
        part += [1]
        part += [UInt8](repeating: 0, count: 10)
        return try TimeZoneRules(file: part + part + Array("\nXXX-\(hours)\n".utf8))
    }

    @Test(
        "reads its schedule in the zone of the prefix, of timeZone, or of the machine",
        arguments: [
            ("0 12 * * *", "", "2026-01-01T03:00:00Z"),
            ("0 12 * * *", "Two", "2026-01-01T12:00:00+02:00"),
            ("CRON_TZ=Two 0 12 * * *", "", "UnsupportedSchedule 2026-01-01T10:00:00Z"),
            ("TZ=  0 12 * * * ", "Two", "UnsupportedSchedule 2026-01-01T14:00:00+02:00"),
            ("TZ=Local @daily", "", "UnsupportedSchedule 2026-01-01T15:00:00Z"),
            ("CRON_TZ=Moon/Base 0 12 * * *", "", "UnsupportedSchedule UnparseableSchedule"),
            ("CRON_TZ=Two", "", "UnsupportedSchedule UnparseableSchedule"),
        ])
    func zones(schedule: String, timeZone: String, expected: String) throws {
        let created = Timestamp(seconds: 1_767_225_600)
        let cronJob = BatchV1.CronJob {
            $0.metadata.creationTimestamp = created
            $0.spec.schedule = schedule
            $0.spec.timeZone = timeZone.isEmpty ? nil : timeZone
        }
        let two = try zone(hours: 2)
        let zones = CronJobZones(local: try zone(hours: 9)) { $0 == "Two" ? two : nil }
        let observed = ObservedCronJob(cronJob: cronJob, jobs: [], zones: zones, now: created + .seconds(72_000))
        let results: [String] = observed.plan().writes.map { write in
            switch write {
            case .announce(let note): note.reason
            case .create(let job, _): job.objectMeta.annotations[BatchV1.Job.scheduledTimeAnnotation] ?? ""
            default: "?"
            }
        }
        #expect(results.joined(separator: " ") == expected)
    }

    @Test("a clock that somebody sets is noticed, one that drifts is not")
    func clock() {
        let start = Timestamp(seconds: 1_000_000)
        var clock = ClockComparison(now: start, uptime: .seconds(5))
        let readings: [(Int, Int)] = [(31, 35), (3600, 65), (0, 95), (30, 125)]
        let jumps = readings.map { now, uptime in
            clock.hasJumped(now: start + .seconds(now), uptime: .seconds(uptime))
        }
        #expect(jumps == [false, true, true, false])
    }
}

/// A CronJob and its Jobs in memory. Jobs are called by the time that they were made for.
private struct CronJobWorld {
    private var cronJob = BatchV1.CronJob()
    private var jobs: [String: BatchV1.Job] = [:]
    /// 2026-01-01T00:00:00Z
    private var now = Timestamp(seconds: 1_767_225_600)
    private var due: Timestamp?
    private(set) var lines: [String] = []

    private static func name(_ time: Timestamp) -> String { String(time.rfc3339.dropFirst(11).prefix(5)) }

    mutating func play(_ line: Line) {
        switch line.verb {
        case "cronjob": make(line)
        case "wait": return pass(.seconds((Int(line.name) ?? 0) * 60))
        case "clock": now = now + .seconds((Int(line.name) ?? 0) * 60)
        case "suspend": cronJob.spec.suspend = line.name == "true"
        case "complete": end(line.name, "Complete")
        case "fail": end(line.name, "Failed")
        case "delete": jobs[line.name]?.metadata.deletionTimestamp = now
        case "lose": jobs[line.name] = nil
        case "by-hand":
            jobs[line.name] = BatchV1.Job {
                $0.metadata.name = line.name
                $0.metadata.uid = line.name
            }
        default: Issue.record("no such line: \(line.verb)")
        }
        reconcile()
    }

    private mutating func make(_ line: Line) {
        cronJob = BatchV1.CronJob {
            $0.metadata.name = "c"
            $0.metadata.creationTimestamp = now
            $0.spec.schedule = (line["schedule"] ?? "@hourly").split(separator: "_").joined(separator: " ")
            $0.spec.timeZone = line["zone"]
            $0.spec.concurrencyPolicy = line["policy"] ?? "Allow"
            $0.spec.startingDeadlineSeconds = line.int("deadline")
            $0.spec.successfulJobsHistoryLimit = line.int("successful") ?? 3
            $0.spec.failedJobsHistoryLimit = line.int("failed") ?? 1
        }
    }

    private mutating func end(_ name: String, _ condition: String) {
        jobs[name]?.status.completionTime = condition == "Complete" ? now : nil
        jobs[name]?.status.conditions = [
            BatchV1.JobCondition {
                $0.type = condition
                $0.status = "True"
            }
        ]
    }

    /// Lets time pass, and has the controller look whenever it wanted to.
    private mutating func pass(_ duration: Duration) {
        let end = now + duration
        while let due, due <= end {
            now = due
            reconcile()
        }
        now = end
    }

    private var observed: ObservedCronJob {
        ObservedCronJob(
            cronJob: cronJob, jobs: Array(jobs.values), zones: CronJobZones(local: .utc) { _ in nil },
            now: now)
    }

    private mutating func reconcile() {
        let decision = observed.plan()
        decision.writes.flattened.forEach { perform($0) }
        observed.report().forEach { perform($0) }
        due = decision.requeueAfter.map { now + $0 }
    }

    private mutating func perform(_ write: Write) {
        switch write {
        case .create(let tree, _):
            guard var job = BatchV1.Job(tree) else { return }
            let time = Timestamp(seconds: (Int64(job.metadata.name.dropFirst(2)) ?? 0) * 60)
            let name = Self.name(time)
            job.metadata.uid = name
            job.status.startTime = now
            jobs[name] = job
            lines.append("\(Self.name(now)) create \(name)")
        case .delete(let tree, _, _):
            lines.append("\(Self.name(now)) delete \(tree.objectMeta.uid)")
            jobs[tree.objectMeta.uid] = nil
        case .updatePart(let tree, _):
            cronJob = BatchV1.CronJob(tree) ?? cronJob
            let status = cronJob.status
            let last = status.lastScheduleTime.map { " last=\(Self.name($0))" } ?? ""
            let successful = status.lastSuccessfulTime.map { " successful=\(Self.name($0))" } ?? ""
            let active = status.active.map(\.uid).joined(separator: ",")
            lines.append("\(Self.name(now)) status active=\(active)\(last)\(successful)")
        case .announce(let note): lines.append("\(Self.name(now)) event \(note.reason)")
        default: Issue.record("a CronJob's controller does not do this")
        }
    }
}
