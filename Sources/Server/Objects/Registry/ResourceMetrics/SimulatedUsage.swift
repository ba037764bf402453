import Kubernetes
import Wire

// What pods on simulated nodes use. These nodes run nothing, so the usage follows from the pod alone: the annotations
// `simulated.martlet.dev/cpu` and `memory` say what each container uses, and the default is a tenth of its request.

extension MetricsV1beta1.PodMetrics {
    /// The usage of a running pod on a simulated node; nil for any other pod.
    init?(of pod: CoreV1.Pod, now: Timestamp) {
        let running = Set(
            (pod.status.initContainerStatuses + pod.status.containerStatuses)
                .filter { $0.state.running != nil && $0.containerID.hasPrefix("simulated://") }.map(\.name))
        let measured = (pod.spec.containers + pod.spec.initContainers).filter { running.contains($0.name) }
        guard !measured.isEmpty else { return nil }
        self.init {
            $0.metadata = .measured(pod.metadata, now: now)
            $0.timestamp = now.wholeSeconds
            $0.window = measurementWindow
            $0.containers = measured.map { container in
                MetricsV1beta1.ContainerMetrics {
                    $0.name = container.name
                    $0.usage = container.simulatedUsage(pod.metadata.annotations)
                }
            }
        }
    }

    /// The usage of all containers together.
    var total: [String: Quantity] {
        containers.reduce(into: [:]) { total, container in
            for (resource, amount) in container.usage { total[resource, default: .zero] += amount }
        }
    }
}

extension MetricsV1beta1.NodeMetrics {
    /// - Parameter usage: The usage of the node's pods together.
    init(of node: CoreV1.Node, usage: [String: Quantity], now: Timestamp) {
        self.init {
            $0.metadata = .measured(node.metadata, now: now)
            $0.timestamp = now.wholeSeconds
            $0.window = measurementWindow
            $0.usage = usage.merging(["cpu": .zero, "memory": .zero]) { used, _ in used }
        }
    }
}

/// The period that a measurement covers, as metrics servers report it.
private let measurementWindow = "15s"

extension MetaV1.ObjectMeta {
    /// The metadata of a measurement, which is made when it is requested.
    static func measured(_ object: MetaV1.ObjectMeta, now: Timestamp) -> MetaV1.ObjectMeta {
        MetaV1.ObjectMeta {
            $0.name = object.name
            $0.namespace = object.namespace
            $0.labels = object.labels
            $0.creationTimestamp = now.wholeSeconds
        }
    }
}

extension CoreV1.Container {
    fileprivate func simulatedUsage(_ annotations: [String: String]) -> [String: Quantity] {
        var usage: [String: Quantity] = [:]
        for resource in ["cpu", "memory"] {
            usage[resource] =
                Self.quantity(annotations["simulated.martlet.dev/\(resource)"])
                ?? resources.requests[resource]?.tenth(of: resource) ?? .zero
        }
        return usage
    }

    /// Nil for a missing or invalid annotation.
    private static func quantity(_ text: String?) -> Quantity? {
        guard let text else { return nil }
        do throws(QuantityError) { return try Quantity(parsing: text) } catch { return nil }
    }
}

extension Quantity {
    /// A tenth, rounded down to a thousandth of a core or to a byte.
    fileprivate func tenth(of resource: String) -> Quantity {
        resource == "memory" ? Quantity(Int(units / 10), format: .binarySI) : Quantity(milli: Int(milliunits / 10))
    }
}
