import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Asks CSI drivers to attach volumes to the nodes of the pods that use them, and to detach them afterwards.
///
/// The queue has one key for each node. One worker processes them all, so that an exclusive volume is never attached
/// to two nodes at once.
public struct AttachDetachController: Controller {
    public static let name = "attachdetach-controller"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let pods: Informer
    private let nodes: Informer
    private let claims: Informer
    private let volumes: Informer
    private let attachments: Informer
    private let drivers: Informer
    private let memory = Memory()

    /// Pods that use volumes of drivers, by their node.
    private static let podNode = ObjectIndex("node-of-volumes", only: .podsWithStorage) { object in
        guard let pod = CoreV1.Pod(object), pod.holdsVolumes else { return [] }
        return [pod.spec.nodeName]
    }

    /// Pods on nodes, by the claims and the disks that they use.
    private static let podVolume = ObjectIndex("volume-on-node", only: .podsWithStorage) { object in
        guard let pod = CoreV1.Pod(object), pod.holdsVolumes else { return [] }
        return pod.claimKeys.map(\.description) + pod.disks.compactMap(\.nameOnNode)
    }

    private static let attachmentNode = ObjectIndex("node-of-attachment") { object in
        StorageV1.VolumeAttachment(object).map { [$0.spec.nodeName] } ?? []
    }

    /// Attachments by the name of their volume, or of a disk that pods name themselves.
    private static let attachmentVolume = ObjectIndex("volume-of-attachment") { object in
        guard let source = StorageV1.VolumeAttachment(object)?.spec.source else { return [] }
        return [source.persistentVolumeName ?? source.disk?.nameOnNode].compactMap { $0 }
    }

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, workers: 1, hasBudget: false)
        writer = Writer(context)
        let informers = context.informers
        pods = informers.informer(CoreV1.Pod.messageType, Self.podNode, Self.podVolume)
        nodes = informers.informer(CoreV1.Node.messageType)
        claims = informers.informer(CoreV1.PersistentVolumeClaim.messageType)
        volumes = informers.informer(CoreV1.PersistentVolume.messageType)
        attachments = informers.informer(
            StorageV1.VolumeAttachment.messageType, Self.attachmentNode, Self.attachmentVolume)
        drivers = informers.informer(StorageV1.CSIDriver.messageType)
        loop.reconciles(nodes) { change in
            let states = [change.old, change.new].map { $0.flatMap { CoreV1.Node($0) }.map(AttachmentState.init) }
            return states[0] != states[1]
        }
        // An attachment can outlive its node.
        loop.watches(attachments) { Self.attachmentNode.values($0.object).map { ObjectKey(name: $0) } }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            let node = nodes.view(CoreV1.Node.self, key)
            guard node?.waitsForAttachments ?? true else { return nil }
            var observed = ObservedNodeVolumes(name: key.name, node: node, now: context.time.now)
            findWanted(&observed)
            observed.forcesDetach = context.settings.forcesDetach
            observed.attachments = attachments.views(
                StorageV1.VolumeAttachment.self, Self.attachmentNode, key.name
            ).compactMap { attachment in
                // Attachments without a volume's name belong to others.
                let source = attachment.spec.source
                if let disk = source.disk { return (attachment, disk) }
                guard let name = source.persistentVolumeName else { return nil }
                return (attachment, volumes.view(CoreV1.PersistentVolume.self, ObjectKey(name: name)))
            }
            observed.unusedSince = memory.unusedSince(observed)
            let plan = observed.plan()
            let news = memory.news(plan.warnings, on: key.name)
            try await writer.perform(news.map(Write.announce))
            return try await writer.perform(plan.decision)
        }
    }

    /// Adds the volumes that drivers have to attach for the pods of the node.
    private func findWanted(_ observed: inout ObservedNodeVolumes) {
        let node = observed.name
        var wanted: [String: ObservedNodeVolumes.Wanted] = [:]
        for pod in pods.views(CoreV1.Pod.self, Self.podNode, node) {
            var reference = CoreV1.ObjectReference(to: pod.tree)
            reference.resourceVersion = ""
            for key in Set(pod.claimKeys) {
                let claim = claims.view(CoreV1.PersistentVolumeClaim.self, key)
                guard let volume = claim.flatMap(volume) else {
                    observed.unresolved.append((key, claim?.spec.volumeName))
                    continue
                }
                guard isAttached(volume) else { continue }
                let name = volume.metadata.name
                wanted[name, default: use(of: volume, name, by: key.description, besides: node)].pods.append(reference)
            }
            var seen: Set<String?> = []
            for disk in pod.disks where isAttached(disk) && seen.insert(disk.nameOnNode).inserted {
                let name = disk.nameOnNode ?? ""
                var use = wanted[name] ?? use(of: disk, name, by: name, besides: node)
                use.isInline = true
                use.pods.append(reference)
                wanted[name] = use
            }
        }
        observed.wanted = wanted.sorted { $0.key < $1.key }.map(\.value)
    }

    /// The volume that a claim is bound to.
    private func volume(of claim: CoreV1.PersistentVolumeClaim) -> CoreV1.PersistentVolume? {
        guard claim.status.phase == "Bound",
            let volume = volumes.view(CoreV1.PersistentVolume.self, ObjectKey(name: claim.spec.volumeName)),
            volume.spec.claimRef?.uid == claim.metadata.uid
        else { return nil }
        return volume
    }

    /// Whether a driver has to attach the volume.
    private func isAttached(_ volume: CoreV1.PersistentVolume) -> Bool {
        guard let source = volume.csiVolume else { return false }
        let driver = drivers.view(StorageV1.CSIDriver.self, ObjectKey(name: source.driver))
        return driver?.spec.attachRequired != false
    }

    /// - Parameters:
    ///   - name: In the index of attachments.
    ///   - user: In the index of pods.
    private func use(
        of volume: CoreV1.PersistentVolume, _ name: String, by user: String, besides node: String
    ) -> ObservedNodeVolumes.Wanted {
        let others = attachments.views(StorageV1.VolumeAttachment.self, Self.attachmentVolume, name)
            .map(\.spec.nodeName).filter { $0 != node }
        let pods = others.isEmpty ? [] : pods.views(CoreV1.Pod.self, Self.podVolume, user)
        return ObservedNodeVolumes.Wanted(
            volume: volume, otherNodes: others,
            otherPods: pods.filter { others.contains($0.spec.nodeName) }.map { ObjectKey(of: $0.tree) })
    }

    /// What the objects do not tell, by node. After a change of the leader, it begins anew.
    private final class Memory: Sendable {
        private struct State {
            var unusedSince: [String: [String: Timestamp]] = [:]
            var warnings: [String: [String: [EventNote]]] = [:]
        }

        private let state = Mutex(State())

        func unusedSince(_ observed: ObservedNodeVolumes) -> [String: Timestamp] {
            let used = Set(observed.wanted.map { $0.attachmentName(observed.name) })
            let unused = observed.attachments.filter { !observed.mayBeUsed($0.attachment, $0.volume) }
                .map(\.attachment.metadata.name).filter { !used.contains($0) }
            return state.withLock { state in
                let known = state.unusedSince[observed.name] ?? [:]
                let since = Dictionary(unused.map { ($0, known[$0] ?? observed.now) }) { first, _ in first }
                state.unusedSince[observed.name] = since.isEmpty ? nil : since
                return since
            }
        }

        /// The warnings that were not given before.
        func news(_ warnings: [String: [EventNote]], on node: String) -> [EventNote] {
            state.withLock { state in
                let known = state.warnings[node] ?? [:]
                state.warnings[node] = warnings.isEmpty ? nil : warnings
                return warnings.flatMap { name, notes in
                    let reported = Set(known[name] ?? [])
                    return notes.filter { !reported.contains($0) }
                }
            }
        }
    }
}

