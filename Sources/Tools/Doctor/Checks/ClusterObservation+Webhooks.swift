extension ClusterObservation {
    static let webhookFailures: String = "martlet_webhook_consecutive_failures"

    var webhookFindings: [Finding] {
        let findings = measured.flatMap { name, metrics in
            guard metrics["martlet_store_cut_off"] != nil else { return pastFailures(at: name, metrics) }
            return metrics.all(Self.webhookFailures).compactMap { failure($0, at: name) }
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

    /// An older server only counts the failures since its start.
    private func pastFailures(at member: String, _ metrics: MetricsPage) -> [Finding] {
        let rejections = metrics.all("apiserver_admission_webhook_rejection_count")
        let failures =
            rejections.filter { $0["error_type"] == "calling_webhook_error" }
            + metrics.all("apiserver_admission_webhook_fail_open_count")
        return failures.map {
            Finding(
                .unknown, at: member, "the webhook \($0["name"]) has failed since the server's start",
                remedy: "Try a write with kubectl apply --dry-run=server.")
        }
    }
}
