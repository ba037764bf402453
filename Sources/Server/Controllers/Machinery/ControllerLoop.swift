import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// The control loop of one kind of object. Watches enqueue keys, workers process them, and failures are retried with
/// backoff. A key is also enqueued when something changes that its last reconcile has read from an informer.
///
/// A key's ``ReconcileHistory`` decides its delays.
final class ControllerLoop: Sendable {
    private struct Feed {
        let informer: Informer
        var filter: ObjectFilter?
        let keys: @Sendable (ObjectChange) -> [ObjectKey]
        /// How long the keys of a change wait, so that further changes are handled with it.
        var delay: Duration = .zero
    }

    private struct Setup {
        var feeds: [Feed] = []
        var own: [MessageType] = []
        var ignored: [MessageType] = []
        var alike: [(type: MessageType, isAlike: Reads.Rules.IsAlike)] = []
        var tables: [TimerTable] = []
        var echoes: OwnUpdateFilter?
        var progress: (@Sendable (ObjectKey) -> Int)?
    }

    private let workers: Workers<ObjectKey>
    private let workerCount: Int
    /// Nil if reconciles have no budget.
    private let makeBudget: (@Sendable () -> Budget)?
    private let informers: InformerSet
    private let logger: Logger
    private let failures: FailureLog
    private let events: EventRecorder
    private let time: any TimeSource
    private let timers: Timers
    private let limiter: NoProgressLimiter
    private let quotaBackoffs: QuotaBackoffs
    private let quotaPace: QuotaBackoffs.Pace
    private let setup: Mutex<Setup>
    /// Has the keys that are being reconciled, and those that depend on other objects than their own.
    private let reads: Mutex<[ObjectKey: Reads]> = Mutex([:])

    /// - Parameters:
    ///   - queue: Its name in the metrics. The default is the name of the controller.
    ///   - workersMin: Minimum number of objects to process concurrently, for controllers of many small objects.
    ///   - workers: Exact number of objects to process concurrently.
    ///   - hasBudget: False if a key stands for many independent objects, such as the pods of a node. The work must be linear
    ///     in their size. Some large objects would otherwise block the eviction or deletion of all.
    init(
        _ context: ControllerContext, queue: String? = nil, workersMin: Int = 1, workers count: Int? = nil,
        hasBudget: Bool = true, quotaPace: QuotaBackoffs.Pace = QuotaBackoffs.Pace()
    ) {
        makeBudget = hasBudget ? context.settings.makeBudget : nil
        workers = Workers(time: context.time)
        workerCount = count ?? max(context.settings.workers, workersMin)
        (logger, failures) = (context.logger, context.failures)
        time = context.time
        informers = context.informers
        events = context.loopEvents
        timers = context.timers
        let polls: TimerTable = timers.table("\(queue ?? context.name).polls")
        setup = Mutex(Setup(tables: [polls]))
        limiter = NoProgressLimiter(informers, polls: polls)
        quotaBackoffs = context.quotaBackoffs
        self.quotaPace = quotaPace
        context.settings.workQueues.show(queue ?? context.name) { [weak self] in
            guard let self else { return nil }
            var statistics: WorkQueueStatistics = workers.statistics
            limiter.addStalls(to: &statistics)
            return statistics
        }
    }

    /// Enqueues an object of `informer` when it changes.
    ///
    /// - Parameters:
    ///   - filter: Skips a change unless the object's old or new state passes it.
    ///   - needsWork: Skips further changes.
    @discardableResult
    func reconciles(
        _ informer: Informer, only filter: ObjectFilter? = nil,
        when needsWork: @escaping @Sendable (ObjectChange) -> Bool = { _ in true }
    ) -> ControllerLoop {
        setup.withLock { $0.own.append(informer.type) }
        return watches(informer, only: filter) { [weak self] change in
            if change.new == nil { self?.workers.endDelay(of: change.key) }
            if needsWork(change) { return [change.key] }
            // A last reconcile drops the reads of an object whose changes no longer arrive.
            guard change.new == nil || filter != nil, self?.reads.withLock({ $0[change.key] }) != nil else { return [] }
            return change.new.flatMap { filter?.passes($0) } == true ? [] : [change.key]
        }
    }

    /// Lets no read of a kind wake a key. For reads that `watches` covers at less cost, and for periodic reconciles.
    @discardableResult
    func ignoresReads(of informer: Informer) -> ControllerLoop {
        setup.withLock { $0.ignored.append(informer.type) }
        return self
    }

