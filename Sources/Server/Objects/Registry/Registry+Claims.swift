import Kubernetes
import Store
import StoreCore
import Wire

extension Registry {
    /// Returns what is deleted together with an object: its claims, and its share of quotas.
    func companions(ofDeleted old: Message, _ operation: Operation) throws(StoreError) -> ObjectStorage.Companions {
        ObjectStorage.Companions(
            released: released(from: old, to: nil), addresses: try addresses(from: old, to: nil),
            usage: usage(from: old, to: nil, operation))
    }

    /// Returns what is written together with an object: claims for what it was allocated, and its share of quotas.
    ///
    /// - Parameter old: Nil for a new object.
    func companions(
        of new: Message, replacing old: Message?, _ reservation: Reservation?, _ operation: Operation
    ) throws(StoreError) -> ObjectStorage.Companions {
        ObjectStorage.Companions(
            claims: reservation?.claims.map { layout.claim(of: $0) } ?? [], claimsSeen: reservation?.seen ?? .none,
            released: released(from: old, to: new), addresses: try addresses(from: old, to: new),
            usage: usage(from: old, to: new, operation))
    }

    /// Returns the IPAddresses that a Service gets and loses. On etcd, they take the place of its claims.
    private func addresses(from old: Message?, to new: Message?) throws(StoreError) -> [(key: [UInt8], value: [UInt8]?)]
    {
        guard (new ?? old)?.type === CoreV1.Service.messageType, !hub.store.isCopy,
            case let type = NetworkingV1.IPAddress.messageType, let resource = type.resource
        else { return [] }
        let service: CoreV1.Service? = new.flatMap { CoreV1.Service($0) }
        let before: Set<String> = Set(old.flatMap { CoreV1.Service($0) }?.spec.clusterIPs ?? [])
        var changes: [(key: [UInt8], value: [UInt8]?)] = []
        for address in before.symmetricDifference(service?.spec.clusterIPs ?? []).sorted()
        where IPAddress(address) != nil {
            let key: [UInt8] = layout.key(type, resource, namespace: nil, name: address)
            // The objects of other managers stay. An unreadable one is replaced.
            let found: Message? = try storage.get(key).flatMap { try? ObjectCodec.message($0.value, as: type) }
            if let found, !NetworkingV1.IPAddress(unchecked: found).isOfAllocator { continue }
            guard let service, !before.contains(address) else {
                changes.append((key, nil))
                continue
            }
            var object = NetworkingV1.IPAddress(address, of: service)
            object.metadata.uid = environment.makeUID()
            object.metadata.creationTimestamp = environment.now().wholeSeconds
            changes.append((key, ObjectCodec.bytes(object.tree)))
        }
        return changes
    }

    /// Returns the claims of an object that its next state does not need.
    private func released(from old: Message?, to new: Message?) -> [[UInt8]] {
        guard let old, let hooks = old.type.hooks else { return [] }
        let held = hooks.claims(of: old)
        guard !held.isEmpty else { return [] }
        let kept = new.map { Set(hooks.claims(of: $0)) } ?? []
        return held.filter { !kept.contains($0) }.map { layout.claim(of: $0) }
    }
}
