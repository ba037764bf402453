import APIErrors
internal import Crashes
public import Logging
import Kubernetes
import Synchronization
public import Wire

/// A copy of a resource in memory, updated by list and watch, with handlers for changes. All users of the resource
/// share one informer.
///
/// Reads are synchronous. They may return slightly outdated state. Callers that must
/// see their own writes call ``wait(for:until:)`` first. Each read is recorded in the task's ``Reads``, if it has any.
public final class Informer: Sendable {
    public typealias Handler = @Sendable (ObjectChange) -> Void

    /// Identifies a handler for ``remove(_:)``.
    public struct HandlerID: Hashable, Sendable { let number: UInt64 }

    fileprivate struct Subscriber {
        let id: HandlerID
        let filter: FilterSet
        let handler: Handler
    }

    fileprivate struct State {
        var cache = ObjectCache()
        var handlers: [Subscriber] = []
        var readers: Readers = Readers()
        var handlerCount: UInt64 = 0
        var isSynced = false
        var waiting = WaitingTasks()
        var waiterCount: UInt64 = 0
        /// Whether a task will look for waits whose deadline has passed.
        var checksDeadlines: Bool = false
    }

    /// A state of the copy that a task can wait for. Each includes that the first list is complete.
    public enum Condition: Sendable {
        /// The copy contains this revision or a later one. It must be that of a write to this resource, since others may
        /// take long to appear.
        case revision(ResourceVersion)
        /// The object with this uid is gone or being deleted.
        case doomed(ObjectKey, uid: String)
        case gone(ObjectKey, uid: String)
    }

    /// How long work waits to see its own write, as in Kubernetes. Without it, the work is repeated on older data.
    public static let lagMax: Duration = .seconds(300)

    public let type: MessageType
    private let reflector: Reflector
    private let time: any TimeSource
    private let state = Mutex(State())

    public init(
        _ type: MessageType, namespace: String? = nil, selection: Selection = Selection(),
        client: any APIClient, time: any TimeSource, logger: Logger
    ) {
        self.type = type
        self.time = time
        reflector = Reflector(
            ResourceAddress(type, namespace: namespace), selection, client: client,
            time: time, logger: logger)
    }

    /// Updates the copy until the task is cancelled.
    public func run() async {
        await reflector.run { [self] effect throws(APIError) in try apply(effect) }
    }

    /// Calls `handler` for all existing objects, and then for every change, in order, from one task. The handler must
    /// be fast and must not wait.
    ///
    /// If the handler is added while the copy is updated, it may receive a change and the resulting object in either
    /// order.
    ///
    /// - Parameter filter: Skips a change unless the object's old or new state passes it.
    @discardableResult
    public func onChange(only filter: ObjectFilter? = nil, _ handler: @escaping Handler) -> HandlerID {
        let handler = guarded(handler)
        let (id, known) = state.withLock { state in
            state.handlerCount += 1
            let id = HandlerID(number: state.handlerCount)
            let member: FilterSet = state.cache.add(filter)
            state.handlers.append(Subscriber(id: id, filter: member, handler: handler))
            return (id, state.cache.objects(passing: member))
        }
        for object in known { handler(ObjectChange(old: nil, new: object.knownTree)) }
        return id
    }

    /// Makes a handler a part of the calling component, whichever task calls it.
    private func guarded(_ handler: @escaping Handler) -> Handler {
        guard let component = Activity.current else { return handler }
        return { [kind = type.kind] change in
            let key = change.key
            let activity = component.about(kind: kind, namespace: key.namespace, name: key.name)
            if CrashGuard.admits(activity, change.object) { activity.run { handler(change) } }
            if change.new == nil { CrashGuard.forget(activity) }
        }
    }

    /// Removes a handler.
    public func remove(_ id: HandlerID) { state.withLock { $0.handlers.removeAll { $0.id == id } } }

    /// Adds `index`, which ``objects(_:_:)`` needs.
    public func addIndex(_ index: ObjectIndex) { state.withLock { $0.cache.add(index) } }

    /// Adds digests of a type, which ``digests(_:_:_:)`` needs.
    public func addDigest(_ digest: (some ObjectDigest).Type) { state.withLock { $0.cache.add(digest) } }

