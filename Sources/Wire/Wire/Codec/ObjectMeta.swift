/// Numbers of fields that every object has; those of meta.v1.ObjectMeta never change.
enum ObjectMetaNumbers {
    /// Of the metadata in its object.
    static let metadata = 1
    static let name = 1
    static let namespace = 3
    static let uid = 5
    static let resourceVersion = 6
    static let generation = 7
    static let deletionTimestamp = 9
    static let labels = 11
    static let ownerReferences = 13
    static let managedFields = 17
}

extension MessageType {
    private static let objectMeta = Schema.messageType("kubernetes.meta.v1.ObjectMeta")

    /// Whether its field 1 is the metadata of an object.
    public var hasObjectMeta: Bool {
        field(ObjectMetaNumbers.metadata)?.type === MessageType.objectMeta
    }
}

extension Message {
    /// `metadata.resourceVersion`, or an empty text.
    var resourceVersion: String {
        guard case .message(let metadata)? = self[ObjectMetaNumbers.metadata] else { return "" }
        return metadata.get(ObjectMetaNumbers.resourceVersion)
    }

    /// Sets metadata.resourceVersion. Does nothing if the message has no such metadata.
    public mutating func setResourceVersion(_ version: Int64) {
        modifyObjectMeta { $0[ObjectMetaNumbers.resourceVersion] = .string("\(version)") }
    }

    /// Removes metadata.resourceVersion, and decodes no other field of the metadata.
    public mutating func removeResourceVersion() {
        modifyObjectMeta { $0.splice(ObjectMetaNumbers.resourceVersion, []) }
    }

    /// Changes the metadata in place. Does nothing if the message has no such metadata.
    mutating func modifyObjectMeta(_ body: (inout Message) -> Void) {
        guard type.hasObjectMeta, let meta = type.field(ObjectMetaNumbers.metadata)?.type else { return }
        modify(ObjectMetaNumbers.metadata) { value in
            var metadata = value?.asMessage ?? Message(meta)
            value = nil
            body(&metadata)
            value = .message(metadata)
        }
    }
}
