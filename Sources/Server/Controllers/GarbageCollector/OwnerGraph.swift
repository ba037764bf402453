import APIClient
import Caching
import Kubernetes
import Wire

/// The ownership graph of the cluster: every object that can be listed, by uid. Does not use a client.
///
/// Uses about 400 bytes of memory for each object in the cluster. Objects with the same owners share them.
struct OwnerGraph: Sendable {
    /// The fields of an object that garbage collection needs.
    struct Node: Sendable {
        let type: MessageType
        let key: ObjectKey
        var resourceVersion: ResourceVersion
        var owners: [MetaV1.OwnerReference]
        var isBeingDeleted: Bool
        /// Whether the object waits until its dependents are deleted.
        var isDeletedInForeground: Bool
        /// Whether the object waits until its dependents have lost their references to it.
        var isLeavingOrphans: Bool
        /// The deletion policy for its dependents, according to its finalizers.
        var propagation: DeleteOptions.Propagation
        /// ``MetadataMark/fingerprint`` of the version that was read; nil if it is not known.
        var fingerprint: UInt64?
        /// The graph's ``OwnerGraph/clock`` when this version was recorded.
        var recordedAt: Int = 0
    }

    /// Work for the garbage collector.
    enum Task: Hashable, Sendable {
        /// Check whether the object with this uid should be deleted.
        case examine(String)
        /// Orphan the dependents of the object with this uid.
        case orphan(String)
    }

    /// Kinds that are not built in. Owners may be of these kinds.
    private(set) var customTypes = CustomTypes()
    private(set) var deleted = DeletedOwners()
    /// The objects that a ``Cascade`` removes. They need no other work.
    var claimed: Set<String> = []
    private var nodes: [String: Node] = [:]
    private var dependents: [String: Set<String>] = [:]
    /// The objects with owners of a kind that is not built in.
    private var dependentsByKind: [OwnerKind: Set<String>] = [:]
    /// The owners of the object that was recorded last, by the uid of the first owner.
    private var recentOwners: BoundedCache<String, [MetaV1.OwnerReference]> = BoundedCache(bytesMax: 4 << 20)
    private var uidsByType: [MessageType: [ObjectKey: String]] = [:]
    /// Known objects that the current list of their type has not returned yet.
    private var unlisted: [MessageType: Set<String>] = [:]
    /// Counts the recorded versions.
    private(set) var clock: Int = 0
    /// Owners that the server did not find, with the ``clock`` from before the request.
    private var absent: BoundedCache<OwnerAddress, Int> = BoundedCache(bytesMax: 2 << 20)
    /// References to owners in other namespaces that have been reported.
    private var reported: BoundedCache<Reference, Void> = BoundedCache(bytesMax: 1 << 20)

    private struct Reference: Hashable {
        let dependent: String
        /// Of the owner's UID, which can be long.
        let ownerHash: Int
    }

    private struct OwnerKind: Hashable {
        let group: String
        let kind: String

        init(_ type: MessageType) { (group, kind) = (type.group, type.kind) }

        /// Nil for a built-in kind.
        init?(_ owner: MetaV1.OwnerReference) {
            guard let slash = owner.apiVersion.firstIndex(of: "/"), Schema.kind(owner.apiVersion, owner.kind) == nil
            else { return nil }
            (group, kind) = (String(owner.apiVersion[..<slash]), owner.kind)
        }
    }

    var count: Int { nodes.count }

    /// Whether nothing is left of the objects that were added.
    var isEmpty: Bool {
        nodes.isEmpty && dependents.isEmpty && dependentsByKind.isEmpty && recentOwners.count == 0 && uidsByType.isEmpty
            && claimed.isEmpty
    }

    func node(_ uid: String) -> Node? { nodes[uid] }
    func dependents(of uid: String) -> Set<String> { dependents[uid] ?? [] }

    /// An undelete reuses UIDs, so an owner's absence says nothing about dependents that have appeared since.
    func isAbsent(_ owner: OwnerAddress, for dependent: Node) -> Bool {
        absent.peek(owner).map { dependent.recordedAt <= $0 } ?? false
    }

    /// Records that the server had no such owner.
    ///
    /// - Parameter asked: The ``clock`` from before the request.
    mutating func markAbsent(_ owner: OwnerAddress, asked: Int) {
        absent.insert(asked, for: owner, bytes: owner.key.name.utf8.count + owner.uid.utf8.count + 128)
    }

