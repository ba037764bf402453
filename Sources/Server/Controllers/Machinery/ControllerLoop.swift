import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// The control loop of one kind of object. Watches enqueue keys, workers process them, and failures are retried with
/// backoff.
final class ControllerLoop: Sendable {
    private struct Feed {
        let informer: Informer
        var filter: ObjectFilter?
        let keys: @Sendable (ObjectChange) -> [ObjectKey]
        /// How long the keys of a change wait, so that further changes are handled with it.
        var delay: @Sendable (ObjectChange) -> Duration = { _ in .zero }
    }

    /// The delay before an unchanged object that has exceeded its budget is tried again.
    private static let overBudgetPause: Duration = .seconds(300)

    private let workers: Workers<ObjectKey>
    private let workerCount: Int
    private let hasBudget: Bool
    private let informers: InformerSet
    private let logger: Logger
    private let failures: FailureLog
    private let events: EventRecorder
    private let time: any TimeSource
    private let feeds = Mutex<[Feed]>([])

    /// - Parameters:
    ///   - queue: Its name in the metrics. The default is the name of the controller.
    ///   - workersMin: Minimum number of objects to process concurrently, for controllers of many small objects.
    ///   - workers: Exact number of objects to process concurrently.
    ///   - hasBudget: False if a key stands for many independent objects, such as the pods of a node. The work must be linear
    ///     in their size. Some large objects would otherwise block the eviction or deletion of all.
    init(
        _ context: ControllerContext, queue: String? = nil, workersMin: Int = 1, workers count: Int? = nil,
        hasBudget: Bool = true
    ) {
        self.hasBudget = hasBudget
        workers = Workers(time: context.time)
        workerCount = count ?? max(context.settings.workers, workersMin)
        (logger, failures) = (context.logger, context.failures)
        time = context.time
        informers = context.informers
        events = context.events
        context.settings.workQueues.show(queue ?? context.name) { [weak workers = workers] in workers?.statistics }
    }

    /// Enqueues an object of `informer` when it changes.
    @discardableResult
    func reconciles(_ informer: Informer) -> ControllerLoop { watches(informer) { [$0.key] } }

    /// Enqueues the owner of an object when the object changes, and an owner that may adopt it.
    @discardableResult
    func owns<Owner, Object>(_ objects: ControlledObjects<Owner, Object>) -> ControllerLoop {
        watches(objects.objects, only: objects.filter, keys: objects.owners(of:))
    }

    /// As ``owns(_:)``, for controllers that look at all of an owner's objects each time. Owners of many objects wait a
    /// little, so that the cost of a change does not grow with their number.
    @discardableResult
    func ownsMany<Owner, Object>(_ objects: ControlledObjects<Owner, Object>) -> ControllerLoop {
        let feed = Feed(informer: objects.objects, filter: objects.filter, keys: objects.owners(of:)) {
            Self.delay(objectCount: objects.countControlled(with: $0.object))
        }
        feeds.withLock { $0.append(feed) }
        return self
    }

    /// Retries the failed objects of a namespace when the limits of one of its quotas change, without their backoff.
    @discardableResult
    func retriesAfterQuotaChanges(_ context: ControllerContext) -> ControllerLoop {
        let quotas = context.informers.informer(CoreV1.ResourceQuota.messageType)
        var feed = Feed(informer: quotas) { [workers] change in
            let limits = [change.old, change.new].map { $0.flatMap(CoreV1.ResourceQuota.init)?.status.hard }
            guard change.old != nil, limits[0] != limits[1] else { return [] }
            return workers.failedKeys.filter { $0.namespace == change.key.namespace }
        }
        // Admission may see the change a moment later.
        feed.delay = { _ in .milliseconds(500) }
        feeds.withLock { $0.append(feed) }
        return self
    }

    static func delay(objectCount count: Int) -> Duration {
        count < 256 ? .zero : min(.microseconds(50) * count, .seconds(1))
    }

