import Wire

/// The keys of the same object in etcd, as kube-apiserver names it, and in Martlet's store.
///
///     /registry/services/specs/shop/front        /registry/default/core/services/shop/front
///     /registry/example.com/trees/shop/oak       /registry/default/example.com/trees/shop/oak
///     /registry/masterleases/10.0.0.1            /etcd/masterleases/10.0.0.1
///
/// The last one is no object of Martlet's, which keeps it for the way back.
public struct EtcdKeys: Sendable {
    /// The prefix of all keys in etcd, with a slash at its end.
    public let prefix: [UInt8]
    /// That of objects in the store.
    private let ownPrefix: [UInt8]
    private static let otherPrefix = Array("/etcd/".utf8)

    /// - Parameter prefix: As in `--etcd-prefix`.
    public init(prefix: String = "/registry", cluster: String = "default") {
        let slashless = prefix.split(separator: "/").joined(separator: "/")
        self.prefix = Array((slashless.isEmpty ? "/" : "/\(slashless)/").utf8)
        ownPrefix = Array("/registry/\(cluster)/".utf8)
    }

    /// A key that is no object's. A write to it only raises etcd's revision.
    public var markKey: [UInt8] { prefix + Array("martlet/position".utf8) }

    /// A resource, or what else Kubernetes keeps together, and the rest of the key: `shop/front`.
    struct Parts: Equatable {
        var collection: Collection
        var name: ArraySlice<UInt8>
    }

    /// Objects of one resource.
    struct Collection: Hashable, CustomStringConvertible {
        /// `core` for the group without a name.
        var group: String
        var resource: String

        var description: String { "\(group)/\(resource)" }
    }

    /// Returns the parts of a key in etcd; nil if it is not that of an object.
    func parts(ofEtcdKey key: [UInt8]) -> Parts? {
        guard key.starts(with: prefix) else { return nil }
        let rest = key.dropFirst(prefix.count)
        guard let (first, afterFirst) = rest.split() else { return nil }
        if let collection = StoredKinds.collections[first] { return Parts(collection: collection, name: afterFirst) }
        guard let (second, afterSecond) = afterFirst.split() else { return nil }
        if let collection = StoredKinds.collections["\(first)/\(second)"] {
            return Parts(collection: collection, name: afterSecond)
        }
        // Groups of custom resources have a dot, and Kubernetes' own collections have none.
        guard first.contains(".") else { return nil }
        return Parts(collection: Collection(group: first, resource: second), name: afterSecond)
    }

    /// Returns the parts of a key in the store; nil if it is not that of an object.
    func parts(ofStoreKey key: [UInt8]) -> Parts? {
        guard key.starts(with: ownPrefix), let (group, rest) = key.dropFirst(ownPrefix.count).split(),
            let (resource, name) = rest.split()
        else { return nil }
        return Parts(collection: Collection(group: group, resource: resource), name: name)
    }

    func storeKey(_ parts: Parts) -> [UInt8] {
        ownPrefix + Array("\(parts.collection)/".utf8) + parts.name
    }

    func etcdKey(_ parts: Parts) -> [UInt8] {
        prefix + Array("\(StoredKinds.folders[parts.collection] ?? "\(parts.collection)")/".utf8) + parts.name
    }

    /// Returns the key under which the store keeps what is not an object; nil if it is not below the prefix.
    public func storeKey(ofOther key: [UInt8]) -> [UInt8]? {
        key.starts(with: prefix) ? Self.otherPrefix + key.dropFirst(prefix.count) : nil
    }

    /// The reverse of ``storeKey(ofOther:)``.
    func etcdKey(ofOther key: [UInt8]) -> [UInt8]? {
        key.starts(with: Self.otherPrefix) ? prefix + key.dropFirst(Self.otherPrefix.count) : nil
    }
}

extension ArraySlice<UInt8> {
    /// What is before the first slash, and after it; nil without one.
    fileprivate func split() -> (String, ArraySlice<UInt8>)? {
        guard let slash = firstIndex(of: UInt8(ascii: "/")) else { return nil }
        return (String(decoding: self[..<slash], as: UTF8.self), self[(slash + 1)...])
    }
}
