import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Asks CSI drivers to attach volumes to the nodes of the pods that use them, and to detach them afterwards.
///
/// The queue has one key for each node. One worker processes them all, so that an exclusive disk is never attached to two
/// nodes at once. A disk is identified by its driver and its handle, however many PersistentVolumes name it.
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
    /// Since when no pod has used an attachment.
    private let unused: TimerTable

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

    private static let volumeDisk: ObjectIndex = ObjectIndex("disk-of-volume") { object in
        [CoreV1.PersistentVolume(object)?.nameOnNode].compactMap { $0 }
    }

    /// Nodes by the disks that they list. The volume of an attachment may be missing, or name another disk by now.
    private static let nodeDisk: ObjectIndex = ObjectIndex(
        "disk-of-node",
        reading: ObjectFields("status.volumesAttached", "status.volumesInUse", of: CoreV1.Node.messageType)
    ) { object in
        CoreV1.Node(object).map { $0.status.volumesInUse + $0.status.volumesAttached.map(\.name) } ?? []
    }

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, workers: 1, hasBudget: false)
        writer = Writer(context)
        unused = loop.timers("unused-attachments")
        let informers = context.informers
        pods = informers.informer(CoreV1.Pod.messageType, Self.podNode, Self.podVolume)
        nodes = informers.informer(CoreV1.Node.messageType, Self.nodeDisk)
        claims = informers.informer(CoreV1.PersistentVolumeClaim.messageType)
        volumes = informers.informer(CoreV1.PersistentVolume.messageType, Self.volumeDisk)
        attachments = informers.informer(
            StorageV1.VolumeAttachment.messageType, Self.attachmentNode, Self.attachmentVolume)
        drivers = informers.informer(StorageV1.CSIDriver.messageType)
        loop.reconciles(nodes) { change in
            let states = [change.old, change.new].map { $0.flatMap { CoreV1.Node($0) }.map(AttachmentState.init) }
            return states[0] != states[1]
        }
        // An attachment can outlive its node.
        loop.watches(attachments) { [memory] change in
            let names: [String] = Self.attachmentNode.values(change.object)
            if change.old == nil {
                for name in names { memory.note(name, isSettled: false) }
                memory.forgetOffer(change.key.name)
            }
            return names.map { ObjectKey(name: $0) }
        }
        loop.ignoresUpdates(of: CoreV1.Node.self) { AttachmentState($0) == AttachmentState($1) }
        // The attachments of short Jobs are short-lived.
        loop.measuresProgress { [pods] key in
            pods.objects(Self.podNode, key.name).reduce(0) { $0 ^ $1.objectMeta.uid.hashValue }
        }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            let node = nodes.view(CoreV1.Node.self, key)
            guard node?.waitsForAttachments ?? true else {
                unused[key] = [:]
                memory.note(key.name, isSettled: true)
                return nil
            }
            var observed = ObservedNodeVolumes(name: key.name, node: node, now: context.time.now)
            try await findWanted(&observed)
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
            let used: Set<String> = Set(observed.wanted.map { $0.attachmentName(key.name) })
            memory.note(
                key.name, isSettled: observed.attachments.allSatisfy { used.contains($0.attachment.metadata.name) })
            observed.unusedSince = unusedSince(observed, used: used)
            let plan = observed.plan()
            let news = memory.news(plan.warnings, on: key.name)
            try await writer.perform(news.map(Write.announce))
            let created: Set<String> = Set(plan.decision.writes.createdObjects.map(\.objectMeta.name))
            for use in observed.wanted where !use.volume.isSharedByNodes {
                guard created.contains(use.attachmentName(key.name)), let disk = use.volume.nameOnNode else { continue }
                memory.recordOffer(of: disk, to: key.name, as: use.attachmentName(key.name))
            }
            return try await writer.perform(plan.decision)
        }
    }

    private func unusedSince(_ observed: ObservedNodeVolumes, used: Set<String>) -> [String: Timestamp] {
        let idle: [MetaV1.ObjectMeta] = observed.attachments.filter { !observed.mayBeUsed($0.attachment, $0.volume) }
            .map(\.attachment.metadata).filter { !used.contains($0.name) && !$0.isBeingDeleted }
        let starts: TimerTable.Starts = unused.keep(idle.map(\.uid), of: ObjectKey(name: observed.name))
        // The node may have recovered without being able to say so.
        let earliest: Duration = context.hearsNodesAt - ObservedNodeVolumes.releaseWait
        let now: Duration = unused.clock.now
        let times = idle.map { ($0.name, observed.now - (now - max(starts[$0.uid] ?? now, earliest))) }
        return Dictionary(times) { first, _ in first }
    }

    /// Adds the disks that drivers have to attach for the pods of the node.
    private func findWanted(_ observed: inout ObservedNodeVolumes) async throws(APIError) {
        var wanted: [String: ObservedNodeVolumes.Wanted] = [:]
        for pod in pods.views(CoreV1.Pod.self, Self.podNode, observed.name) {
            var reference = CoreV1.ObjectReference(to: pod.tree)
            reference.resourceVersion = ""
            var uses: [ObservedNodeVolumes.Wanted] = []
            for key in pod.claimKeys {
                let claim = claims.view(CoreV1.PersistentVolumeClaim.self, key)
                guard let volume = claim.flatMap(volume) else {
                    observed.unresolved.append((key, claim?.spec.volumeName))
                    continue
                }
                uses.append(ObservedNodeVolumes.Wanted(volume: volume))
            }
            uses += pod.disks.map { ObservedNodeVolumes.Wanted(volume: $0, isInline: true) }
            var seen: Set<String> = []
            for use in uses where isAttached(use.volume) {
                guard let disk = use.volume.nameOnNode, seen.insert(disk).inserted else { continue }
                wanted[disk, default: use].pods.append(reference)
            }
        }
        for (disk, var use) in wanted.sorted(by: { $0.key < $1.key }) {
            if !attachments.contains(ObjectKey(name: use.attachmentName(observed.name))) {
                try await findRivals(of: &use, disk, besides: observed.name)
            }
            observed.wanted.append(use)
        }
    }

    /// Adds the other nodes whose attachment of a disk excludes this use, and their pods that use it.
    private func findRivals(of use: inout ObservedNodeVolumes.Wanted, _ disk: String, besides node: String)
        async throws(APIError)
    {
        // An offer is forgotten when the informer shows its attachment, so it is read first.
        let offered: String? = memory.node(thatWasOffered: disk)
        let isShared: Bool = use.volume.isSharedByNodes
        let twins: [CoreV1.PersistentVolume] = volumes.views(CoreV1.PersistentVolume.self, Self.volumeDisk, disk)
            .filter { !isShared || !$0.isSharedByNodes }
        var others: Set<String> = Set(
            (twins.map(\.metadata.name) + (isShared ? [] : [disk]))
                .flatMap { attachments.views(StorageV1.VolumeAttachment.self, Self.attachmentVolume, $0) }
                .map(\.spec.nodeName))
        // The volume of an attachment may be gone.
        let suspects: [String] =
            isShared ? [] : nodes.objects(Self.nodeDisk, disk).map(\.objectMeta.name) + memory.unsettled
        for name in suspects where attachments.contains(ObjectKey(name: use.attachmentName(name))) {
            others.insert(name)
        }
        if let offered, offered != node, !others.contains(offered), try await exists(use.attachmentName(offered)) {
            others.insert(offered)
        }
        others.remove(node)
        guard !others.isEmpty else { return }
        let users: [String] = twins.compactMap(\.claimKey?.description) + [disk]
        let rivals = users.flatMap { pods.views(CoreV1.Pod.self, Self.podVolume, $0) }
        use.otherNodes = others.sorted()
        use.otherPods = Set(rivals.filter { others.contains($0.spec.nodeName) }.map { ObjectKey(of: $0.tree) }).sorted()
    }

    /// Asks the server, unless the informer has the attachment.
    private func exists(_ attachment: String) async throws(APIError) -> Bool {
        if attachments.contains(ObjectKey(name: attachment)) { return true }
        do throws(APIError) {
            _ = try await context.client.get(StorageV1.VolumeAttachment.self, name: attachment)
            return true
        } catch  where error.isNotFound { return false }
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

    /// What the objects do not tell. After a change of the leader, it begins anew.
    private final class Memory: Sendable {
        private struct State {
            /// The last creation of an attachment for each exclusive disk, until the informer shows it. Its response may
            /// have been lost.
            var offers: [String: (node: String, attachment: String)] = [:]
            var disksByAttachment: [String: String] = [:]
            var unsettled: Set<String> = []
            /// By node.
            var warnings: [String: [String: [EventNote]]] = [:]
        }

        private let state = Mutex(State())

        /// The nodes that may have an attachment that no pod wants. A node stops listing a disk before it is detached.
        var unsettled: [String] { state.withLock { Array($0.unsettled) } }

        func note(_ node: String, isSettled: Bool) {
            state.withLock { if isSettled { $0.unsettled.remove(node) } else { $0.unsettled.insert(node) } }
        }

        func recordOffer(of disk: String, to node: String, as attachment: String) {
            state.withLock { state in
                let old = state.offers.updateValue((node, attachment), forKey: disk)
                if let old { state.disksByAttachment[old.attachment] = nil }
                state.disksByAttachment[attachment] = disk
            }
        }

        func forgetOffer(_ attachment: String) {
            state.withLock { state in
                if let disk = state.disksByAttachment.removeValue(forKey: attachment) { state.offers[disk] = nil }
            }
        }

        func node(thatWasOffered disk: String) -> String? { state.withLock { $0.offers[disk]?.node } }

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
        isReady = node.isReady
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
