import Kubernetes
public import Wire

/// The few fields of an object that a reader of very many objects needs. An informer computes it at its first read,
/// and then for each version of the object, so that later reads decode nothing.
public protocol ObjectDigest: Sendable {
    /// - Parameter stored: The same object as bytes, from which rarely used fields can be read.
    init(_ object: Message, _ stored: StoredObject)

    /// The fields whose values ``update(_:_:changed:)`` can keep.
    static var keptFields: ObjectFields { get }

    /// Becomes the digest of the object's next version.
    ///
    /// - Parameter changed: Includes the ``keptFields`` that differ in that version.
    mutating func update(_ object: Message, _ stored: StoredObject, changed: ObjectFields)

    /// Replaces values that another digest has too by those of the other, so that they are in memory only once.
    mutating func share(with other: Self)
}

extension ObjectDigest {
    public static var keptFields: ObjectFields { ObjectFields() }

    public mutating func update(_ object: Message, _ stored: StoredObject, changed: ObjectFields) {
        self = Self(object, stored)
    }

    public mutating func share(with other: Self) {}
}

/// The digests of one type, by slot.
protocol DigestColumn: Sendable {
    mutating func insert(_ slot: Int32, _ object: Message, _ stored: StoredObject)
    mutating func update(_ slot: Int32, _ object: Message, _ stored: StoredObject, changed: ObjectFields)
    mutating func remove(_ slot: Int32)
}

struct Digests<Digest: ObjectDigest>: DigestColumn {
    private var values: [Digest?] = []
    /// The slot of the newest object of some owners, by the hash of their uid. Objects of one owner are often alike.
    /// The slot may be another object's by now, which only shares less.
    private var newest: [Int: Int32] = [:]
    private static var ownersMax: Int { 1024 }

    mutating func insert(_ slot: Int32, _ object: Message, _ stored: StoredObject) {
        while values.count <= slot { values.append(nil) }
        var digest = Digest(object, stored.packed)
        let owner = object.objectMeta.ownerReferences.first?.uid.hashValue ?? 0
        if let sibling = newest[owner].flatMap({ self[$0] }) { digest.share(with: sibling) }
        if newest.count >= Self.ownersMax { newest = [:] }
        newest[owner] = slot
        values[Int(slot)] = digest
    }

    mutating func update(_ slot: Int32, _ object: Message, _ stored: StoredObject, changed: ObjectFields) {
        guard slot < values.count else { return }
        values[Int(slot)]?.update(object, stored.packed, changed: changed)
    }

    mutating func remove(_ slot: Int32) { if slot < values.count { values[Int(slot)] = nil } }

    subscript(slot: Int32) -> Digest? { slot < values.count ? values[Int(slot)] : nil }

    /// Copies each digest once, which `compactMap` does not for a type that it does not know.
    func all(in slots: Set<Int32>, absent: inout [Int32]) -> [Digest] {
        var found: [Digest] = []
        found.reserveCapacity(slots.count)
        for slot in slots {
            if slot < values.count, let digest = values[Int(slot)] { found.append(digest) } else { absent.append(slot) }
        }
        return found
    }
}
