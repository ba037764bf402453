import APIClient
import Kubernetes
import Wire

/// A write that a controller has decided on. The writes of a list are independent: each is tried, whatever fails before it.
enum Write: Sendable {
    case create(Message, Announcement? = nil)
    /// A creation whose object is built when its turn comes. For plans that derive many objects from one.
    case deferred(@Sendable () -> Write)
    /// Replaces the object. Fails if it has changed since it was observed.
    case update(Message, [EventNote] = [])
    /// Replaces only the object's owners and finalizers. Fails if it has changed since it was observed.
    case setOwners(Message)
    /// Patches the object. Does nothing if it is gone.
    case patch(Message, Patch)
    /// Replaces a subresource of the object: `status`, `finalize`.
    case updatePart(Message, String)
    /// Merges these fields into the status of a pod, even if the pod has changed since it was observed. Conditions are
    /// merged by type.
    case mergeStatus(CoreV1.Pod, CoreV1.PodStatus)
    /// Deletes the observed object, but not another one with the same name.
    case delete(Message, DeleteOptions, Announcement? = nil)
    /// Skipped if the write before it has failed, since it reports that write.
    case announce(EventNote)
    /// Independent writes, executed concurrently. Creations start slowly, and stop at an error that all seem to share.
    indirect case together([Write])
    /// Writes of which each needs the success of those before it.
    indirect case ordered([Write])

    /// Whether it only creates objects.
    var isCreation: Bool {
        switch self {
        case .create, .deferred: true
        case .together(let writes), .ordered(let writes): !writes.isEmpty && writes.allSatisfy(\.isCreation)
        default: false
        }
    }
}

extension [Write] {
    /// Without those of deferred creations.
    var createdObjects: [Message] {
        flatMap { write -> [Message] in
            switch write {
            case .create(let object, _): [object]
            case .together(let writes), .ordered(let writes): writes.createdObjects
            default: []
            }
        }
    }

    /// Returns `first` and these writes, which are skipped unless all of `first` succeed.
    func after(_ first: [Write]) -> [Write] {
        first.isEmpty || isEmpty ? first + self : [.ordered([.together(first), .together(self)])]
    }

    /// Returns the adoptions and releases of a ``Claim``, and a plan that counts on them. Only its creations are harmless
    /// if that count is wrong.
    func after(claiming adoptions: [Write]) -> [Write] {
        adoptions.isEmpty ? self : filter { !$0.isCreation }.after(adoptions) + filter(\.isCreation)
    }
}

/// The events that report the result of a write.
struct Announcement: Hashable, Sendable {
    let regarding: CoreV1.ObjectReference
    /// The event after a success. Its message is `text`, the object's name and `end`.
    let success: Wording?
    /// The warning after a failure. Its message is `text` and the error's message.
    let failure: Wording

    struct Wording: Hashable, Sendable {
        let reason: String
        let text: String
        var end = ""
    }

    /// Events for pods that their owner creates.
    static func podCreation(by owner: Message) -> Announcement {
        Announcement(
            regarding: CoreV1.ObjectReference(to: owner),
            success: Wording(reason: "SuccessfulCreate", text: "Created pod: "),
            failure: Wording(reason: "FailedCreate", text: "Error creating: "))
    }

    /// Events for pods that their owner deletes.
    static func podDeletion(by owner: Message) -> Announcement {
        Announcement(
            regarding: CoreV1.ObjectReference(to: owner),
            success: Wording(reason: "SuccessfulDelete", text: "Deleted pod: "),
            failure: Wording(reason: "FailedDelete", text: "Error deleting: "))
    }
}

/// The result of a reconciliation.
struct Decision: Sendable {
    var writes: [Write] = []
    /// Reconcile again after this time, even if nothing changes.
    var requeueAfter: Duration?
    /// What it polls for, as a sentence. The loop polls less often while that stays the same.
    var awaited: String?

    /// Requests another reconciliation after `pause`, unless an earlier one is already requested.
    mutating func requeue(after pause: Duration) {
        requeueAfter = requeueAfter.map { min($0, pause) } ?? pause
    }
}
