import StoreCore
import Wire

/// The keys of objects in the store: /registry/<cluster>/<group>/<resource>/[<namespace>/]<name>.
///
/// The core group, which has no name, is `core` in keys.
package struct KeyLayout: Sendable {
    /// The prefix of all keys of the cluster, with a trailing slash.
    let prefix: [UInt8]

    package init(cluster: String) { prefix = Array("/registry/\(cluster)/".utf8) }

    /// Returns the key that a transaction writes to allocate `name` to an object. It contains no object.
    func claim(of name: String) -> [UInt8] {
        Array("/claims".utf8) + prefix.dropFirst("/registry".utf8.count) + Array(name.utf8)
    }

    /// The range of all objects of the cluster.
    var all: KeyRange { .prefix(prefix) }

    package func key(_ type: MessageType, _ resource: Resource, namespace: String?, name: String) -> [UInt8] {
        var key = collection(type, resource, namespace: namespace)
        key.append(contentsOf: name.utf8)
        return key
    }

    /// Returns the key prefix of a collection; for all namespaces if `namespace` is nil.
    func collection(_ type: MessageType, _ resource: Resource, namespace: String?) -> [UInt8] {
        var key: [UInt8] = []
        // Enough for a name too, in most cases.
        key.reserveCapacity(160)
        key += prefix
        key.append(contentsOf: (type.group.isEmpty ? "core" : type.group).utf8)
        key.append(UInt8(ascii: "/"))
        key.append(contentsOf: resource.name.utf8)
        key.append(UInt8(ascii: "/"))
        if let namespace {
            key.append(contentsOf: namespace.utf8)
            key.append(UInt8(ascii: "/"))
        }
        return key
    }

    /// Returns the part of a key that identifies the collection: `core/pods`. Nil if it is not an object's key.
    func collectionName(of key: [UInt8]) -> [UInt8]? {
        var slashes = 0
        for index in key.indices.dropFirst(prefix.count) where key[index] == UInt8(ascii: "/") {
            slashes += 1
            if slashes == 2 { return Array(key[prefix.count..<index]) }
        }
        return nil
    }
}

extension RawSpan {
    /// Returns where the next segment of a key begins; the key's end if there is none.
    func offset(afterSlashFrom start: Int) -> Int {
        for offset in min(start, byteCount)..<byteCount {
            if unsafe unsafeLoad(fromByteOffset: offset, as: UInt8.self) == UInt8(ascii: "/") { return offset + 1 }
        }
        return byteCount
    }
}