/// The fields of a node that its attachments depend on.
private struct AttachmentState: Equatable {
    let waits: Bool
    let inUse: [String]
    let attached: [String]
    let isReady: Bool
    let taints: [String]

    init(_ node: CoreV1.Node) {
        waits = node.waitsForAttachments
        (inUse, attached) = (node.status.volumesInUse, node.status.volumesAttached.map(\.name))
        isReady = node.status.conditions.contains { $0.type == "Ready" && $0.status == "True" }
        taints = node.spec.taints.map(\.key)
    }
}

extension CoreV1.Pod {
    fileprivate var claimKeys: [ObjectKey] {
        spec.volumes.compactMap { $0.claimName(inPod: metadata.name) }
            .map { ObjectKey(namespace: metadata.namespace, name: $0) }
    }

    /// Disks that the pod names itself.
    fileprivate var disks: [CoreV1.PersistentVolume] {
        spec.volumes.compactMap { $0.volumeSource.migrated(name: $0.name, inNamespace: metadata.namespace) }
    }

    /// Whether the pod is on a node and may still use its volumes.
    fileprivate var holdsVolumes: Bool {
        if spec.nodeName.isEmpty || hasEnded { return false }
        guard metadata.isBeingDeleted else { return true }
        let containers = status.initContainerStatuses + status.containerStatuses + status.ephemeralContainerStatuses
        return containers.contains { $0.state.terminated == nil && $0.state.waiting == nil }
    }
}

extension StorageV1.VolumeAttachmentSource {
    /// The disk of an attachment that belongs to no persistent volume.
    fileprivate var disk: CoreV1.PersistentVolume? {
        inlineVolumeSpec.map { spec in CoreV1.PersistentVolume { $0.spec = spec } }
    }
}
