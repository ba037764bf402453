import ByteText

extension ClusterObservation {
    /// Empty if no range overlaps a member's network, and the settings for nodes fit the flags.
    var networkFindings: [Finding] {
        measured.flatMap { member, metrics in
            metrics.all("martlet_network_overlap_info").map { overlap($0, at: member) }
                + metrics.all("martlet_stale_node_setting_info").map(staleSetting)
        }
    }

    private func overlap(_ sample: MetricsPage.Sample, at member: String) -> Finding {
        Finding(
            .problem, at: member,
            "the \(sample["kind"]) CIDR \(sample["cidr"]) overlaps the machine's network \(sample["network"])",
            remedy: sample["kind"] == "pod"
                ? "Change --cluster-cidr, then delete the nodes and join them again."
                : "Move the machines to another network, or create the cluster again with --service-cluster-ip-range.")
    }

    private func staleSetting(_ sample: MetricsPage.Sample) -> Finding {
        let value = sample["value"].isEmpty ? "missing" : sample["value"]
        return Finding(
            .problem,
            "\(sample["field"]) in the ConfigMap kube-system/\(sample["configmap"]) is \(value), "
                + "but the server has \(sample["expected"])",
            remedy: "Correct the flags or the ConfigMap, or delete it to have it generated again (docs/nodes.md).")
    }
}
