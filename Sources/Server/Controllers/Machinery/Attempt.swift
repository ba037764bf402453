import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// One reconcile of one key. The ``Writer`` tells it what the writes have done, and the loop decides from that when the
/// next one begins.
final class Attempt: Sendable {
    struct Results: Sendable {
        /// The key's earlier work, and the updates of this attempt; nil if there are none.
        var record: Brakes.Record?
        var createdCount: Int = 0
        /// Some of the created objects.
        var witnesses: [CreationBrake.Witness] = []
        /// Objects that could not be created, because they exist.
        var taken: [ObjectKey] = []
        var hasPostponed: Bool = false
        /// Its updates as they were sent, with the resourceVersions that they have got.
        var updates: [(sent: Message, version: String)] = []
        /// An object whose update has been repeated too often.
        var repeated: Message?
        /// How long a repeated update has to wait.
        var repetitionHold: Duration?
        /// An object that an accepted write has left as it was. No watch tells when that would be different.
        var unchanged: Message?
        /// What the first write that a quota has refused needs.
        var shortage: QuotaShortage?
        /// Whether a write has failed for another reason.
        var hasOtherFailure: Bool = false
        /// What the work polls for.
        var awaited: String?
    }

    @TaskLocal static var current: Attempt?

    let allowance: CreationAllowance
    private let key: ObjectKey
    private let workers: Workers<ObjectKey>
    private let clock: ListeningClock
    private let state: Mutex<Results>

    init(_ key: ObjectKey, in workers: Workers<ObjectKey>, clock: ListeningClock, record: Brakes.Record? = nil) {
        allowance = CreationAllowance(isProbe: record?.creations.engagedAt != nil)
        self.key = key
        self.workers = workers
        self.clock = clock
        state = Mutex(Results(record: record))
    }

    var results: Results {
        var results: Results = state.withLock { $0 }
        results.hasPostponed = allowance.hasRefused
        return results
    }

    /// Frees the worker during `wait`.
    func park<Result>(during wait: () async -> Result) async -> Result { await workers.park(key, during: wait) }

    /// Throws a conflict if the update has to wait, because it has been undone too often.
    func admit(_ update: Message, at address: ResourceAddress) throws(APIError) {
        let isHeld: Bool = state.withLock { results in
            guard let hold = results.record?.repetitions.hold(update, at: address, now: clock.now) else { return false }
            results.repetitionHold = min(results.repetitionHold ?? hold, hold)
            return true
        }
        guard isHeld else { return }
        throw .conflict(GroupResource(address.type), update.objectMeta.name, because: "this update keeps being undone")
    }

    /// Records an update that has changed its object.
    func note(_ update: Message, at address: ResourceAddress, version: String) {
        state.withLock { results in
            var record: Brakes.Record = results.record.take() ?? Brakes.Record()
            if record.repetitions.record(update, at: address, now: clock.now) { results.repeated = update }
            results.record = record
            results.updates.append((update, version))
        }
    }

    /// Records creations that the informers show.
    func note(created: [(sent: Message, stored: Message)]) {
        guard !created.isEmpty else { return }
        let witnesses: [CreationBrake.Witness] = created.suffix(CreationBrake.witnessesPerRound).map { sent, stored in
            CreationBrake.Witness(
                type: sent.type, key: ObjectKey(of: stored), uid: stored.objectMeta.uid,
                owner: sent.objectMeta.controllerReference?.uid)
        }
        state.withLock { results in
            results.createdCount += created.count
            results.witnesses = (results.witnesses + witnesses).suffix(CreationBrake.witnessesPerRound)
        }
    }

    func note(_ failure: APIError, of write: Write) {
        let shortage: QuotaShortage? = QuotaShortage(failure)
        state.withLock { results in
            if case .create(let object, _) = write, failure.isAlreadyExists {
                results.taken.append(ObjectKey(of: object))
            }
            results.shortage = results.shortage ?? shortage
            results.hasOtherFailure = results.hasOtherFailure || shortage == nil || shortage != results.shortage
        }
    }

    func note(unchanged object: Message) { state.withLock { $0.unchanged = $0.unchanged ?? object } }

    func note(awaited: String) { state.withLock { $0.awaited = awaited } }
}
