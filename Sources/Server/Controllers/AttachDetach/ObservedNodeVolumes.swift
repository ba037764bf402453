import APIClient
import Kubernetes
import PKI
import Wire

/// A node, the volumes that its pods need attached, and its VolumeAttachments.
///
/// A plan attaches what is missing, detaches what no pod uses, and updates the list of attached volumes in the node's
/// status, which the kubelet waits for.
struct ObservedNodeVolumes: Sendable {
    /// A volume of a CSI driver that has to attach it.
    struct Wanted: Sendable {
        var volume: CoreV1.PersistentVolume
        /// Whether pods name the disk themselves, so that no object is there for the volume.
        var isInline = false
        /// Pods on the node that use it.
        var pods: [CoreV1.ObjectReference] = []
        /// Other nodes whose attachment excludes one to this node.
        var otherNodes: [String] = []
        /// Pods on these nodes that use it.
        var otherPods: [ObjectKey] = []
    }

    var name: String
    /// Nil if it no longer exists.
    var node: CoreV1.Node?
    var wanted: [Wanted] = []
    /// Claims of its pods that are missing or not bound at the moment, with the volume that an existing one names.
    var unresolved: [(claim: ObjectKey, volume: String?)] = []
    /// The attachments to this node, with their volumes if they exist.
    var attachments: [(attachment: StorageV1.VolumeAttachment, volume: CoreV1.PersistentVolume?)] = []
    /// When the last pod of an attachment ended, by the attachment's name.
    var unusedSince: [String: Timestamp] = [:]
    var now: Timestamp
    /// Whether ``releaseWait`` applies.
    var forcesDetach: Bool = true

    /// A volume that an unhealthy node does not release is detached after this time.
    static let releaseWait = Duration.seconds(360)

    /// The writes, and problems to report unless they were reported before.
    struct Plan: Sendable {
        var decision = Decision()
        /// Warnings by the name of the attachment that they are about.
        var warnings: [String: [EventNote]] = [:]
    }

    func plan() -> Plan {
        var plan = Plan()
        var attached: [String] = []
        var deletions: [Write] = []
        let needed = Dictionary(wanted.map { ($0.attachmentName(name), $0) }) { first, _ in first }
        let namesOnNode = self.namesOnNode
        for (attachment, volume) in attachments {
            let isListed = attachment.status.attached && !attachment.metadata.isBeingDeleted
            if let use = needed[attachment.metadata.name] {
                if isListed, let listed = use.volume.nameOnNode { attached.append(listed) }
                if let failure = attachment.status.attachError, !attachment.status.attached {
                    plan.warnings[attachment.metadata.name] = use.failure(
                        "AttachVolume.Attach failed", ": \(failure.message)")
                }
                continue
            }
            let nameOnNode: String? = namesOnNode[attachment.metadata.name]
            let wait: Duration? = timeUntilRelease(attachment, nameOnNode)
            if wait != nil || mayBeUsed(attachment, volume) {
                if isListed, let nameOnNode { attached.append(nameOnNode) }
                if let wait { plan.decision.requeue(after: wait) }
            } else if !attachment.metadata.isBeingDeleted, attachment.isOfController {
                deletions.append(.delete(attachment.tree, DeleteOptions()))
            }
        }
        // The kubelet must not mount a volume that is being detached.
        let status: [Write] = report(attached)
        plan.decision.writes = deletions.after(status.isEmpty ? [] : [.ordered(status)])
        let existing = Set(attachments.map(\.attachment.metadata.name))
        for use in wanted where node != nil && !existing.contains(use.attachmentName(name)) {
            if use.otherNodes.isEmpty {
                plan.decision.writes.append(.create(use.attachment(to: name).tree))
            } else {
                plan.warnings[use.attachmentName(name)] = use.refusal
            }
        }
        return plan
    }

    /// The disks that the node lists, by the names of their attachments. A PersistentVolume can be missing or replaced
    /// while its disk is mounted.
    private var namesOnNode: [String: String] {
        guard let status = node?.status, !attachments.isEmpty else { return [:] }
        var names: [String: String] = [:]
        for listed in status.volumesInUse + status.volumesAttached.map(\.name) {
            let parts = listed.trimmingPrefix("kubernetes.io/csi/").split(separator: "^", maxSplits: 1)
            guard parts.count == 2 else { continue }
            names[Self.attachmentName(driver: String(parts[0]), handle: String(parts[1]), node: name)] = listed
        }
        return names
    }

    /// The name that Kubernetes gives an attachment.
    static func attachmentName(driver: String, handle: String, node: String) -> String {
        "csi-" + SHA256.hexDigest(Array("\(handle)\(driver)\(node)".utf8))
    }

    /// Whether an ``unresolved`` claim may stand for the attachment's volume.
    func mayBeUsed(_ attachment: StorageV1.VolumeAttachment, _ volume: CoreV1.PersistentVolume?) -> Bool {
        guard let volumeName = attachment.spec.source.persistentVolumeName else { return false }
        let owner: ObjectKey? = volume?.spec.claimRef.map { ObjectKey(namespace: $0.namespace, name: $0.name) }
        return unresolved.contains { claim, named in
            named.map { $0 == volumeName } ?? (owner == nil || owner == claim)
        }
    }