    /// Lets an update wake no reader if the reconcile decides the same for both states.
    @discardableResult
    func ignoresUpdates<Kind: MessageView>(of kind: Kind.Type, where isAlike: @escaping @Sendable (Kind, Kind) -> Bool)
        -> ControllerLoop
    {
        ignoresUpdates(of: Kind.messageType) { isAlike(Kind(unchecked: $0), Kind(unchecked: $1)) }
    }

    @discardableResult
    func ignoresUpdates(of type: MessageType, where isAlike: @escaping Reads.Rules.IsAlike) -> ControllerLoop {
        setup.withLock { $0.alike.append((type, isAlike)) }
        return self
    }

    /// Lets no update that a reconcile has made wake its own key. For work that leaves no next step to a later reconcile.
    @discardableResult
    func ignoresOwnUpdates() -> ControllerLoop {
        setup.withLock { $0.echoes = OwnUpdateFilter() }
        return self
    }

    /// Names a number that changes with the progress of a key whose objects may be short-lived by design. A change of the
    /// key's generation always counts as progress.
    @discardableResult
    func measuresProgress(by measure: @escaping @Sendable (ObjectKey) -> Int) -> ControllerLoop {
        setup.withLock { $0.progress = measure }
        return self
    }

    /// Returns a table of timers for the loop's keys. A key that has timers of an earlier leader is reconciled at the
    /// start, and must end those that no longer apply.
    func timers(_ name: String) -> TimerTable {
        let table: TimerTable = timers.table(name)
        setup.withLock { $0.tables.append(table) }
        return table
    }

    /// Readers of many objects wait a little, so that the cost of a change does not grow with their number.
    static func delay(objectCount count: Int) -> Duration {
        count < 256 ? .zero : min(.microseconds(50) * count, .seconds(1))
    }

    /// Enqueues `keys` when an object of `informer` changes. For keys that have no object of their own, and for what a
    /// reconcile does not read from an informer.
    ///
    /// `keys` may read other informers before their first list is complete, and miss objects. These objects must
    /// enqueue the same keys when they arrive.
    ///
    /// - Parameter filter: Skips a change unless the object's old or new state passes it.
    @discardableResult
    func watches(
        _ informer: Informer, only filter: ObjectFilter? = nil, after delay: Duration = .zero,
        keys: @escaping @Sendable (ObjectChange) -> [ObjectKey]
    ) -> ControllerLoop {
        setup.withLock { $0.feeds.append(Feed(informer: informer, filter: filter, keys: keys, delay: delay)) }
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
        let setup = self.setup.withLock { $0 }
        let feeds = setup.feeds
        let wake: @Sendable (ObjectKey, ObjectChange, Duration) -> Void = {
            [workers, quotaBackoffs, batchPeriod = quotaPace.batchPeriod] key, change, least in
            var delay: Duration = least
            if let batchPeriod, change.key != key, quotaBackoffs.hasAny(in: key.namespace),
                let object = feeds.first?.informer.object(key)
            {
                delay = max(least, batchPeriod(object))
            }
            if setup.echoes?.holds(key, wokenBy: change, after: delay) != true { workers.add(key, after: delay) }
        }
        let rules = Reads.Rules(own: setup.own, ignored: setup.ignored, alike: setup.alike) { key, change, count in
            wake(key, change, Self.delay(objectCount: count))
        }
        // Handlers are added before the first list, so that all loops share its decoded objects.
        let handlers = feeds.map { feed in
            let id = feed.informer.onChange(only: feed.filter) { change in
                for key in feed.keys(change) { wake(key, change, feed.delay) }
            }
            return (feed.informer, id)
        }
        for feed in feeds { await feed.informer.waitUntilSynced() }
        // `work` may also read informers that enqueue nothing.
        await informers.waitUntilSynced()
        await timers.waitUntilRestored()
        for key in setup.tables.flatMap(\.all.keys) { workers.add(key) }
        // The first informer of a loop has its objects, or else one whose objects it reconciles.
        let sources: [Informer] = feeds.prefix(1).map(\.informer) + setup.own.compactMap(informers.existing)
        let object: @Sendable (ObjectKey) -> Message? = { key in
            for informer in sources { if let found = informer.object(key) { return found } }
            return nil
        }
        await workers.run(count: workerCount, object: object) { [self] key in
            if workers.resetDropped() { addAll(feeds) }
            return await attempt(key, rules, setup, object, work)
        }
        for (informer, id) in handlers { informer.remove(id) }
        for kept in reads.withLock({ exchange(&$0, with: [:]) }).values { kept.forget() }
    }

