import Kubernetes
import Monitoring

extension Features {
    /// The metric with the state of all features.
    var family: MetricFamily {
        MetricFamily(
            "kubernetes_feature_enabled", .gauge, "Whether a feature is on, by its name and stage.",
            FeatureGate.all.map { gate in
                let stage = gate.stage == .stable ? "" : gate.stage.rawValue.uppercased()
                return MetricFamily.Sample(
                    [(name: "name", value: gate.name), (name: "stage", value: stage)],
                    .integer(self[gate.name] ? 1 : 0))
            })
    }
}
