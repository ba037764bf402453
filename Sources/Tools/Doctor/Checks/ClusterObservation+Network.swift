extension ClusterObservation {
    /// Empty if no range overlaps the other one or a member's network, and the settings for nodes fit the flags.
    var networkFindings: [Finding] {
        measured.flatMap { member, metrics in
            metrics.all("martlet_network_overlap_info").map { overlap($0, at: member) }
                + metrics.all("martlet_stale_node_setting_info").map(staleSetting)
        }
    }

    private func overlap(_ sample: MetricsPage.Sample, at member: String) -> Finding {
        let kind = sample["kind"] == "both" ? "pod" : sample["kind"]
        let other = sample["kind"] == "both" ? "the Service CIDR" : "the machine's network"
        return Finding(
            .problem, at: member, "the \(kind) CIDR \(sample["cidr"]) overlaps \(other) \(sample["network"])",
            remedy: kind == "pod"
                ? "Change --cluster-cidr, then delete the nodes and join them again (docs/nodes.md)."
                : "Move the machines to another network, or create the cluster again with --service-cluster-ip-range.")
    }

    private func staleSetting(_ sample: MetricsPage.Sample) -> Finding {
        let value = sample["value"].isEmpty ? "missing" : sample["value"]
        return Finding(
            .problem,
            "\(sample["field"]) in the ConfigMap kube-system/\(sample["configmap"]) is \(value), "
                + "but the server has \(sample["expected"])",
            remedy:
                "Correct the flags or the ConfigMap, or delete it to have it generated again (docs/reference/setup.md)."
        )
    }
}