    private func apply(_ effect: ReflectorState.Effect) throws(APIError) {
        var changed: [ObjectKey]?
        switch effect {
        case .page(let objects, let isFirst, let revision):
            if isFirst { state.withLock { $0.cache.beginList() } }
            for object in objects {
                try change(isListed: true) { cache throws(APIError) in try cache.put(listed: object) }
            }
            if let revision { complete(at: revision) }
        case .put(let object):
            changed = try change { cache throws(APIError) in try cache.put(object) }.map { [$0] } ?? []
        case .remove(let object):
            changed = try change { cache throws(APIError) in try cache.remove(object) }.map { [$0] } ?? []
        case .advance(let revision):
            state.withLock { $0.cache.advance(to: revision) }
            changed = []
        }
        for waiter in state.withLock({ $0.removeSatisfied(changed) }) { waiter.resume(returning: true) }
    }

    /// Completes a list.
    private func complete(at revision: ResourceVersion) {
        while change({ $0.removeUnlisted() }) != nil {}
        state.withLock { state in
            state.cache.advance(to: revision)
            state.isSynced = true
        }
    }

    /// Changes at most one object of the copy, and calls the handlers before the next object is decoded. Returns its
    /// key; nil if nothing changed.
    @discardableResult
    private func change<Failure: Error>(
        isListed: Bool = false, _ body: (inout ObjectCache) throws(Failure) -> ObjectChange?
    ) throws(Failure) -> ObjectKey? {
        let (change, handlers, readers) = try state.withLock { state throws(Failure) in
            let change: ObjectChange? = try body(&state.cache)
            let readers: [Readers.Entry] = change.map { state.readers.concerned(by: $0, in: state.cache) } ?? []
            return (change, state.handlers, readers)
        }
        guard let change else { return nil }
        func announce(_ change: ObjectChange) {
            for subscriber in handlers where change.filters.contains(subscriber.filter) { subscriber.handler(change) }
            Reads.wake(readers, for: change)
        }
        if isListed { change.steps.forEach(announce) } else { announce(change) }
        return change.key
    }
}

extension Informer.State {
    fileprivate func satisfies(_ condition: Informer.Condition) -> Bool {
        guard isSynced else { return false }
        switch condition {
        case .revision(let revision): return cache.revision >= revision
        case .doomed(let key, let uid): return metadata(key, uid).map(\.isBeingDeleted) ?? true
        case .gone(let key, let uid): return metadata(key, uid) == nil
        }
    }

    private func metadata(_ key: ObjectKey, _ uid: String) -> MetaV1.ObjectMeta? {
        (cache.object(key)?.knownTree.objectMeta).flatMap { $0.uid == uid ? $0 : nil }
    }

    /// - Parameter changed: The objects that have changed since the last call; nil for all.
    fileprivate mutating func removeSatisfied(_ changed: [ObjectKey]?) -> [WaitingTasks.Continuation] {
        guard isSynced else { return [] }
        return waiting.remove(upTo: cache.revision) + waiting.remove(changed, where: satisfies)
    }
}

// MARK: Reading

extension Informer {
    /// Whether the first list is complete.
    public var isSynced: Bool { state.withLock { $0.isSynced } }

    /// Newest revision that the copy contains.
    public var revision: ResourceVersion { state.withLock { $0.cache.revision } }

    public var count: Int { read({ _ in .all }, count: { $0 }) { $0.count } }
    public var keys: [ObjectKey] { read({ _ in .all }, count: { $0.count }) { $0.keys } }

    public func contains(_ key: ObjectKey) -> Bool { stored(key) != nil }

    /// The number of objects with `value` in `index`. Decodes none.
    public func count(_ index: ObjectIndex, _ value: String) -> Int {
        read({ .indexed($0.position(of: index), value) }, count: { $0 }) { $0.count(index, value) }
    }

    /// The first of the values that the fewest objects have in `index`. It is not recorded in the task's ``Reads``.
    public func rarest(_ index: ObjectIndex, among values: [String]) -> String? {
        guard values.count > 1 else { return values.first }
        let counts = state.withLock { state in values.map { state.cache.count(index, $0) } }
        return zip(values, counts).min { $0.1 < $1.1 }?.0
    }

    public func object(_ key: ObjectKey) -> Message? { stored(key)?.knownTree }

    /// All objects, in no particular order. Decodes them all.
    public func objects() -> [Message] { allStored.map(\.knownTree) }

    /// Calls `body` for each object, in no particular order. Only one decoded object is in memory at a time.
    public func forEachObject(_ body: (Message) -> Void) {
        for object in allStored { body(object.knownTree) }
    }

    /// The objects with `value` in `index`, in no particular order; see ``addIndex(_:)``.
    public func objects(_ index: ObjectIndex, _ value: String) -> [Message] {
        read({ .indexed($0.position(of: index), value) }, count: { $0.count }) { $0.objects(index, value) }
            .map(\.knownTree)
    }

