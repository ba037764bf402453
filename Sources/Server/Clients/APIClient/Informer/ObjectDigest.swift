import Kubernetes
public import Wire

/// The few fields of an object that a reader of very many objects needs. An informer computes it once for each version
/// of an object, so that reading it decodes nothing.
public protocol ObjectDigest: Sendable {
    /// - Parameter stored: The same object as bytes, from which rarely used fields can be read.
    init(_ object: Message, _ stored: StoredObject)

    /// Replaces values that another digest has too by those of the other, so that they are in memory only once.
    mutating func share(with other: Self)
}

extension ObjectDigest {
    public mutating func share(with other: Self) {}
}

/// The digests of one type, by slot.
protocol DigestColumn: Sendable {
    mutating func set(_ slot: Int32, _ object: Message, _ stored: StoredObject)
    mutating func remove(_ slot: Int32)
}

struct Digests<Digest: ObjectDigest>: DigestColumn {
    private var values: [Digest?] = []
    /// The slot of the newest object of some owners, by the hash of their uid. Objects of one owner are often alike.
    /// The slot may be another object's by now, which only shares less.
    private var newest: [Int: Int32] = [:]
    private static var ownersMax: Int { 1024 }

    mutating func set(_ slot: Int32, _ object: Message, _ stored: StoredObject) {
        while values.count <= slot { values.append(nil) }
        var digest = Digest(object, stored.packed)
        if let before = values[Int(slot)] {
            digest.share(with: before)
        } else {
            let owner = object.objectMeta.ownerReferences.first?.uid.hashValue ?? 0
            if let sibling = newest[owner].flatMap({ self[$0] }) { digest.share(with: sibling) }
            if newest.count >= Self.ownersMax { newest = [:] }
            newest[owner] = slot
        }
        values[Int(slot)] = digest
    }

    mutating func remove(_ slot: Int32) { values[Int(slot)] = nil }

    subscript(slot: Int32) -> Digest? { values[Int(slot)] }
}
