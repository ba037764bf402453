import Etcd
import Kubernetes
import Store
import StoreCore
import Wire

/// A transaction of the registry as one of etcd.
///
/// Puts and deletes of objects go over as they are. Two things stand differently in a cluster that kube-apiservers use
/// too, and are compared and written with the object:
///
/// - What services claim. An address has an IPAddress, which must not be there; a node port has a bit in ``NodePorts``.
/// - Merges, which are made from the newest value here.
struct EtcdWrite {
    private(set) var transaction = EtcdTransaction()
    /// Events end with a lease.
    private(set) var hasEvent = false
    /// Whether a test, a claim or a merge is refused, as this store knows.
    private(set) var isRefused = false

    /// The last change of each key, in the order of the first one: etcd has one revision for all.
    private var changes: [(key: [UInt8], value: [UInt8]?)] = []
    private var places: [[UInt8]: Int] = [:]

    private let copy: Store
    private let objects: EtcdObjects
    private let layout: Layout
    private let makeObject: (_ name: String) -> MetaV1.ObjectMeta

    /// The keys of the store that have another form in etcd.
    struct Layout {
        let claims: [UInt8]
        let events: [UInt8]
        let services: [UInt8]
        let addresses: [UInt8]
        let ports: [UInt8]
        /// The ports that this server gives to services.
        let nodePorts: ClosedRange<Int>

        init(cluster: String, nodePorts: ClosedRange<Int>) {
            self.nodePorts = nodePorts
            claims = Array("/claims/\(cluster)/".utf8)
            events = Array("/registry/\(cluster)/core/events/".utf8)
            services = Array("/registry/\(cluster)/core/services/".utf8)
            addresses = Array("/registry/\(cluster)/networking.k8s.io/ipaddresses/".utf8)
            ports = Array("/etcd/".utf8) + NodePorts.key
        }

        /// Returns the keys that a transaction shares with the writes of other objects.
        func sharedKeys(of write: Transaction) -> Set<[UInt8]> {
            let portClaims: [UInt8] = claims + Array("port-".utf8)
            let changesPorts: Bool = write.success.contains { operation in
                switch operation {
                case .put(let key, _, _): key.starts(with: portClaims)
                case .delete(let range, _): range.start.starts(with: portClaims)
                case .range: false
                }
            }
            return Set(write.merges.map(\.key) + (changesPorts ? [ports] : []))
        }
    }

    /// - Parameters:
    ///   - merge: As in `StoreOptions`.
    ///   - passes: As in `StoreOptions`.
    ///   - makeObject: Returns the metadata of a new object.
    /// - Throws: ``StoreError/unsupported`` for an object whose kind Kubernetes does not know.
    init(
        _ write: Transaction, _ copy: Store, _ objects: EtcdObjects, _ layout: Layout,
        merge: ([UInt8], [[UInt8]]) -> Merge.Result, passes: ([UInt8], [UInt8]) -> Bool,
        makeObject: @escaping (_ name: String) -> MetaV1.ObjectMeta
    ) throws(StoreError) {
        (self.copy, self.objects, self.layout, self.makeObject) = (copy, objects, layout, makeObject)
        for compare in write.compares {
            guard let key = compare.range.onlyKey, !key.starts(with: layout.claims) else { continue }
            guard compare.relation == .equal, case .modRevision(let revision) = compare.subject else {
                throw .unsupported
            }
            guard let test = compare.test, try copy.uncheckedHead(of: key)?.revision != revision else {
                try expect(key, at: revision)
                continue
            }
            // etcd has no tests, so it compares the newest version that has passed here.
            guard let found = try copy.get(key), passes(found.value, test) else {
                isRefused = true
                return
            }
            try expect(key, at: found.modRevision)
        }
        var claimed: [String] = []
        var released: [String] = []
        for operation in write.success {
            switch operation {
            case .put(let key, _, _) where key.starts(with: layout.claims): claimed.append(name(ofClaim: key))
            case .put(let key, let value, _): change(key, to: value)
            case .delete(let range, _):
                guard let key = range.onlyKey else { throw .unsupported }
                if !key.starts(with: layout.claims) {
                    change(key, to: nil)
                } else if let own = claimed.firstIndex(of: name(ofClaim: key)) {
                    claimed.remove(at: own)
                } else {
                    released.append(name(ofClaim: key))
                }
            case .range: throw .unsupported
            }
        }
        try execute(write.merges, merge)
        try claim(claimed, releasing: released)
        for change in changes { try add(change.key, change.value) }
    }

    private func name(ofClaim key: [UInt8]) -> String {
        String(decoding: key.dropFirst(layout.claims.count), as: UTF8.self)
    }

