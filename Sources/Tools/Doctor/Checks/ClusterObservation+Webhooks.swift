extension ClusterObservation {
    static let webhookFailures: String = "martlet_webhook_consecutive_failures"

    var webhookFindings: [Finding] {
        let findings = measured.flatMap { name, metrics in
            metrics.all(Self.webhookFailures).compactMap { failure($0, at: name) }
        }
        return findings.orOK(measured.isEmpty || !findings.isEmpty ? nil : "none is failing")
    }

    /// Returns nil for a webhook that has been removed.
    private func failure(_ sample: MetricsPage.Sample, at member: String) -> Finding? {
        let name = sample["name"]
        let type = sample["type"]
        let repair = "Check its Service, pods and caBundle"
        guard type != "conversion" else {
            return Finding(
                .problem, at: member, "the last call of the conversion webhook of \(name) has failed",
                remedy: "\(repair) (kubectl get crd/\(name) -o yaml).")
        }
        let configurations = webhookConfigurations[type]
        guard configurations == nil || configurations?[name] != nil else { return nil }
        return Finding(
            .problem, at: member, "the last call of the \(type) webhook \(name) has failed",
            remedy: "\(repair), or remove it from \(configurations?[name] ?? "its configuration").")
    }
}
