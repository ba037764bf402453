import APIClient
import Kubernetes
import Wire

/// Informers that map services to their pods, and pods to their services.
struct ServiceWatch: Sendable {
    let services: Informer
    let pods: Informer
    let nodes: Informer

    init(_ informers: InformerSet) {
        services = informers.informer(CoreV1.Service.messageType, .selector)
        pods = informers.informer(CoreV1.Pod.messageType, .label, .node)
        nodes = informers.informer(CoreV1.Node.messageType)
    }

    /// Enqueues a service in `loop` when it changes, or when a pod changes that it selects or selected before.
    func feed(_ loop: ControllerLoop) {
        loop.reconciles(services)
        loop.watches(pods) { change in
            guard services.hasValues(.selector) else { return [] }
            let pods = [change.old, change.new].compactMap { $0.flatMap(CoreV1.Pod.init) }
            if pods.count == 2, pods[0].looksAlike(pods[1]) { return [] }
            return keys(of: pods)
        }
    }

    private func keys(of pods: [CoreV1.Pod]) -> [ObjectKey] {
        let keys = pods.flatMap { pod in
            let labels = pod.metadata.labels
            return services.candidates(CoreV1.Service.self, selecting: pod.tree)
                .filter { labels.contains(all: $0.spec.selector) }
                .map { ObjectKey(of: $0.tree) }
        }
        return Array(Set(keys))
    }

    /// The services that select pods on a node.
    func services(ofPodsOn node: String) -> [ObjectKey] { keys(of: pods.views(CoreV1.Pod.self, .node, node)) }

    /// Returns a service and its pods; nil if the service does not exist.
    func observe(_ key: ObjectKey) -> ObservedService? {
        guard let service = services.view(CoreV1.Service.self, key) else { return nil }
        guard service.selectsPods else { return ObservedService(service: service, pods: []) }
        let selector = service.spec.selector
        let demanded = SelectorKey(key.namespace, selector: selector)
        let selected = pods.views(CoreV1.Pod.self, .label, demanded.text)
            .filter { $0.metadata.labels.contains(all: selector) }
        var zones: [String: String] = [:]
        for name in Set(selected.map(\.spec.nodeName)) where !name.isEmpty {
            guard let node = nodes.view(CoreV1.Node.self, ObjectKey(name: name)) else { continue }
            zones[name] = node.zone ?? ""
        }
        return ObservedService(service: service, pods: selected, zones: zones)
    }
}

extension CoreV1.Pod {
    /// Returns whether the two states of a pod are equal for all services.
    fileprivate func looksAlike(_ other: CoreV1.Pod) -> Bool {
        ObjectFields.labels.isSame(in: tree, other.tree) && isReady == other.isReady
            && metadata.isBeingDeleted == other.metadata.isBeingDeleted
            && status.podIPs == other.status.podIPs && status.podIP == other.status.podIP
            && spec.nodeName == other.spec.nodeName && hasEnded == other.hasEnded
            && metadata.uid == other.metadata.uid
    }
}