    /// The same, as far as `selects` accepts them. Changes of the others wake no reader.
    public func objects(_ index: ObjectIndex, _ value: String, where selects: @escaping @Sendable (Message) -> Bool)
        -> [Message]
    {
        read({ .indexed($0.position(of: index), value) }, count: { $0.count }, where: selects) {
            $0.objects(index, value)
        }.map(\.knownTree).filter(selects)
    }

    /// The digests of the objects with `value` in `index`, in no particular order; see ``addDigest(_:)``.
    ///
    /// - Parameter concerns: Changes of objects that it does not accept wake no reader. Their digests are returned too.
    public func digests<Digest: ObjectDigest>(
        _ type: Digest.Type, _ index: ObjectIndex, _ value: String, concerns: (@Sendable (Message) -> Bool)? = nil
    ) -> [Digest] {
        read({ .indexed($0.position(of: index), value) }, count: { $0.count }, where: concerns) {
            $0.digests(type, index, value)
        }
    }

    public func digest<Digest: ObjectDigest>(_ type: Digest.Type, _ key: ObjectKey) -> Digest? {
        read({ _ in .object(key) }, count: { $0 == nil ? 0 : 1 }) { $0.digest(type, key) }
    }

    private var allStored: [StoredObject] { read({ _ in .all }, count: { $0.count }) { $0.objects() } }

    private func stored(_ key: ObjectKey) -> StoredObject? {
        read({ _ in .object(key) }, count: { $0 == nil ? 0 : 1 }) { $0.object(key) }
    }

    /// Adds the task's ``Reads`` under the same lock, so that no change falls between.
    @inline(__always)
    private func read<Found: Sendable>(
        _ subject: (borrowing ObjectCache) -> Reads.Subject, count: (Found) -> Int,
        where selects: Readers.Selects? = nil, _ find: (inout ObjectCache) -> Found
    ) -> Found {
        let reads: Reads? = Reads.current
        return state.withLock { state in
            let found: Found = find(&state.cache)
            guard let reads else { return found }
            let subject: Reads.Subject = subject(state.cache)
            switch reads.record(subject, of: self, objectCount: count(found), isSelective: selects != nil) {
            case .unchanged: break
            case .toAll: state.readers.add(reads, to: subject, where: nil)
            case .toSelected: state.readers.add(reads, to: subject, where: selects)
            }
            return found
        }
    }

    func remove(_ reads: Reads, from subject: Reads.Subject) {
        state.withLock { $0.readers.remove(reads, from: subject) }
    }

    public func view<Kind: MessageView>(_ kind: Kind.Type, _ key: ObjectKey) -> Kind? {
        object(key).flatMap(Kind.init)
    }

    public func views<Kind: MessageView>(
        _ kind: Kind.Type, _ index: ObjectIndex, _ value: String
    ) -> [Kind] {
        objects(index, value).compactMap(Kind.init)
    }
}

// MARK: Waiting

extension Informer {
    /// Returns when the first list is complete, or the task is cancelled.
    public func waitUntilSynced() async { await wait(for: .revision(ResourceVersion(0)), until: nil) }

    public func shows(_ condition: Condition) -> Bool { state.withLock { $0.satisfies(condition) } }

    /// Returns true when the copy shows `condition`. Returns false when the task is cancelled, or within a second after
    /// the uptime `deadline`.
    @discardableResult
    public func wait(for condition: Condition, until deadline: Duration?) async -> Bool {
        let id = state.withLock { state in
            state.waiterCount += 1
            return state.waiterCount
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let (result, startsChecks): (Bool?, Bool) = state.withLock { state in
                    if state.satisfies(condition) { return (true, false) }
                    if Task.isCancelled { return (false, false) }
                    state.waiting.add(id, continuation, for: condition, until: deadline)
                    return (nil, deadline != nil && !exchange(&state.checksDeadlines, with: true))
                }
                if let result { continuation.resume(returning: result) }
                if startsChecks { Task { [start = time.uptime] in await checkDeadlines(from: start) } }
            }
        } onCancel: {
            state.withLock { $0.waiting.remove(id) }?.resume(returning: false)
        }
    }

    /// One timer serves all waits, since nearly all end within a millisecond.
    private func checkDeadlines(from start: Duration) async {
        var now: Duration = start
        var goesOn: Bool = true
        while goesOn {
            do { try await time.wait(until: now + .seconds(1)) } catch { return }
            now = time.uptime
            let expired: [WaitingTasks.Continuation] = state.withLock { state in
                let expired: [WaitingTasks.Continuation] = state.waiting.remove(expiredAt: now)
                goesOn = state.waiting.hasDeadlines
                state.checksDeadlines = goesOn
                return expired
            }
            for waiter in expired { waiter.resume(returning: false) }
        }
    }
}
