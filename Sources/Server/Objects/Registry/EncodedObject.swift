public import APIErrors
import Kubernetes
public import StoreCore
public import Wire

/// An object in the store's format: its protobuf bytes, encoded once when it was written.
///
/// The bytes have no metadata.resourceVersion. Responses get it from ``revision``.
public struct EncodedObject: Sendable {
    public let type: MessageType
    public private(set) var bytes: [UInt8]
    /// ``Revision/none`` for the result of a dry run.
    public package(set) var revision: Revision
    /// Whether the bytes are known to be exactly what this program writes, so that nobody has to check them again.
    public internal(set) var isCanonical = false
    /// Whether the bytes of a custom object are known to be decodable. They never count as canonical.
    private(set) var isValidCustom = false
    /// The stored bytes of a custom object that has been converted or given defaults when it was read.
    var original: [UInt8]?
    /// Whether a write has just removed the object, at a later revision.
    var isRemoved = false
    /// Nil unless several readers may need the object in JSON.
    package var json: SharedJSON?

    public init(type: MessageType, bytes: [UInt8], revision: Revision) {
        self.type = type
        self.bytes = bytes
        self.revision = revision
    }

    /// Encodes an object for the store.
    ///
    /// - Parameter lacksDefaults: Whether every read has to add the defaults of a custom object.
    init(_ tree: Message, revision: Revision, lacksDefaults: Bool = false) {
        var stored = tree
        // New objects have none, and need no copy.
        if !stored.metadata.resourceVersion.isEmpty { stored.removeResourceVersion() }
        if tree.type.isCustom {
            (bytes, isValidCustom) = ObjectCodec.storedBytes(custom: stored)
            if lacksDefaults { bytes = StoredForm.withoutSchema(bytes) }
        } else {
            (bytes, isCanonical) = ObjectCodec.storedBytes(stored)
        }
        (type, self.revision) = (tree.type, revision)
    }

    /// Returns why the object could not be read or written back if it were stored; nil if it could.
    ///
    /// An object that an earlier version has stored beyond the limits can be changed while it stays readable.
    func roundTripProblem(replacing old: EncodedObject?, keepsSpec: Bool = false) -> ProtobufError? {
        func problem(of object: EncodedObject) -> ProtobufError? {
            do throws(ProtobufError) {
                try ObjectCodec.checkRoundTrip(object.bytes, as: object.type, keepsSpec: keepsSpec)
            } catch {
                return error
            }
            return nil
        }
        if isCanonical || isValidCustom, bytes.count <= ObjectCodec.surelySentBytesMax {
            assert(Budget.suspended { problem(of: self) } == nil, "the encoder has missed an unreadable value")
            return nil
        }
        return Budget.suspended {
            guard let found = problem(of: self) else { return nil }
            guard let old, problem(of: old)?.reason == found.reason else { return found }
            return bytes.withRawSpan { Readability.check($0, as: type) }.problem == nil ? nil : found
        }
    }

    /// Whether the object has a deletion timestamp.
    func isBeingDeleted() throws(APIError) -> Bool {
        try tree().metadata.isBeingDeleted
    }

    /// Decodes the object and sets its resourceVersion.
    ///
    /// - Throws: An internal error for invalid bytes, which the store's checksums exclude.
    public func tree() throws(APIError) -> Message {
        do {
            guard revision != .none else { return try ObjectCodec.message(bytes, as: type) }
            if isCanonical { return Message(canonical: bytes, as: type, resourceVersion: revision.number) }
            return try ObjectCodec.storedObject(bytes, as: type, resourceVersion: revision.number)
        } catch {
            // The array outlives the span, which ends with this statement.
            let problem = unsafe ReadProblem(markedIn: bytes.span.bytes) ?? .undecodable("\(error)")
            throw .internalError("a stored \(type.kind) cannot be read: \(problem)")
        }
    }
}

extension Message {
    /// The object's ObjectMeta, which is field 1 of every kind with a resource.
    package var metadata: MetaV1.ObjectMeta {
        get { view(1) }
        _modify { yield &self[view: 1] }
    }
}

/// The result of an operation, before it is encoded.
public enum Outcome: Sendable {
    /// - Parameter status: 201 for a new object, 202 if its deletion goes on, else 200.
    case object(EncodedObject, status: Int)
    /// A response that is not stored, such as a review, a scale or a Status.
    case tree(Message, status: Int)
    case list(ListResult)
    case watch(WatchSession)
}
