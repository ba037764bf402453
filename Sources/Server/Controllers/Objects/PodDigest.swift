import APIClient
import Kubernetes
import Wire

/// The fields of a pod that tell whether it counts as running, ready and available.
protocol PodState {
    var phase: String { get }
    var hasEnded: Bool { get }
    var isBeingDeleted: Bool { get }
    var isReady: Bool { get }
    /// When the pod became ready.
    var readySince: Timestamp? { get }
}

extension PodState {
    /// Whether the pod has not ended and is not being deleted.
    var isActive: Bool { !hasEnded && !isBeingDeleted }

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
    /// Behind one reference, so that lists of thousands are cheap to copy.
    private final class Details: Sendable {
        let stored: StoredObject
        let (name, uid): (String, String)
        let node: String?
        let address: String
        /// Nil for most pods.
        let naming: Naming?
        let labels: [String: String]

        init(_ pod: CoreV1.Pod, _ stored: StoredObject, labels: [String: String]) {
            (self.stored, name, uid, node) = (stored, pod.metadata.name, pod.metadata.uid, pod.daemonNode)
            address = pod.status.podIP
            naming = address.isEmpty ? nil : Naming(pod)
            self.labels = labels
        }

        init(_ other: Details, labels: [String: String]) {
            (stored, name, uid, node) = (other.stored, other.name, other.uid, other.node)
            address = other.address
            naming = other.naming
            self.labels = labels
        }
    }

    /// The further addresses of a pod, and its name in a Service's domain.
    private final class Naming: Sendable {
        let addresses: [String]
        let hostname: String
        let subdomain: String

        init?(_ pod: CoreV1.Pod) {
            let (spec, all) = (pod.spec, pod.status.podIPs)
            guard all.count > 1 || !spec.subdomain.isEmpty else { return nil }
            addresses = all.map(\.ip)
            hostname = spec.hostname
            subdomain = spec.subdomain
        }
    }

    /// Of fields that rarely or never change. A question about one is asked once for all pods with the same hash.
    private struct Hashes: Sendable {
        var labels: Int
        var controller: Int?
        let ports: Int
    }

    private var details: Details
    private let hashes: Hashes
    let phase: String
    /// When the pod became ready or unready.
    let readinessChanged: Timestamp?
    let created: Timestamp
    let hasEnded: Bool
    let isBeingDeleted: Bool
    let isReady: Bool
    let isBound: Bool

    static let keptFields: ObjectFields = .labels.union(.ownerReferences)

    init(_ object: Message, _ stored: StoredObject) {
        let pod: CoreV1.Pod = CoreV1.Pod(object) ?? CoreV1.Pod()
        let labels: [String: String] = pod.metadata.labels
        let hashes: Hashes = Hashes(
            labels: labels.hashValue, controller: pod.metadata.controllerReference?.uid.hashValue,
            ports: pod.namedPorts.hashValue)
        self.init(pod, stored, labels: labels, hashes)
    }

    mutating func update(_ object: Message, _ stored: StoredObject, changed: ObjectFields) {
        let pod: CoreV1.Pod = CoreV1.Pod(unchecked: object)
        var (labels, hashes) = (labels, hashes)
        if !changed.isDisjoint(with: .labels) {
            labels = pod.metadata.labels
            hashes.labels = labels.hashValue
        }
        if !changed.isDisjoint(with: .ownerReferences) {
            hashes.controller = pod.metadata.controllerReference?.uid.hashValue
        }
        let next: PodDigest = PodDigest(pod, stored, labels: labels, hashes)
        // A list can find another pod under the name.
        self = next.uid == uid ? next : PodDigest(object, stored)
    }

    private init(_ pod: CoreV1.Pod, _ stored: StoredObject, labels: [String: String], _ hashes: Hashes) {
        let (metadata, status) = (pod.metadata, pod.status)
        details = Details(pod, stored, labels: labels)
        self.hashes = hashes
        (phase, isBeingDeleted) = (status.phase, metadata.isBeingDeleted)
        created = metadata.creationTimestamp ?? Timestamp(seconds: 0)
        isBound = !pod.spec.nodeName.isEmpty
        hasEnded = status.hasEnded
        let ready = status.readyCondition
        isReady = ready?.isTrue ?? false
        readinessChanged = ready?.lastTransitionTime
    }

    init(_ pod: CoreV1.Pod) { self.init(pod.tree, StoredObject(pod.tree)) }

    mutating func share(with other: PodDigest) {
        if hashes.labels == other.hashes.labels { details = Details(details, labels: other.labels) }
    }

    var labels: [String: String] { details.labels }
    var labelsHash: Int? { hashes.labels }
    /// Of its controller's uid; nil if it has none.
    var controllerHash: Int? { hashes.controller }
    /// Of its ``CoreV1/Pod/namedPorts``.
    var portsHash: Int { hashes.ports }
    var readySince: Timestamp? { isReady ? readinessChanged : nil }

    /// Its address in one family; nil if it has none.
    func address(isIPv6: Bool) -> String? {
        func fits(_ address: String) -> Bool { address.utf8.contains(UInt8(ascii: ":")) == isIPv6 }
        guard !details.address.isEmpty else { return nil }
        return fits(details.address) ? details.address : details.naming?.addresses.first(where: fits)
    }

    /// Its host name within a Service's domain, if it has an address and asks for one.
    func hostname(in service: String) -> String? {
        details.naming.flatMap { !$0.hostname.isEmpty && $0.subdomain == service ? $0.hostname : nil }
    }

    var name: String { details.name }
    var version: ResourceVersion { details.stored.resourceVersion }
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
