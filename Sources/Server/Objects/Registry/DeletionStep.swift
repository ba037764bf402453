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
    case remove(Message)

    /// - Parameter now: In whole seconds.
    init(of object: Message, _ options: DeletionParameters, now: Timestamp) {
        if let namespace = CoreV1.Namespace(object), !namespace.spec.finalizers.isEmpty {
            self = Self.emptying(namespace, options, now)
            return
        }
        if let definition = ApiextensionsV1.CustomResourceDefinition(object),
            definition.metadata.deletionTimestamp == nil
        {
            self = .mark(definition.terminating(now).tree)
            return
        }
        var marked = object
        let grace = GracePeriod(of: object, options.gracePeriodSeconds, now)
        if grace == .pending {
            self = .wait
            return
        }
        marked.metadata.finalizers = Self.finalizers(of: object, options.propagation)
        let isHeld = !marked.metadata.finalizers.isEmpty
        switch grace {
        case .given(let seconds, let end):
            marked.markAsDeleted(at: end, gracePeriodSeconds: seconds)
            self = isHeld || seconds > 0 ? .mark(marked) : .remove(marked)
        case .none, .pending:
            guard isHeld else {
                self = .remove(marked)
                return
            }
            let before = object.metadata.deletionTimestamp ?? now
            marked.markAsDeleted(at: min(before, now), gracePeriodSeconds: 0)
            self = marked == object ? .wait : .mark(marked)
        }
    }

    /// A namespace is removed when it is empty: a controller then removes its finalizer.
    private static func emptying(
        _ namespace: CoreV1.Namespace, _ options: DeletionParameters, _ now: Timestamp
    ) -> DeletionStep {
        guard namespace.metadata.deletionTimestamp == nil else { return .wait }
        var marked = namespace
        marked.metadata.deletionTimestamp = now
        marked.metadata.finalizers = finalizers(of: namespace.tree, options.propagation)
        marked.status.phase = "Terminating"
        return .mark(marked.tree)
    }

    /// Returns the finalizers of an object during its deletion. Those of the garbage collector depend on the
    /// propagation policy: the client's, else that of an earlier deletion, else the default of the kind.
    private static func finalizers(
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
private enum GracePeriod: Equatable {
    case none
    /// The pod already has a period that is not longer than the requested one.
    case pending
    case given(seconds: Int, end: Timestamp)

    init(of object: Message, _ asked: Int?, _ now: Timestamp) {
        guard let pod = CoreV1.Pod(object) else {
            self = .none
            return
        }
        let wanted = asked.map(Self.atLeastOneSecondIfNegative)
        guard let end = pod.metadata.deletionTimestamp else {
            let isRunning =
                !pod.spec.nodeName.isEmpty
                && !["Succeeded", "Failed"].contains(pod.status.phase)
            let own = wanted ?? pod.spec.terminationGracePeriodSeconds ?? 0
            let seconds = isRunning ? Self.atLeastOneSecondIfNegative(own) : 0
            self = .given(seconds: seconds, end: now.adding(seconds: seconds))
            return
        }
        let left = Self.atLeastOneSecondIfNegative(pod.metadata.deletionGracePeriodSeconds ?? 0)
        guard left > 0 else {
            self = .none
            return
        }
        guard let seconds = wanted, seconds < left else {
            self = .pending
            return
        }
        // The period starts at the first deletion. That time is unknown if the end was limited to `latest`.
        let start = end < .latest ? end.adding(seconds: -left) : now
        let newEnd = start.adding(seconds: seconds)
        self =
            newEnd < now
            ? .given(seconds: min(seconds, 1), end: now) : .given(seconds: seconds, end: newEnd)
    }

    private static func atLeastOneSecondIfNegative(_ seconds: Int) -> Int {
        seconds < 0 ? 1 : seconds
    }
}

extension Message {
    fileprivate mutating func markAsDeleted(at time: Timestamp, gracePeriodSeconds: Int) {
        if metadata.deletionTimestamp == nil, metadata.generation > 0 { metadata.generation += 1 }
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