    /// Reconciles a key, and carries out what its history decides.
    private func attempt(
        _ key: ObjectKey, _ rules: Reads.Rules, _ setup: Setup, _ object: (ObjectKey) -> Message?,
        _ work: @Sendable (ObjectKey) async throws(APIError) -> Duration?
    ) async -> Workers<ObjectKey>.Outcome {
        let start: Duration = timers.clock.now
        var history: ReconcileHistory = limiter.history(of: key)
        if let pause = history.pause(now: start) { return .requeue(after: pause) }
        let initial = Attempt.Results(start: start, allowance: history.allowance(now: start))
        let uptime: Duration = time.uptime
        setup.echoes?.begin(key)
        var (result, results) = await reconcile(key, rules, Attempt(key, in: workers, initial), work)
        results.changeDelay = setup.echoes?.end(
            key, written: results.updates.filter { isStoredAsSent($0.sent) }.map(\.version))
        if let sample = history.creations.sample { results.fate = limiter.fate(of: sample, taken: results.taken) }
        let now: Duration = timers.clock.now
        let owner = QuotaBackoffs.Owner(key: key, workers: workers)
        if results.isRejectedByQuota {
            results.quotaDelay = quotaBackoffs.delay(
                of: owner, quotaPace, creating: results.overQuota, since: uptime, now: time.uptime)
        } else if case .success = result {
            quotaBackoffs.forget(owner)
        } else {
            quotaBackoffs.forget(owner, hasFailed: true)
        }
        let next: NextReconcile = history.next(after: results, result, now: now) {
            limiter.extendSharedPause(by: $0, from: start)
        } progress: {
            let metadata: MetaV1.ObjectMeta? = object(key)?.objectMeta
            return [metadata?.uid.hashValue, metadata?.generation, setup.progress?(key)].hashValue
        }
        limiter.store(history, of: key, now: now)
        if next.warning != nil || results.exceeded != nil, let subject = object(key) ?? results.updates.last?.sent {
            report(next.warning, results.exceeded, about: subject)
        }
        if let due = next.due { workers.add(key, after: due.delay) }
        return next.backsOff ? .failed : .done
    }

    /// Admission may have changed an update, which then leaves work.
    private func isStoredAsSent(_ sent: Message) -> Bool {
        var metadata: FieldNumbers = FieldNumbers()
        if let field = sent.type.field("metadata") { metadata.insert(field.number) }
        return informers.existing(sent.type)?.object(ObjectKey(of: sent))?.equals(sent, except: metadata) ?? false
    }

    private func reconcile(
        _ key: ObjectKey, _ rules: Reads.Rules, _ attempt: Attempt,
        _ work: @Sendable (ObjectKey) async throws(APIError) -> Duration?
    ) async -> (Result<Duration?, APIError>, Attempt.Results) {
        let own: Reads = reads.withLock { all in
            if let known = all[key] { return known }
            let new = Reads(of: key, rules)
            all[key] = new
            return new
        }
        func record() async -> Result<Duration?, APIError> {
            await own.recording {
                await Attempt.$current.withValue(attempt) {
                    do throws(APIError) { return .success(try await work(key)) } catch { return .failure(error) }
                }
            }
        }
        let budget: Budget? = makeBudget?()
        let result: Result<Duration?, APIError> =
            if let budget { await budget.run { await record() } } else { await record() }
        if own.isEmpty { reads.withLock { $0[key] = nil } }
        // Conflicts are expected with concurrent writers.
        if case .failure(let error) = result, !Task.isCancelled, !error.isConflict {
            failures.warn("\(key)", error, logger)
        }
        attempt.note { $0.expiry = own.expiry }
        if let limit = budget?.exceeded, limit != .cancelled { attempt.note { $0.exceeded = limit } }
        return (result, attempt.results)
    }

    private func report(_ cause: String?, _ limit: Budget.Exceeded?, about object: Message) {
        let message: String =
            limit.map { "The reconcile \($0): shorten the lists of this object, or of the objects that it selects" }
            ?? "The controller slows down on \(object.type.kind) \(ObjectKey(of: object)), because \(cause ?? "")"
        let reason: String = limit == nil ? "NoProgress" : "LimitExceeded"
        var note: EventNote = EventNote(.warning, about: CoreV1.ObjectReference(to: object), reason, message)
        note.hasOwnLimit = true
        events.record(note)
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
}
