import SchedulerEngine

/// The engine's selector. Wire has another of the same name.
typealias EngineSelector = LabelSelector

/// The limits and attached volumes of nodes, joined from CSINodes, VolumeAttachments and volumes.
struct NodeVolumeTable: Sendable {
    private var limits: [String: [String: Int]] = [:]
    private var attachments: [String: AttachmentDescription] = [:]
    private var attachmentsOfNode: [String: Set<String>] = [:]
    private var attachmentsOfVolume: [String: Set<String>] = [:]

    /// Applies updates. Returns the nodes whose volumes may have changed.
    mutating func apply(_ updates: StorageUpdates) -> Set<String> {
        var nodes: Set<String> = []
        for update in updates.limits {
            limits[update.name] = update.description
            nodes.insert(update.name)
        }
        for update in updates.attachments {
            if let old = attachments[update.name] {
                nodes.insert(old.node)
                Self.remove(update.name, old.node, &attachmentsOfNode)
                Self.remove(update.name, old.volumeName, &attachmentsOfVolume)
            }
            attachments[update.name] = update.description
            guard let new = update.description else { continue }
            nodes.insert(new.node)
            attachmentsOfNode[new.node, default: []].insert(update.name)
            if let volume = new.volumeName { attachmentsOfVolume[volume, default: []].insert(update.name) }
        }
        for update in updates.volumes {
            for name in attachmentsOfVolume[update.name] ?? [] {
                if let node = attachments[name]?.node { nodes.insert(node) }
            }
        }
        return nodes
    }

    private static func remove(_ name: String, _ key: String?, _ index: inout [String: Set<String>]) {
        guard let key else { return }
        index[key]?.remove(name)
        if index[key]?.isEmpty == true { index[key] = nil }
    }

    /// - Returns: nil if nothing is known about the node.
    func volumes(of node: String, _ volumes: [String: VolumeDescription]) -> NodeVolumes? {
        let names = attachmentsOfNode[node] ?? []
        guard limits[node] != nil || !names.isEmpty else { return nil }
        let attached = names.compactMap { name -> AttachedVolume? in
            guard let attachment = attachments[name], let volume = attachment.volumeName.flatMap({ volumes[$0] }),
                let handle = volume.attached?.handle
            else { return nil }
            return AttachedVolume(driver: attachment.attacher, handle: handle)
        }
        return NodeVolumes(limits: limits[node] ?? [:], attached: Set(attached))
    }
}
