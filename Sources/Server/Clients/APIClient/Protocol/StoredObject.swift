public import APIErrors
public import Kubernetes
public import Wire

/// The store revision of an object or a list. All changes are ordered by it.
public struct ResourceVersion: Hashable, Comparable, Sendable {
    public let revision: UInt64

    public init(_ revision: UInt64) { self.revision = revision }

    /// Parses `metadata.resourceVersion`. Nil if it is not a number.
    public init?(_ text: String) {
        guard let revision = UInt64(text) else { return nil }
        self.revision = revision
    }

    public var text: String { String(revision) }

    public static func < (a: Self, b: Self) -> Bool { a.revision < b.revision }
}

/// An object in a list or a watch: decoded, or as bytes that are decoded on demand.
public struct StoredObject: Sendable {
    public let type: MessageType
    public let resourceVersion: ResourceVersion
    private let content: Content

    private enum Content: Sendable {
        case tree(Message)
        /// Without a revision.
        case protobuf([UInt8])
        /// The same, and known to be canonical.
        case canonical([UInt8])
        /// Both forms, for objects that are read often and whose trees take much memory: those of custom kinds.
        case decoded(Message, protobuf: [UInt8])
    }

    private init(_ type: MessageType, _ content: Content, at resourceVersion: ResourceVersion) {
        (self.type, self.content, self.resourceVersion) = (type, content, resourceVersion)
    }

    /// An object whose `metadata.resourceVersion` is set in the tree.
    public init(_ tree: Message) {
        type = tree.type
        resourceVersion = ResourceVersion(tree.objectMeta.resourceVersion) ?? ResourceVersion(0)
        content = .tree(tree)
    }

    /// An object in its storage format: protobuf bytes without an envelope. The bytes need not contain the revision.
    ///
    /// - Parameter isCanonical: Whether the server in this process has found the bytes canonical. They are then
    ///   neither checked nor decoded.
    public init(_ type: MessageType, protobuf: [UInt8], at resourceVersion: ResourceVersion, isCanonical: Bool = false)
    {
        self.type = type
        self.resourceVersion = resourceVersion
        content = isCanonical ? .canonical(protobuf) : .protobuf(protobuf)
    }

    /// Returns the decoded object, with `metadata.resourceVersion`.
    ///
    /// - Throws: An ``APIError`` with code 0 if the server sent an invalid object.
    /// - Complexity: Copies the object on each call if it is stored as bytes.
    public func tree() throws(APIError) -> Message {
        switch content {
        case .tree(let tree), .decoded(let tree, _): return tree
        case .canonical(let bytes): return Message(canonical: bytes, as: type, resourceVersion: revision)
        case .protobuf(let bytes):
            do throws(ProtobufError) {
                return try ObjectCodec.storedObject(bytes, as: type, resourceVersion: revision)
            } catch {
                throw APIError.noResponse("bytes that are no \(type.kind): \(error)")
            }
        }
    }

    private var revision: Int64 { Int64(clamping: resourceVersion.revision) }

    /// Returns the decoded object without the fields of type `omitted`, which are not decoded.
    ///
    /// - Throws: As ``tree()``.
    public func tree(omitting omitted: MessageType) throws(APIError) -> Message {
        if case .tree(let tree) = content, !tree.isEncoded { return tree }
        do throws(ProtobufError) {
            var tree = try ObjectCodec.message(protobuf, as: type, omitting: omitted)
            tree.objectMeta.resourceVersion = resourceVersion.text
            return tree
        } catch {
            throw APIError.noResponse("bytes that are no \(type.kind): \(error)")
        }
    }

    private static let managedFields = MetaV1.ManagedFieldsEntry.messageType

    /// Returns only the metadata, with `resourceVersion`. If the object is stored as bytes, the rest is not decoded, and
    /// `managedFields` is empty.
    ///
    /// - Throws: An ``APIError`` with code 0 if the server sent an invalid object.
    public func metadata() throws(APIError) -> MetaV1.ObjectMeta {
        switch content {
        case .tree(let tree), .decoded(let tree, _): return tree.objectMeta
        case .canonical: return try metadataTree().objectMeta
        case .protobuf(let bytes):
            do throws(ProtobufError) {
                let tree = try ObjectCodec.message(
                    Array(bytes.firstField(1)), as: MetaV1.ObjectMeta.messageType, omitting: Self.managedFields)
                var metadata = MetaV1.ObjectMeta(unchecked: tree)
                metadata.resourceVersion = resourceVersion.text
                return metadata
            } catch {
                throw APIError.noResponse("bytes that are no \(type.kind): \(error)")
            }
        }
    }

