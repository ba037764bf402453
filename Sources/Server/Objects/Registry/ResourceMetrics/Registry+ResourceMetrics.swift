import APIErrors
import Kubernetes
import StoreCore
import Wire

/// The API metrics.k8s.io: what kubelets report, and what follows from the pods on simulated nodes. A metrics server
/// replaces it with its APIService.
extension Registry {
    /// Returns the usage of pods or nodes.
    package func resourceMetrics(_ operation: Operation) async throws(APIError) -> Outcome {
        try await confirmNewest()
        let isOfPods = operation.type === MetricsV1beta1.PodMetrics.messageType
        return try isOfPods ? podMetrics(operation) : nodeMetrics(operation)
    }

    private func podMetrics(_ operation: Operation) throws(APIError) -> Outcome {
        let (now, usage) = (environment.now(), resources.current.usage)
        func measured(_ pod: CoreV1.Pod) -> MetricsV1beta1.PodMetrics? {
            usage.metrics(of: pod, now: now) ?? MetricsV1beta1.PodMetrics(of: pod, now: now)
        }
        if operation.verb == .get, let name = operation.name {
            let pod: CoreV1.Pod? = try find(namespace: operation.namespace, name: name)
            guard let metrics = pod.flatMap(measured) else {
                throw .unmeasured("podmetrics", "\(operation.namespace ?? "")/\(name)")
            }
            return .tree(metrics.tree, status: 200)
        }
        var metrics = MetricsV1beta1.PodMetricsList()
        var items: [MetricsV1beta1.PodMetrics] = []
        metrics.metadata = try forEach(CoreV1.Pod.self, selectedBy: operation) { pod in
            if let found = measured(pod) { items.append(found) }
        }
        metrics.items = items
        return .tree(metrics.tree, status: 200)
    }

    /// - Complexity: O(pods of the cluster).
    private func nodeMetrics(_ operation: Operation) throws(APIError) -> Outcome {
        let (now, measured) = (environment.now(), resources.current.usage)
        let simulated = try usageByNode(now: now)
        func usage(of node: CoreV1.Node) -> MetricsV1beta1.NodeMetrics? {
            guard node.isSimulated else { return measured.metrics(of: node, now: now) }
            return MetricsV1beta1.NodeMetrics(of: node, usage: simulated[node.metadata.name] ?? [:], now: now)
        }
        if operation.verb == .get, let name = operation.name {
            let node: CoreV1.Node? = try find(namespace: nil, name: name)
            guard let found = node.flatMap(usage) else { throw .unmeasured("nodemetrics", name) }
            return .tree(found.tree, status: 200)
        }
        var metrics = MetricsV1beta1.NodeMetricsList()
        var items: [MetricsV1beta1.NodeMetrics] = []
        metrics.metadata = try forEach(CoreV1.Node.self, selectedBy: operation) { node in
            if let found = usage(of: node) { items.append(found) }
        }
        metrics.items = items
        return .tree(metrics.tree, status: 200)
    }

    private func usageByNode(now: Timestamp) throws(APIError) -> [String: [String: Quantity]] {
        var usage: [String: [String: Quantity]] = [:]
        try forEach(CoreV1.Pod.messageType) { tree in
            let pod = CoreV1.Pod(unchecked: tree)
            guard let metrics = MetricsV1beta1.PodMetrics(of: pod, now: now) else { return }
            usage[pod.spec.nodeName, default: [:]].merge(metrics.total, uniquingKeysWith: +)
        }
        return usage
    }

    /// Calls `body` with the objects of another kind that a list's parameters select. Returns the list's metadata.
    private func forEach<Kind: MessageView>(
        _ kind: Kind.Type, selectedBy operation: Operation, _ body: (Kind) -> Void
    ) throws(APIError) -> MetaV1.ListMeta {
        var listing = Operation(
            caller: operation.caller, verb: .list, of: Kind.messageType, namespace: operation.namespace)
        listing.list = operation.list
        let found = try list(listing)
        try found.forEachObject { object throws(APIError) in body(Kind(unchecked: try object.tree())) }
        return MetaV1.ListMeta { $0.continue = found.continueToken ?? "" }
    }
}

extension APIError {
    /// 404, with the message of metrics servers.
    fileprivate static func unmeasured(_ resource: String, _ name: String) -> APIError {
        .notFound(GroupResource(group: "metrics.k8s.io", resource: resource), name)
    }
}
