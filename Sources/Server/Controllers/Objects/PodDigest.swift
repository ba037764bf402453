import APIClient
import Kubernetes
import Wire

/// The fields of a pod that tell whether it counts as running, ready and available.
protocol PodState {
    var phase: String { get }
    var isBeingDeleted: Bool { get }
    var isReady: Bool { get }
    /// When the pod became ready.
    var readySince: Timestamp? { get }
}

extension PodState {
    /// Whether the pod has not ended and is not being deleted.
    var isActive: Bool { !hasEnded && !isBeingDeleted }

    /// Whether all its containers have stopped permanently.
    var hasEnded: Bool { phase == "Succeeded" || phase == "Failed" }

    /// Whether the pod is being deleted, and has not ended.
    var isTerminating: Bool { isBeingDeleted && !hasEnded }

    /// The remaining time until the pod counts as available; zero if it does, nil if it is not ready.
    func timeUntilAvailable(minReadySeconds: Int, now: Timestamp) -> Duration? {
        guard isReady else { return nil }
        guard minReadySeconds > 0 else { return .zero }
        guard let since = readySince else { return nil }
        return max(.zero, since + .seconds(minReadySeconds) - now)
    }

    func isAvailable(minReadySeconds: Int, now: Timestamp) -> Bool {
        timeUntilAvailable(minReadySeconds: minReadySeconds, now: now) == .zero
    }
}

extension CoreV1.Pod: PodState {
    var phase: String { status.phase }
    var isBeingDeleted: Bool { metadata.isBeingDeleted }
}

/// The fields of a pod that controllers of many pods read at every change. The whole pod is decoded only when it is
/// changed or deleted.
struct PodDigest: ObjectDigest, PodState, Claimable {
    /// What is read of few pods. Behind one reference, so that lists of thousands are cheap to copy.
    private final class Details: Sendable {
        let stored: StoredObject
        let (name, uid): (String, String)
        let node: String?

        init(_ pod: CoreV1.Pod, _ stored: StoredObject) {
            (self.stored, name, uid, node) = (stored, pod.metadata.name, pod.metadata.uid, pod.daemonNode)
        }
    }

    private let details: Details
    private(set) var labels: [String: String]
    let phase: String
    let readySince: Timestamp?
    let created: Timestamp
    let isBeingDeleted: Bool
    let isReady: Bool
    let isBound: Bool

    static let keptFields: ObjectFields = .labels

    init(_ object: Message, _ stored: StoredObject) { self.init(object, stored, labels: object.objectMeta.labels) }

    mutating func update(_ object: Message, _ stored: StoredObject, changed: ObjectFields) {
        self = PodDigest(object, stored, labels: changed.isDisjoint(with: .labels) ? labels : object.objectMeta.labels)
    }

    private init(_ object: Message, _ stored: StoredObject, labels: [String: String]) {
        let pod = CoreV1.Pod(object) ?? CoreV1.Pod()
        let (metadata, status) = (pod.metadata, pod.status)
        details = Details(pod, stored)
        self.labels = labels
        (phase, isBeingDeleted) = (status.phase, metadata.isBeingDeleted)
        created = metadata.creationTimestamp ?? Timestamp(seconds: 0)
        isBound = !pod.spec.nodeName.isEmpty
        let ready = status.conditions.first { $0.type == "Ready" && $0.status == "True" }
        (isReady, readySince) = (ready != nil, ready?.lastTransitionTime)
    }

    init(_ pod: CoreV1.Pod) { self.init(pod.tree, StoredObject(pod.tree)) }

    mutating func share(with other: PodDigest) {
        if labels == other.labels { labels = other.labels }
    }

    var name: String { details.name }
    var uid: String { details.uid }
    /// The node that the pod is bound to; for a pod of a daemon set, also the one that it was created for.
    var node: String? { details.node }
    var pod: CoreV1.Pod { CoreV1.Pod(tree) ?? CoreV1.Pod() }

    var tree: Message {
        get { details.stored.knownTree }
        set { self = PodDigest(newValue, StoredObject(newValue)) }
    }
}

/// The fields of a claim that the controller of its pod reads at every change.
struct ClaimDigest: ObjectDigest {
    private let stored: StoredObject
    let name: String
    let isBeingDeleted: Bool
    let owners: [MetaV1.OwnerReference]

    init(_ object: Message, _ stored: StoredObject) {
        self.stored = stored
        let metadata = object.objectMeta
        (name, isBeingDeleted, owners) = (metadata.name, metadata.isBeingDeleted, metadata.ownerReferences)
    }

    init(_ claim: CoreV1.PersistentVolumeClaim) { self.init(claim.tree, StoredObject(claim.tree)) }

    var tree: Message { stored.knownTree }
}