    /// The object in its storage format. The bytes need not contain the revision.
    public var protobuf: [UInt8] {
        switch content {
        case .protobuf(let bytes), .canonical(let bytes), .decoded(_, let bytes): bytes
        case .tree(let tree): ObjectCodec.bytes(tree)
        }
    }

    /// The same object in the form that needs the least memory.
    public var packed: StoredObject {
        switch content {
        case .protobuf, .canonical: self
        case .tree(let tree) where tree.isEncoded: self
        case .tree(let tree): StoredObject(type, protobuf: Self.bytes(of: tree), at: resourceVersion)
        case .decoded(_, let bytes): StoredObject(type, protobuf: bytes, at: resourceVersion)
        }
    }

    private static func bytes(of tree: Message) -> [UInt8] {
        var tree = tree
        tree.objectMeta.resourceVersion = ""
        return ObjectCodec.bytes(tree)
    }
}

// MARK: In an informer

extension StoredObject {
    /// The object as a cache keeps it. It has no managed fields: no reader of an informer needs them, and an update
    /// without them keeps the stored ones.
    ///
    /// - Returns: Also the size of its bytes if it has both forms; 0 if its tree is encoded, which needs no other.
    func decoded() throws(APIError) -> (object: StoredObject, tree: Message, byteCount: Int) {
        let bytes: [UInt8]
        switch content {
        case .canonical(let all):
            let tree = Message(canonical: all, as: type, resourceVersion: revision, .withoutManagedFields)
            return (StoredObject(type, .tree(tree), at: resourceVersion), tree, 0)
        case .tree(var tree):
            tree.managedFields = nil
            bytes = ObjectCodec.bytes(tree)
            return (StoredObject(type, .decoded(tree, protobuf: bytes), at: resourceVersion), tree, bytes.count)
        case .decoded(let tree, let known): return (self, tree, known.count)
        case .protobuf(let all):
            do throws(ProtobufError) { bytes = try ObjectCodec.withoutManagedFields(all) } catch {
                throw APIError.noResponse("bytes that are no \(type.kind): \(error)")
            }
        }
        let tree = try StoredObject(type, protobuf: bytes, at: resourceVersion).tree()
        if tree.isEncoded { return (StoredObject(type, .tree(tree), at: resourceVersion), tree, 0) }
        return (StoredObject(type, .decoded(tree, protobuf: bytes), at: resourceVersion), tree, bytes.count)
    }

    /// An object that has only the metadata of this one, without managed fields.
    ///
    /// - Throws: As ``tree()``.
    public func metadataTree() throws(APIError) -> Message {
        if case .canonical(let bytes) = content {
            return Message(canonical: bytes, as: type, resourceVersion: revision, .metadata)
        }
        var tree = Message(type)
        tree.objectMeta = try metadata()
        return tree
    }
}

extension [UInt8] {
    /// The content of a message's first field if it has this number (less than 16) and a length; otherwise empty.
    fileprivate func firstField(_ number: UInt8) -> ArraySlice<UInt8> {
        guard first == number << 3 | 2 else { return [] }
        var length = 0
        for (index, byte) in dropFirst().prefix(5).enumerated() {
            length |= Int(byte & 0x7f) << (7 * index)
            if byte < 0x80 { return dropFirst(index + 2).prefix(length) }
        }
        return []
    }
}

/// The response to a list request.
public struct ObjectList: Sendable {
    public var items: [StoredObject]
    /// The revision of the list. A watch from this revision misses no change.
    public var resourceVersion: ResourceVersion
    /// Token for the next page; nil on the last.
    public var continuation: String?
    /// Number of items after this page, if the server counted them.
    public var remainingItemCount: Int?

    public init(
        items: [StoredObject], resourceVersion: ResourceVersion, continuation: String? = nil,
        remainingItemCount: Int? = nil
    ) {
        self.items = items
        self.resourceVersion = resourceVersion
        self.continuation = continuation
        self.remainingItemCount = remainingItemCount
    }
}
