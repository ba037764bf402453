import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// One reconcile of one key. The ``Writer`` tells it what the writes have done, and the key's ``ReconcileHistory`` decides
/// from that when the next one begins.
final class Attempt: Sendable {
    struct Results: Sendable {
        var start: Duration = .zero
        /// As they were sent.
        var created: [Message] = []
        /// The last of them.
        var sample: CreationLoopDetector.Sample?
        /// What has become of the sample of an earlier attempt.
        var fate: CreationLoopDetector.Fate = .exists
        /// Objects that could not be created, because they exist.
        var taken: [ObjectKey] = []
        var allowance: CreationAllowance = CreationAllowance()
        /// The updates that have changed their objects, with the resourceVersions that they have got.
        var updates: [(sent: Message, address: ResourceAddress, version: String)] = []
        /// An object that an accepted write has left as it was. No watch tells when that would be different.
        var unchanged: Message?
        var isRejectedByQuota: Bool = false
        /// The last object whose creation a quota has rejected.
        var overQuota: Message?
        /// The pause that follows the rejection.
        var quotaDelay: Duration?
        /// Whether a write has failed for another reason.
        var hasOtherFailure: Bool = false
        /// What the work polls for.
        var awaited: String?
        /// The time after which the work would decide otherwise.
        var expiry: Duration?
        /// The delay of a change that has arrived meanwhile, and that ``OwnUpdateFilter`` has held.
        var changeDelay: Duration?
        var exceeded: Budget.Exceeded?
    }

    @TaskLocal static var current: Attempt?

    private let key: ObjectKey
    private let workers: Workers<ObjectKey>
    private let state: Mutex<Results>

    init(_ key: ObjectKey, in workers: Workers<ObjectKey>, _ initial: Results) {
        self.key = key
        self.workers = workers
        state = Mutex(initial)
    }

    var results: Results { state.withLock { $0 } }

    /// Frees the worker during `wait`.
    func park<Result>(during wait: () async -> Result) async -> Result { await workers.park(key, during: wait) }

    func note(_ change: (inout Results) -> Void) { state.withLock { change(&$0) } }

    /// Returns whether the creation of `object` is postponed. Without one, whether all are.
    func postpones(_ object: Message?) -> Bool {
        let bytes: Int = object.map { ObjectCodec.bytes($0).count } ?? 0
        return !state.withLock { $0.allowance.take(object, bytes: bytes) }
    }

    /// Records creations that the informers show.
    func note(created: [(sent: Message, stored: Message)]) {
        guard let (sent, stored) = created.last else { return }
        state.withLock { results in
            results.created += created.map(\.sent)
            results.sample = CreationLoopDetector.Sample(
                type: sent.type, key: ObjectKey(of: stored), uid: stored.objectMeta.uid,
                owner: sent.objectMeta.controllerReference?.uid)
        }
    }

    func note(_ failure: APIError, of write: Write) {
        state.withLock { results in
            if case .create(let object, _) = write, failure.isAlreadyExists {
                results.taken.append(ObjectKey(of: object))
            }
            if case .create(let object, _) = write, failure.trigger == .quota { results.overQuota = object }
            results.isRejectedByQuota = results.isRejectedByQuota || failure.trigger == .quota
            results.hasOtherFailure = results.hasOtherFailure || failure.trigger != .quota
        }
    }
}