    /// The owners of an object that are in namespaces which it cannot refer to. Each is returned once.
    mutating func misplacedOwners(of uid: String) -> [MetaV1.OwnerReference] {
        guard let node = node(uid) else { return [] }
        return node.owners.filter { owner in
            guard isMisplaced(owner, of: node) else { return false }
            let reference = Reference(dependent: uid, ownerHash: owner.uid.hashValue)
            guard reported.value(for: reference) == nil else { return false }
            reported.insert((), for: reference, bytes: uid.utf8.count + 32)
            return true
        }
    }

    /// Returns false for a task that would find nothing to do in the present graph.
    func mayNeedWork(_ task: Task) -> Bool {
        guard case .examine(let uid) = task, let node = node(uid) else { return true }
        if claimed.contains(uid) { return false }
        return node.isDeletedInForeground || node.owners.contains { isMisplaced($0, of: node) }
            || evaluate(uid) != .leave
    }

    private func isMisplaced(_ owner: MetaV1.OwnerReference, of node: Node) -> Bool {
        if let owner = self.node(owner.uid), !owner.key.namespace.isEmpty {
            return owner.key.namespace != node.key.namespace
        }
        let type =
            Schema.kind(owner.apiVersion, owner.kind)
            ?? customTypes.type(owner.apiVersion, owner.kind)
        let resource = type?.resource
        return node.key.namespace.isEmpty && resource?.isNamespaced == true
    }

    /// Updates a kind that is not built in, as ``CustomTypes/set(_:_:)`` does.
    ///
    /// - Returns: The objects to check again because their owners can be looked up now.
    mutating func setKind(_ types: [MessageType], _ name: String) -> [Task] {
        let before = customTypes.followed(name)
        guard let type = customTypes.set(types, name).first, type !== before else { return [] }
        return dependentsByKind[OwnerKind(type), default: []].map(Task.examine)
    }

    /// Records a write that has not changed the metadata of an object.
    ///
    /// - Returns: false if the metadata must be read, since they are not known, or the object may have to be deleted.
    mutating func touch(_ type: MessageType, _ mark: MetadataMark, at revision: ResourceVersion) -> Bool {
        guard let node = nodes[mark.uid], node.fingerprint == mark.fingerprint, node.type === type,
            !node.isBeingDeleted, node.owners.allSatisfy({ nodes[$0.uid] != nil })
        else { return false }
        nodes[mark.uid]?.resourceVersion = max(node.resourceVersion, revision)
        return true
    }

    /// Adds or updates an object.
    mutating func put(_ type: MessageType, _ metadata: MetaV1.ObjectMeta, _ mark: MetadataMark? = nil) -> [Task] {
        let uid = metadata.uid
        var node = Node(type, metadata)
        node.fingerprint = mark?.fingerprint
        node.owners = shared(node.owners, of: metadata)
        unlisted[type]?.remove(uid)
        let before = nodes[uid]
        if let before, before.type === node.type, before.resourceVersion >= node.resourceVersion {
            return []
        }
        if let before, before.type !== node.type || before.key != node.key {
            // A custom kind that is now watched in another version, or a copy with the same UID.
            unindex(uid, before)
            unlisted[before.type]?.remove(uid)
        }
        if before == nil { deleted.remove(uid) }
        clock += 1
        node.recordedAt = clock
        nodes[uid] = node
        let namesake: String? = uidsByType[node.type, default: [:]].updateValue(uid, forKey: node.key)
        if before?.owners ?? [] != node.owners {
            for owner in before?.owners ?? [] { unlink(uid, from: owner) }
            for owner in node.owners { link(uid, to: owner) }
        }
        guard let namesake, namesake != uid else { return tasks(uid, before, node) }
        // One transaction of etcd has deleted an object and created another one with its name.
        return remove(namesake) + tasks(uid, before, node)
    }

    /// Returns equal references that another object has, if it was recorded recently.
    private mutating func shared(_ owners: [MetaV1.OwnerReference], of metadata: MetaV1.ObjectMeta) -> [MetaV1
        .OwnerReference]
    {
        guard let first = owners.first?.uid else { return owners }
        if let known = recentOwners.value(for: first), known == owners { return known }
        // The references are slices of the metadata's bytes.
        recentOwners.insert(owners, for: first, bytes: ObjectCodec.bytes(metadata.tree).count + 64 * owners.count)
        return owners
    }

