extension ClusterObservation {
    private static let interval: String = "martlet_snapshot_interval_seconds"
    private static let lastScheduled: String = "martlet_snapshot_last_success_timestamp_seconds"
    private static let lastDownload: String = "martlet_snapshot_last_download_timestamp_seconds"
    /// Allows for a daily job.
    private static let downloadAgeMax: Int64 = 26 * 3_600
    private static let graceSeconds: Int64 = 600

    private static let backupFaults: [(metric: String, message: String, remedy: String)] = [
        (
            "martlet_snapshot_failing", "the last scheduled snapshot has failed",
            "Check --snapshot-dir; the log has the cause."
        ),
        (
            "martlet_snapshot_hook_failing", "the last --snapshot-hook has failed",
            "Repair the command; the log has the cause."
        ),
        (
            "martlet_snapshot_missing_keys", "retained snapshots need encryption keys that the server no longer has",
            "Keep these keys in --encryption-provider-config until the snapshots are gone."
        ),
        (
            "martlet_snapshot_held_files",
            "snapshots are exempt from retention, because most objects vanished after them",
            "Bring the objects back with martlet store undelete, or delete these files (docs/backup.md)."
        ),
    ]

    var backupFindings: [Finding] {
        if members.contains(where: \.isOnEtcd) {
            return [
                Finding(.unknown, "the objects are in etcd", remedy: "Monitor the job that runs etcdctl snapshot save.")
            ]
        }
        var findings = measured.flatMap { scheduleFindings(at: $0.name, $0.metrics) }
        let reporting = measured.map(\.metrics).filter { $0[Self.interval] != nil }
        guard let newest = reporting.map({ max($0[Self.lastScheduled] ?? 0, $0[Self.lastDownload] ?? 0) }).max() else {
            return findings
        }
        if reporting.contains(where: { $0.isPositive(Self.interval) }) || now - newest <= Self.downloadAgeMax {
            let summary =
                newest > 0
                ? "the last snapshot is \(Phrase.duration(seconds: now - newest)) old" : "the first snapshot is pending"
            return findings.orOK(summary)
        }
        // A member that was not read may take them.
        findings.append(
            Finding(
                reporting.count == members.count ? .problem : .unknown,
                "no snapshots are scheduled, and none is known from the last day",
                remedy: "Set --snapshot-interval and --snapshot-dir (docs/backup.md)."))
        return findings
    }

    private func scheduleFindings(at member: String, _ metrics: MetricsPage) -> [Finding] {
        let faults = Self.backupFaults.filter { metrics.isPositive($0.metric) }.map {
            Finding(.problem, at: member, $0.message, remedy: $0.remedy)
        }
        guard let interval = metrics[Self.interval], interval > 0 else { return faults }
        let age =
            now
            - (metrics[metrics.isPositive(Self.lastScheduled) ? Self.lastScheduled : "process_start_time_seconds"] ?? 0)
        guard age > 2 * interval + Self.graceSeconds else { return faults }
        return faults + [
            Finding(
                .problem, at: member, "no scheduled snapshot for \(Phrase.duration(seconds: age))",
                remedy: "Take one now with martlet store snapshot, and read the server's log.")
        ]
    }
}
