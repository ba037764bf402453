import APIClient
import Kubernetes
import Wire

/// Informers that map services to their pods.
struct ServiceWatch: Sendable {
    let services: Informer
    let pods: Informer

    init(_ informers: InformerSet) {
        services = informers.informer(CoreV1.Service.messageType)
        pods = informers.informer(CoreV1.Pod.messageType, .label)
        pods.addDigest(PodDigest.self)
    }

    /// Enqueues a service in `loop` when it changes, or what it has of its pods.
    func feed(_ loop: ControllerLoop) {
        loop.reconciles(services).ignoresOwnUpdates()
        loop.ignoresUpdates(of: CoreV1.Pod.self) { $0.looksAlike($1) }
    }

    /// Returns a service and its pods; nil if the service does not exist.
    func observe(_ key: ObjectKey) -> ObservedService? {
        guard let service = services.view(CoreV1.Service.self, key) else { return nil }
        guard service.selectsPods else { return ObservedService(service: service, pods: []) }
        let selector = service.spec.selector
        let demanded = SelectorKey(key.namespace, selector: selector, in: .label, of: pods)
        return ObservedService(service: service, pods: pods.pods(demanded) { $0.contains(all: selector) })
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