    private func tasks(_ uid: String, _ before: Node?, _ node: Node) -> [Task] {
        var tasks: [Task] = []
        if node.isLeavingOrphans { tasks.append(.orphan(uid)) }
        if node.isDeletedInForeground {
            if before?.isDeletedInForeground != true { tasks += dependents(of: uid).map(Task.examine) }
            tasks.append(.examine(uid))
        } else if !node.owners.isEmpty, !node.isBeingDeleted {
            tasks.append(.examine(uid))
        }
        // Owners that wait for this object may no longer have to.
        for owner in before?.owners ?? [] where isAwaited(by: owner) { tasks.append(.examine(owner.uid)) }
        return tasks
    }

    /// Whether the deletion of an owner waits for the object with this reference.
    private func isAwaited(by owner: MetaV1.OwnerReference) -> Bool {
        owner.blockOwnerDeletion == true && nodes[owner.uid]?.isDeletedInForeground == true
    }

    /// Removes a deleted object.
    mutating func remove(_ uid: String) -> [Task] {
        if let type = nodes[uid]?.type, type.isCustom {
            deleted.insert(uid, type) { [dependents] in dependents[$0] != nil }
        }
        return forget(uid)
    }

    /// Removes the objects of a type that is no longer served. They may still exist.
    mutating func forget(_ type: MessageType) -> [Task] {
        unlisted[type] = nil
        return (uidsByType[type] ?? [:]).values.flatMap { forget($0) }
    }

    private mutating func forget(_ uid: String) -> [Task] {
        guard let node = nodes.removeValue(forKey: uid) else { return [] }
        unindex(uid, node)
        claimed.remove(uid)
        var tasks = dependents(of: uid).map(Task.examine)
        for owner in node.owners {
            unlink(uid, from: owner)
            if isAwaited(by: owner) { tasks.append(.examine(owner.uid)) }
        }
        return tasks
    }

    private mutating func unindex(_ uid: String, _ node: Node) {
        let type: MessageType = node.type
        if uidsByType[type]?[node.key] == uid { uidsByType[type]?[node.key] = nil }
        // The key would keep the type of a deleted CustomResourceDefinition.
        if uidsByType[type]?.isEmpty == true { uidsByType[type] = nil }
    }

    /// Starts a list of a type. Its objects are added with `put`.
    mutating func beginList(of type: MessageType) {
        unlisted[type] = Set((uidsByType[type] ?? [:]).values)
        // The list may have an object that was removed and undeleted meanwhile.
        claimed = claimed.filter { nodes[$0]?.type !== type }
    }

    func isListing(_ type: MessageType) -> Bool { unlisted[type] != nil }

    /// Ends a list of a type. Objects that it did not return are removed.
    mutating func endList(of type: MessageType) -> [Task] {
        (unlisted.removeValue(forKey: type) ?? []).flatMap { remove($0) }
    }

    private mutating func link(_ uid: String, to owner: MetaV1.OwnerReference) {
        dependents[owner.uid, default: []].insert(uid)
        if let kind = OwnerKind(owner) { dependentsByKind[kind, default: []].insert(uid) }
    }

    private mutating func unlink(_ uid: String, from owner: MetaV1.OwnerReference) {
        dependents[owner.uid]?.remove(uid)
        if dependents[owner.uid]?.isEmpty == true {
            dependents[owner.uid] = nil
            recentOwners.remove(owner.uid)
        }
        guard let kind = OwnerKind(owner) else { return }
        dependentsByKind[kind]?.remove(uid)
        if dependentsByKind[kind]?.isEmpty == true { dependentsByKind[kind] = nil }
    }
}

extension OwnerGraph.Node {
    static let foreground = "foregroundDeletion"
    static let orphan = "orphan"

    /// Whether the deletion of an owner in the foreground waits for this object.
    func blocks(_ uid: String) -> Bool { owners.contains { $0.uid == uid && $0.blockOwnerDeletion == true } }

    init(_ type: MessageType, _ metadata: MetaV1.ObjectMeta) {
        self.type = type
        key = ObjectKey(metadata)
        resourceVersion = ResourceVersion(metadata.resourceVersion) ?? ResourceVersion(0)
        owners = metadata.ownerReferences
        isBeingDeleted = metadata.isBeingDeleted
        isDeletedInForeground = isBeingDeleted && metadata.finalizers.contains(Self.foreground)
        isLeavingOrphans = isBeingDeleted && metadata.finalizers.contains(Self.orphan)
        propagation =
            if metadata.finalizers.contains(Self.orphan) {
                .orphan
            } else if metadata.finalizers.contains(Self.foreground) {
                .foreground
            } else {
                .background
            }
    }
}
