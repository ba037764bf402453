import Wire

/// An object as stored, and decoded in the version of the request.
struct CurrentObject: Sendable {
    let stored: EncodedObject
    let tree: Message
}

/// The kind of request that a write or a deletion comes from.
enum WriteOrigin: Sendable {
    /// A create, an update, a patch or a deletion of the object itself, or of a part of it.
    case direct
    /// - Parameter mayHaveNulls: Whether a custom object may have nulls, which are removed only after validation.
    case apply(mayHaveNulls: Bool)
    /// A write of the replicas. Webhooks receive a Scale.
    case scale
    /// The Binding has been admitted and validated in place of the pod.
    case binding
    /// - Parameter saved: The object whose age and status it keeps; nil for a credential.
    case undelete(saved: Message?)
    /// The Eviction has been admitted in place of the deletion.
    case eviction
    /// The deletion of a collection, of which the object is a part.
    case collection

    var isScale: Bool { if case .scale = self { true } else { false } }

    /// Whether the object's managed fields are already up to date.
    var hasOwners: Bool { if case .direct = self { false } else { true } }
}

/// An object that a request wants to store.
struct Proposal: Sendable {
    var object: Message
    /// The object to replace; nil to create one.
    var current: CurrentObject?
    var origin: WriteOrigin
    var sent: SentDetails
    /// The uid of the object to create; nil for a random one.
    var uid: String?
    /// The bits from which the names for `generateName` follow; nil unless the client may repeat the create.
    var nameSeed: UInt64?

    init(_ object: Message, from origin: WriteOrigin = .direct, sent: SentDetails = SentDetails()) {
        self.object = object
        self.origin = origin
        self.sent = sent
    }

    var old: Message? { current?.tree }

    var ownedWrite: OwnedWrite { OwnedWrite(old: old, sent: sent, isOverOtherSchema: current?.stored.original != nil) }
}
