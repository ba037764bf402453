import Kubernetes
import Wire

/// What nodes and their pods use, from the two newest measurements of each kubelet.
///
/// - Source: pkg/storage of metrics-server.
package struct MeasuredUsage: Sendable {
    /// How often kubelets are asked.
    package static let interval = Duration.seconds(15)
    /// A container that started this long before its first measurement needs no second one.
    private static let freshAge = Duration.seconds(10)
    /// Two measurements further apart are from before and after a change of the kubelet's clock.
    private static let windowMax = Duration.seconds(3_600)

    private struct Pair: Sendable {
        var newest: KubeletMetrics.Point
        var previous: KubeletMetrics.Point?
    }

    private struct Node: Sendable {
        var own: Pair?
        var pods: [KubeletMetrics.PodKey: [String: Pair]] = [:]
    }

    private var nodes: [String: Node] = [:]

    /// Whether no kubelet has answered the last time.
    var isEmpty: Bool { nodes.isEmpty }

    /// Takes over what the kubelets have answered, by the names of their nodes. Forgets nodes that are missing.
    package mutating func record(_ answers: [String: KubeletMetrics]) {
        let before = nodes
        nodes = [:]
        for (name, answer) in answers {
            let former = before[name]
            var node = Node(own: answer.node.map { Self.pair($0, after: former?.own) })
            for (pod, containers) in answer.pods {
                let pairs = former?.pods[pod]
                node.pods[pod] = Dictionary(
                    uniqueKeysWithValues: containers.map { ($0, Self.pair($1, after: pairs?[$0])) })
            }
            nodes[name] = node
        }
    }

    private static func pair(_ newest: KubeletMetrics.Point, after former: Pair?) -> Pair {
        if let start = newest.startedAt, (freshAge..<interval).contains(newest.time - start) {
            return Pair(newest: newest, previous: KubeletMetrics.Point(startedAt: start, time: start))
        }
        guard let former, former.newest.startedAt == newest.startedAt else { return Pair(newest: newest) }
        // A kubelet measures at times of its own, and may not have done so since the last answer.
        return Pair(newest: newest, previous: newest.time > former.newest.time ? former.newest : former.previous)
    }

    private struct Usage {
        let resources: [String: Quantity]
        let time: Timestamp
        let window: Duration

        /// Nil without two measurements in their order.
        init?(_ pair: Pair) {
            guard let previous = pair.previous, pair.newest.time > previous.time,
                pair.newest.cpuNanoseconds >= previous.cpuNanoseconds
            else { return nil }
            (time, window) = (pair.newest.time, pair.newest.time - previous.time)
            guard window <= MeasuredUsage.windowMax else { return nil }
            let nanocores =
                Int128(pair.newest.cpuNanoseconds - previous.cpuNanoseconds) * 1_000_000_000
                / (window.attoseconds / 1_000_000_000)
            resources = [
                "cpu": Quantity(Quantity.Amount(mantissa: nanocores, exponent: -9)),
                "memory": Quantity(Int(pair.newest.memoryBytes), format: .binarySI),
            ]
        }

        var windowText: String { GoDuration(nanoseconds: Int64(window.attoseconds / 1_000_000_000)).text }
    }

    /// Nil until the node was measured twice.
    func metrics(of node: CoreV1.Node, now: Timestamp) -> MetricsV1beta1.NodeMetrics? {
        guard let usage = nodes[node.metadata.name]?.own.flatMap(Usage.init) else { return nil }
        return MetricsV1beta1.NodeMetrics {
            $0.metadata = .measured(node.metadata, now: now)
            ($0.timestamp, $0.window, $0.usage) = (usage.time.wholeSeconds, usage.windowText, usage.resources)
        }
    }

    /// Nil until all containers that run were measured twice.
    func metrics(of pod: CoreV1.Pod, now: Timestamp) -> MetricsV1beta1.PodMetrics? {
        let key = KubeletMetrics.PodKey(namespace: pod.metadata.namespace, name: pod.metadata.name)
        guard let containers = nodes[pod.spec.nodeName]?.pods[key] else { return nil }
        let usages = containers.sorted { $0.key < $1.key }.compactMap { name, pair in Usage(pair).map { (name, $0) } }
        guard usages.count == containers.count, let earliest = usages.map(\.1).min(by: { $0.time < $1.time }) else {
            return nil
        }
        return MetricsV1beta1.PodMetrics {
            $0.metadata = .measured(pod.metadata, now: now)
            ($0.timestamp, $0.window) = (earliest.time.wholeSeconds, earliest.windowText)
            $0.containers = usages.map { name, usage in
                MetricsV1beta1.ContainerMetrics { ($0.name, $0.usage) = (name, usage.resources) }
            }
        }
    }
}