    /// Enqueues `keys` when an object of `informer` changes.
    ///
    /// `keys` may read other informers before their first list is complete, and miss objects. These objects must
    /// enqueue the same keys when they arrive.
    ///
    /// - Parameter filter: Skips a change unless the object's old or new state passes it.
    @discardableResult
    func watches(
        _ informer: Informer, only filter: ObjectFilter? = nil, keys: @escaping @Sendable (ObjectChange) -> [ObjectKey]
    ) -> ControllerLoop {
        feeds.withLock { $0.append(Feed(informer: informer, filter: filter, keys: keys)) }
        return self
    }

    func add(_ key: ObjectKey) { workers.add(key) }

    /// Number of keys that wait or are being processed.
    var keyCount: Int { workers.keyCount }

    /// Runs until the task is cancelled. Starts when the first lists of all informers are complete. `work` returns the
    /// delay after which the key is processed again if nothing changes before.
    func run(
        _ work: @escaping @Sendable (ObjectKey) async throws(APIError) -> Duration?
    ) async {
        let feeds = self.feeds.withLock { $0 }
        // Handlers are added before the first list, so that all loops share its decoded objects.
        let handlers = feeds.map { feed in
            let id = feed.informer.onChange(only: feed.filter) { [workers] change in
                for key in feed.keys(change) { workers.add(key, after: feed.delay(change)) }
            }
            return (feed.informer, id)
        }
        for feed in feeds { await feed.informer.waitUntilSynced() }
        // `work` may also read informers that enqueue nothing.
        await informers.waitUntilSynced()
        // The first informer of a loop has its objects.
        let object: @Sendable (ObjectKey) -> Message? = { feeds.first?.informer.object($0) }
        await workers.run(count: workerCount, object: object) { [self] key in
            if workers.resetDropped() { addAll(feeds) }
            guard hasBudget else { return await attempt(key, work) }
            let budget = Budget()
            let outcome = await budget.run { await self.attempt(key, work) }
            guard let limit = budget.exceeded, limit != .cancelled else { return outcome }
            if let object = object(key) { report(limit, about: object) }
            return .requeue(after: Self.overBudgetPause)
        }
        for (informer, id) in handlers { informer.remove(id) }
    }

    private func attempt(
        _ key: ObjectKey, _ work: @Sendable (ObjectKey) async throws(APIError) -> Duration?
    ) async -> Workers<ObjectKey>.Outcome {
        let allowance = CreationAllowance()
        return await CreationAllowance.$current.withValue(allowance) { () async -> Workers<ObjectKey>.Outcome in
            do throws(APIError) {
                let pause = try await work(key)
                if allowance.hasRefused { return .requeue(after: .zero) }
                return pause.map { .requeue(after: $0) } ?? .done
            } catch {
                logError(error, key)
                return .failed
            }
        }
    }

    private func report(_ limit: Budget.Exceeded, about object: Message) {
        let message = "The reconcile \(limit): shorten the lists of this object, or of the objects that it selects"
        events.record(EventNote(.warning, about: CoreV1.ObjectReference(to: object), "LimitExceeded", message))
    }

    /// Enqueues all keys every `period`, until the task is cancelled.
    func tick(every period: Duration, _ keys: @Sendable () -> [ObjectKey]) async {
        while !Task.isCancelled {
            for key in keys() { workers.add(key) }
            do { try await time.sleep(for: period) } catch { return }
        }
    }

    private func addAll(_ feeds: [Feed]) {
        for feed in feeds {
            feed.informer.forEachObject { object in
                guard feed.filter?.passes(object) ?? true else { return }
                for key in feed.keys(ObjectChange(old: nil, new: object)) { workers.add(key) }
            }
        }
    }

    /// Conflicts are expected with concurrent writers, and are not logged.
    private func logError(_ error: APIError, _ key: ObjectKey) {
        if Task.isCancelled || error.isConflict { return }
        failures.warn("\(key)", error, logger)
    }
}
