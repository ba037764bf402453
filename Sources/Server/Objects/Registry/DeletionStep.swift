import Kubernetes
import Validation
import Wire

/// The effect of a deletion request on an object. Has no clock and no store.
enum DeletionStep: Equatable {
    /// The object is already being deleted, and the request changes nothing.
    case wait
    /// Store the object with a deletion timestamp. It is removed when it has no finalizers and its grace period is
    /// over.
    case mark(Message)
    /// Store a pod whose grace period becomes 0, then remove it. Watchers get both changes.
    case markAndRemove(Message)
    case remove

    /// - Parameter now: In whole seconds.
    init(of object: Message, _ options: DeletionParameters, now: Timestamp) {
        let hooks = object.type.hooks
        if let own = hooks?.deletion(of: object, options, now: now) {
            self = own
            return
        }
        var marked = object
        let grace = hooks?.gracePeriod(of: object, asked: options.gracePeriodSeconds, now: now) ?? .none
        if grace == .pending {
            self = .wait
            return
        }
        marked.metadata.finalizers = Self.finalizers(of: object, options.propagation)
        let isHeld = !marked.metadata.finalizers.isEmpty
        switch grace {
        case .given(let seconds, let end):
            marked.markAsDeleted(at: end, gracePeriodSeconds: seconds)
            self = isHeld || seconds > 0 ? .mark(marked) : .markAndRemove(marked)
        case .none, .pending:
            guard isHeld else {
                self = .remove
                return
            }
            let before = object.metadata.deletionTimestamp ?? now
            marked.markAsDeleted(at: min(before, now), gracePeriodSeconds: 0)
            self = marked == object ? .wait : .mark(marked)
        }
    }

    /// Returns the finalizers of an object during its deletion. Those of the garbage collector depend on the
    /// propagation policy: the client's, else that of an earlier deletion, else the default of the kind.
    static func finalizers(
        of object: Message, _ propagation: DeletionParameters.Propagation?
    ) -> [String] {
        let (orphan, foreground) = ("orphan", "foregroundDeletion")
        let old = object.metadata.finalizers
        var new = old.filter { $0 != orphan && $0 != foreground }
        if object.type.traits.contains(.hasNoDependents) { return new }
        switch propagation {
        case .background: break
        case .orphan: new.append(orphan)
        case .foreground: new.append(foreground)
        case nil where new.count < old.count: return old
        case nil: if object.type.traits.contains(.orphansDependents) { new.append(orphan) }
        }
        return Set(new) == Set(old) ? old : new
    }
}

/// The time that a node has to stop a pod. Other kinds have none.
enum GracePeriod: Equatable {
    case none
    /// The pod already has a period that is not longer than the requested one.
    case pending
    case given(seconds: Int, end: Timestamp)
}

extension Message {
    fileprivate mutating func markAsDeleted(at time: Timestamp, gracePeriodSeconds: Int) {
        if !metadata.isBeingDeleted, metadata.generation > 0 { metadata.raiseGeneration() }
        metadata.deletionTimestamp = time
        metadata.deletionGracePeriodSeconds = gracePeriodSeconds
    }
}

extension Timestamp {
    /// The last second that JSON can represent, in the year 9999.
    static let latest = Timestamp(seconds: 253_402_300_799)

    /// Returns the time plus `added` seconds, at most ``latest``, for any number from a client.
    func adding(seconds added: Int) -> Timestamp {
        let (sum, isTooLarge) = seconds.addingReportingOverflow(Int64(added))
        if isTooLarge { return added > 0 ? .latest : Timestamp(seconds: 0) }
        return min(Timestamp(seconds: sum, nanoseconds: nanoseconds), .latest)
    }
}
