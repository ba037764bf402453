import Kubernetes
import Wire

extension TableLayout {
    static var metricsLayouts: Entries {
        [
            of(
                MetricsV1beta1.PodMetrics.self,
                [
                    .name, .string("cpu") { $0.subject.total("cpu").text },
                    .string("memory") { $0.subject.total("memory").text },
                    .string("Window") { $0.subject.window ?? "" },
                ]),
            of(
                MetricsV1beta1.NodeMetrics.self,
                [
                    .name, .string("cpu") { $0.subject.usage["cpu"]?.text ?? "" },
                    .string("memory") { $0.subject.usage["memory"]?.text ?? "" },
                    .string("Window") { $0.subject.window ?? "" },
                ]),
        ]
    }
}

extension MetricsV1beta1.PodMetrics {
    fileprivate func total(_ resource: String) -> Quantity {
        containers.reduce(.zero) { $0 + ($1.usage[resource] ?? .zero) }
    }
}