    private mutating func expect(_ key: [UInt8], at revision: Revision) throws(StoreError) {
        guard let key = objects.key(key) else { throw .unsupported }
        transaction.revisions.append((key, revision.number))
    }

    private mutating func change(_ key: [UInt8], to value: [UInt8]?) {
        if let place = places[key] { return changes[place].value = value }
        places[key] = changes.count
        changes.append((key, value))
    }

    private mutating func add(_ key: [UInt8], _ value: [UInt8]?) throws(StoreError) {
        guard let value else {
            guard let key = objects.key(key) else { throw .unsupported }
            return transaction.operations.append(.delete(key))
        }
        let entry: EtcdObjects.Entry?
        do throws(EtcdObjects.Failure) { entry = try objects.entry(.init(key: key, value: value)) } catch {
            guard case .notEncrypted(let failure) = error else {
                preconditionFailure("what the registry writes can be read: \(error)")
            }
            throw .notEncrypted(reason: "\(failure)")
        }
        guard let entry else { throw .unsupported }
        if key.starts(with: layout.events) { hasEvent = true }
        transaction.operations.append(.put(key: entry.key, value: entry.value))
    }

    /// Lets events end with a lease.
    mutating func use(lease: Int64) {
        transaction.operations = transaction.operations.map { operation in
            guard case .put(let key, let value, _) = operation,
                objects.storedKey(key)?.starts(with: layout.events) == true
            else { return operation }
            return .put(key: key, value: value, lease: lease)
        }
    }

    // MARK: Quotas

    private mutating func execute(
        _ merges: [Merge], _ merge: ([UInt8], [[UInt8]]) -> Merge.Result
    ) throws(StoreError) {
        for change in merges {
            let known = places[change.key]
            let found = try copy.get(change.key)
            guard let value = if let known { changes[known].value } else { found?.value } else { continue }
            switch merge(value, [change.change]) {
            case .unchanged: continue
            case .refused: isRefused = true
            case .put(let value):
                if known == nil, let found { try expect(change.key, at: found.modRevision) }
                self.change(change.key, to: value)
            }
        }
    }

    // MARK: Addresses and ports

    private mutating func claim(_ claimed: [String], releasing released: [String]) throws(StoreError) {
        guard !claimed.isEmpty || !released.isEmpty else { return }
        func ports(_ names: [String]) -> [Int] {
            names.compactMap { $0.hasPrefix("port-") ? Int($0.dropFirst(5)) : nil }
        }
        let (new, old) = (ports(claimed), ports(released))
        if !new.isEmpty || !old.isEmpty {
            let found = try copy.get(layout.ports)
            // kube-apiserver makes a new one, too, if it cannot be read.
            var taken = found.flatMap { NodePorts(stored: $0.value) } ?? NodePorts(layout.nodePorts)
            // Only if it must be, as a kube-apiserver with the old range allocates nothing until it has changed it back.
            if !new.allSatisfy(taken.range.contains) { taken = taken.moved(to: layout.nodePorts) }
            isRefused = isRefused || new.contains { taken.contains($0) && !old.contains($0) }
            for port in old { taken.set(port, isTaken: false) }
            for port in new { taken.set(port, isTaken: true) }
            try expect(layout.ports, at: found?.modRevision ?? .none)
            change(layout.ports, to: taken.value)
        }
        for address in released where !address.hasPrefix("port-") {
            change(layout.addresses + Array(address.utf8), to: nil)
        }
        let services = services
        for address in claimed where !address.hasPrefix("port-") {
            let key = layout.addresses + Array(address.utf8)
            guard let service = services.first(where: { $0.spec.clusterIPs.contains(address) }) else { continue }
            let object = NetworkingV1.IPAddress(address, of: service, makeObject(address))
            if let found = try copy.get(key) {
                // One that a crash has left is this service's already.
                guard try found.view(NetworkingV1.IPAddress.self)?.spec.parentRef == object.spec.parentRef else {
                    isRefused = true
                    continue
                }
                try expect(key, at: found.modRevision)
                continue
            }
            try expect(key, at: .none)
            change(key, to: ObjectCodec.bytes(object.tree))
        }
    }

    /// The services that the transaction writes.
    private var services: [CoreV1.Service] {
        changes.compactMap { change in
            guard change.key.starts(with: layout.services), let value = change.value else { return nil }
            return (try? ObjectCodec.message(value, as: CoreV1.Service.messageType)).flatMap { CoreV1.Service($0) }
        }
    }
}

extension StoredEntry {
    /// Nil for a value that is no object of the kind.
    fileprivate func view<Kind: MessageView>(_ kind: Kind.Type) throws(StoreError) -> Kind? {
        (try? ObjectCodec.message(value, as: Kind.messageType)).flatMap { Kind($0) }
    }
}
