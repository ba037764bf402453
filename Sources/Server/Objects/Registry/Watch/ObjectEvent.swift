import APIErrors
import StoreCore
import Synchronization
public import Wire

/// The type of a change in watch events.
public typealias EventType = WatchFrames.EventType

/// One change of one object. All watches share one instance, so that the data for selectors is read once, and the event
/// is encoded once for each format.
public final class ObjectEvent: Sendable {
    public let type: MessageType
    /// The sessions that receive it: ``WatchHub/Subject/id``.
    let subject: ObjectIdentifier
    public let revision: Revision
    /// The object after the change; nil after a deletion.
    let object: [UInt8]?
    /// The object before the change; nil for a new one.
    let previous: [UInt8]?
    let namespace: String
    /// As ``EncodedObject/isCanonical``, of ``object``, or of ``previous`` after a deletion.
    private let isCanonical: Bool
    /// Of ``object``, or of ``previous`` after a deletion.
    private let json: SharedJSON?
    private let shared = Mutex(Shared())

    package struct Form: Hashable {
        let event: EventType
        let answer: ResponseFormat

        package init(event: EventType, answer: ResponseFormat) { (self.event, self.answer) = (event, answer) }
    }

    private struct Shared {
        /// The encoded events. There are few formats, so a linear search is faster than a dictionary.
        var renderings: [(form: Form, bytes: [UInt8])] = []
        var object = Selection.Reading()
        var previous = Selection.Reading()
        /// The event in other versions of a custom kind. There are few.
        var versions: [ObjectEvent] = []
        var charges: [TextKey: Charge] = [:]
    }

    private struct Charge {
        weak var share: (any AnyObject & Sendable)?
    }

    /// As ``WatchAccount/take(_:isBehind:)``, but once for all watches of a user.
    func charge(to account: any WatchAccount, isBehind: Bool) -> (any AnyObject & Sendable)? {
        shared.withLock { shared in
            if let share = shared.charges[account.user]?.share { return share }
            let share = account.take(byteCount, isBehind: isBehind)
            shared.charges[account.user] = Charge(share: share)
            return share
        }
    }

    /// Whether the object can be read and has a deletion timestamp after the change.
    package var isOfTerminatingObject: Bool {
        object.flatMap { try? EncodedObject(type: type, bytes: $0, revision: revision).isBeingDeleted() } ?? false
    }

    /// The object's name, which is read from its bytes.
    var name: String { (object ?? previous)?.withRawSpan { try? ObjectCodec.text(at: [1, 1], of: $0) } ?? "" }

    /// The size of the object before and after the change.
    var byteCount: Int { (object?.count ?? 0) + (previous?.count ?? 0) }

    init(
        type: MessageType, subject: ObjectIdentifier, revision: Revision, namespace: String,
        object: [UInt8]?, previous: [UInt8]?, isCanonical: Bool = false, json: SharedJSON? = nil
    ) {
        self.json = json
        self.isCanonical = isCanonical
        self.type = type
        self.subject = subject
        self.revision = revision
        self.namespace = namespace
        self.object = object
        self.previous = previous
    }

    /// Returns the type of the change for a watch with a selection; nil if the watch does not receive it.
    func seen(through selection: Selection) -> EventType? {
        let (wasIn, isIn) =
            selection.isEverything
            ? (previous != nil, object != nil)
            : shared.withLock { shared in
                (
                    previous.map { selection.matches($0, type: type, &shared.previous) } ?? false,
                    object.map { selection.matches($0, type: type, &shared.object) } ?? false
                )
            }
        return switch (wasIn, isIn) {
        case (false, true): .added
        case (true, true): .modified
        case (true, false): .deleted
        case (false, false): nil
        }
    }

    /// The object after the change, or before a deletion, for observers that cache decoded objects. Nil for one that
    /// cannot be decoded, which ``WatchHub`` excludes.
    var tree: (message: Message, isGone: Bool)? {
        if let object, isCanonical {
            return (Message(canonical: object, as: type, resourceVersion: revision.number), false)
        }
        guard let bytes = object ?? previous else { return nil }
        do throws(ProtobufError) {
            return (try ObjectCodec.message(bytes, as: type), object == nil)
        } catch { return nil }
    }

    /// Returns the object for an event. For a deletion it is the previous object, with the deletion's revision.
    public func shown(as event: EventType) -> EncodedObject {
        let bytes = event == .deleted ? previous ?? object : object
        var shown = EncodedObject(type: type, bytes: bytes ?? [], revision: revision)
        shown.isCanonical = isCanonical && (event != .deleted || object == nil)
        if event != .deleted || object == nil { shown.json = json }
        return shown
    }

    /// Converts the event to a version of a custom kind. All watches of that version share the result.
    func shown(as type: MessageType, of kind: CustomKind) throws(APIError) -> ObjectEvent {
        if self.type === type, isStored(as: type, of: kind) { return self }
        if let known = shared.withLock({ shared in shared.versions.first { $0.type === type } }) {
            return known
        }
        let event = ObjectEvent(
            type: type, subject: subject, revision: revision, namespace: namespace,
            object: try kind.shown(object, as: type), previous: try kind.shown(previous, as: type))
        shared.withLock { $0.versions.append(event) }
        return event
    }

    private func isStored(as type: MessageType, of kind: CustomKind) -> Bool {
        [object, previous].allSatisfy { bytes in
            bytes.map { unsafe kind.isStored($0.span.bytes, as: type) } ?? true
        }
    }

    /// Returns the encoded event. Calls `make` only the first time.
    package func rendered(
        _ form: Form, _ make: () throws(APIError) -> [UInt8]
    ) throws(APIError) -> [UInt8] {
        let known = shared.withLock { shared in
            shared.renderings.first { $0.form == form }?.bytes
        }
        if let known { return known }
        let made = try make()
        shared.withLock { $0.renderings.append((form, made)) }
        return made
    }
}