    /// Returns how long to wait for the node to release an unused volume; nil if it can be detached.
    private func timeUntilRelease(
        _ attachment: StorageV1.VolumeAttachment, _ nameOnNode: String?
    ) -> Duration? {
        let isInUse =
            node.map { node in nameOnNode.map(node.status.volumesInUse.contains) ?? false }
            ?? attachment.status.attached
        let isOutOfService = node?.spec.taints.contains { $0.key == "node.kubernetes.io/out-of-service" } ?? false
        guard isInUse, !isOutOfService else { return nil }
        let left = Self.releaseWait - (now - (unusedSince[attachment.metadata.name] ?? now))
        let isHealthy = node?.isReady ?? false
        // A healthy node releases the volume by itself, and its status says so.
        return isHealthy || !forcesDetach ? max(left, Self.releaseWait) : left > .zero ? left : nil
    }

    /// Lists the attached volumes in the node's status. Announces those that are new to their pods.
    private func report(_ attached: [String]) -> [Write] {
        guard let node else { return [] }
        let known = node.status.volumesAttached
        let listed = attached.sorted()
        guard known.map(\.name).sorted() != listed else { return [] }
        var changed = node
        let byName = Dictionary(grouping: known, by: \.name)
        changed.status.volumesAttached = listed.map { name in
            byName[name]?.first ?? CoreV1.AttachedVolume { $0.name = name }
        }
        let news = Set(listed).subtracting(known.map(\.name))
        let notes = wanted.filter { $0.volume.nameOnNode.map(news.contains) ?? false }.flatMap { use in
            use.notes(.normal, "SuccessfulAttachVolume", "AttachVolume.Attach succeeded", " ")
        }
        return [.updatePart(changed.tree, "status")] + notes.map(Write.announce)
    }
}

extension ObservedNodeVolumes.Wanted {
    /// The name that Kubernetes gives the attachment to a node.
    func attachmentName(_ node: String) -> String {
        let source = volume.csiVolume
        return ObservedNodeVolumes.attachmentName(
            driver: source?.driver ?? "", handle: source?.handle ?? "", node: node)
    }

    fileprivate func attachment(to node: String) -> StorageV1.VolumeAttachment {
        StorageV1.VolumeAttachment {
            $0.metadata.name = attachmentName(node)
            $0.spec.nodeName = node
            $0.spec.attacher = volume.csiVolume?.driver ?? ""
            if isInline {
                $0.spec.source.inlineVolumeSpec = volume.spec
            } else {
                $0.spec.source.persistentVolumeName = volume.metadata.name
            }
        }
    }

    fileprivate func notes(
        _ severity: EventNote.Severity, _ reason: String, _ what: String, _ end: String
    ) -> [EventNote] {
        pods.map { EventNote(severity, about: $0, reason, "\(what) for volume \"\(volume.metadata.name)\"\(end)") }
    }

    fileprivate func failure(_ what: String, _ end: String) -> [EventNote] {
        notes(.warning, "FailedAttachVolume", what, end)
    }

    /// Warnings that the volume is attached to another node, each with the pods that its reader may know of.
    fileprivate var refusal: [EventNote] {
        pods.map { pod in
            let near = otherPods.filter { $0.namespace == pod.namespace }.map(\.name).sorted()
            let far = otherPods.count - near.count
            let elsewhere = "\(far) pod(s) in different namespaces"
            var text = "Volume is already exclusively attached to one node and can't be attached to another"
            if !near.isEmpty {
                text =
                    "Volume is already used by pod(s) \(near.joined(separator: ", "))"
                    + (far > 0 ? " and \(elsewhere)" : "")
            } else if far > 0 {
                text = "Volume is already used by \(elsewhere)"
            }
            return EventNote(
                .warning, about: pod, "FailedAttachVolume",
                "Multi-Attach error for volume \"\(volume.metadata.name)\" \(text)")
        }
    }
}

extension StorageV1.VolumeAttachment {
    /// Whether it has a name as ``ObservedNodeVolumes/Wanted/attachmentName(_:)`` makes them. Others' attachments are
    /// left alone.
    fileprivate var isOfController: Bool {
        metadata.name.hasPrefix("csi-") && metadata.name.utf8.count == 4 + 2 * SHA256.byteCount
    }
}

extension CoreV1.PersistentVolume {
    /// Whether several nodes may have the volume attached. Without access modes, the driver decides.
    var isSharedByNodes: Bool {
        if spec.persistentVolumeSource.gcePersistentDisk != nil {
            // Such volumes were attached to one node, whatever else their access modes say.
            return spec.accessModes.allSatisfy { $0 == "ReadOnlyMany" }
        }
        return spec.accessModes.isEmpty || spec.accessModes.contains { $0 == "ReadWriteMany" || $0 == "ReadOnlyMany" }
    }
}
