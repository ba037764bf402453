extension ClusterObservation {
    private static let stalledSecondsMin: Int64 = 60
    /// Deleting a large namespace can take some minutes.
    private static let workSecondsMax: Int64 = 1800

    /// Empty unless a controller is skipped or stuck. Only a defect of the control plane is a problem: a workload that a
    /// policy refuses is none of the cluster's health.
    var controllerFindings: [Finding] {
        measured.flatMap { member, metrics in
            let counts: [MetricsPage.Sample] = metrics.all("martlet_controller_stalled_objects")
            let stalls: [Finding] = metrics.all("martlet_controller_stalled_seconds").compactMap { sample in
                guard sample.value >= Self.stalledSecondsMin else { return nil }
                let count = counts.first { $0["name"] == sample["name"] && $0["cause"] == sample["cause"] }
                return Self.stall(sample, count: count?.value ?? 1, at: member)
            }
            let hung = metrics.all("workqueue_longest_running_processor_seconds").filter {
                $0.value > Self.workSecondsMax
            }
            let skips: [Finding] = metrics.all("martlet_skipped_after_crashes").map { Self.skip($0, at: member) }
            return skips + stalls
                + hung.map {
                    Finding(
                        .problem, at: member,
                        "\($0["name"]) has worked on one object for \(Phrase.duration(seconds: $0.value))",
                        remedy: "Look for its errors in the log, and restart this member.")
                }
        }
    }

    private static func skip(_ sample: MetricsPage.Sample, at member: String) -> Finding {
        let effect: String =
            sample["scope"] == "component" ? "does not run" : "skips \(Phrase.count(sample.value, sample["scope"]))"
        return Finding(
            .problem, at: member, "\(sample["component"]) \(effect), because it has crashed repeatedly",
            remedy: "Follow the log, or kubectl get events -A --field-selector reason=SkippedAfterCrashes.")
    }

    private static func stall(_ sample: MetricsPage.Sample, count: Int64, at member: String) -> Finding {
        let others: String = count > 1 ? " and \(Phrase.count(count - 1, "other object"))" : ""
        let start: String =
            "\(sample["name"]) has made no progress on \(sample["object"])\(others) "
            + "for \(Phrase.duration(seconds: sample.value))"
        let events: String = "See the cause with kubectl get events -A --field-selector reason=NoProgress."
        switch sample["cause"] {
        case "informer":
            return Finding(
                .problem, at: member, "\(start), because its watch does not show its writes",
                remedy: "Look for failed lists and watches in the log, and restart this member.")
        case "failing":
            return Finding(
                .note, at: member, "\(start), because each attempt fails",
                remedy: "See the error in the log, or in the object's events.")
        case "looping": return Finding(.note, at: member, "\(start), because its work does not last", remedy: events)
        default: return Finding(.note, at: member, "\(start), because it waits for others", remedy: events)
        }
    }
}
