extension ClusterObservation {
    /// The keys that stored objects need. Empty if no resource is encrypted.
    var encryptionFindings: [Finding] {
        let all = measured.flatMap { findings(about: $0.metrics.all("martlet_encryption_key_objects"), at: $0.name) }
        return all.filter { $0.status == .ok } + all.filter { $0.status != .ok }
    }

    private func findings(about samples: [MetricsPage.Sample], at member: String) -> [Finding] {
        let groups = Dictionary(grouping: samples) { "\($0["state"]) \($0["key"])" }
        return groups.sorted { $0.key < $1.key }.map { _, uses in
            let key = uses[0]["key"]
            let objects = uses.map { "\($0["resource"]): \($0.value)" }.joined(separator: ", ")
            let resources = uses.map { $0["resource"] }.joined(separator: ",")
            let rewrite = "kubectl get \(resources) -A -o json | kubectl replace -f -"
            switch uses[0]["state"] {
            case "current": return Finding(.ok, at: member, "\(key) is current (\(objects))")
            case "old":
                return Finding(
                    .note, at: member, "\(key) is still in use (\(objects))", remedy: "Before you remove it: \(rewrite)"
                )
            default:
                return Finding(
                    .problem, at: member, "\(key) is in use (\(objects)), but not in --encryption-provider-config",
                    remedy: "Put it back after the current key, and run: \(rewrite)")
            }
        }
    }
}
