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
/// see their own writes call ``waitUntil(_:)`` first. Each read is recorded in the task's ``Reads``, if it has any.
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
    }

    /// A state of the copy that a task can wait for.
    enum Condition: Sendable {
        case synced
        case revision(ResourceVersion)
        case ended(ObjectKey, WaitingTasks.End)
    }

    public let type: MessageType
    private let reflector: Reflector
    private let state = Mutex(State())

    public init(
        _ type: MessageType, namespace: String? = nil, selection: Selection = Selection(),
        client: any APIClient, time: any TimeSource, logger: Logger
    ) {
        self.type = type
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
        for waiter in state.withLock({ $0.removeSatisfied(changed) }) { waiter.resume() }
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
        switch condition {
        case .synced: return isSynced
        case .revision(let revision): return isSynced && cache.revision >= revision
        case .ended(let key, let end): return isSynced && hasReached(key, end)
        }
    }

    private func hasReached(_ key: ObjectKey, _ end: WaitingTasks.End) -> Bool {
        guard let metadata = cache.object(key)?.knownTree.objectMeta, metadata.uid == end.uid else { return true }
        return !end.isRemoval && metadata.deletionTimestamp != nil
    }

    /// - Parameter changed: The objects that have changed since the last call; nil for all.
    fileprivate mutating func removeSatisfied(_ changed: [ObjectKey]?) -> [WaitingTasks.Continuation] {
        guard isSynced else { return [] }
        return waiting.remove(upTo: cache.revision) + waiting.remove(changed, where: hasReached)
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

    /// Whether any object has a value in `index`.
    public func hasValues(_ index: ObjectIndex) -> Bool {
        read({ _ in .all }, count: { $0 ? 1 : 0 }) { $0.hasValues(index) }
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
    public func digests<Digest: ObjectDigest>(_ type: Digest.Type, _ index: ObjectIndex, _ value: String) -> [Digest] {
        read({ .indexed($0.position(of: index), value) }, count: { $0.count }) { $0.digests(type, index, value) }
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
        where selects: Readers.Selects? = nil, _ find: (borrowing ObjectCache) -> Found
    ) -> Found {
        let reads: Reads? = Reads.current
        return state.withLock { state in
            let found: Found = find(state.cache)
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
    public func waitUntilSynced() async { await wait(for: .synced) }

    /// Returns when the copy contains `revision` or a later one, or the task is cancelled.
    ///
    /// The revision must be that of a write to this resource. Revisions of other resources may take long to appear.
    public func waitUntil(_ revision: ResourceVersion) async {
        await wait(for: .revision(revision))
    }

    /// Returns when the copy shows that the object with this uid is gone or being deleted.
    public func waitUntilDoomed(_ key: ObjectKey, uid: String) async {
        await wait(for: .ended(key, WaitingTasks.End(uid: uid, isRemoval: false)))
    }

    /// Returns when the copy shows that the object with this uid is gone.
    public func waitUntilGone(_ key: ObjectKey, uid: String) async {
        await wait(for: .ended(key, WaitingTasks.End(uid: uid, isRemoval: true)))
    }

    private func wait(for condition: Condition) async {
        let id = state.withLock { state in
            state.waiterCount += 1
            return state.waiterCount
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isDone = state.withLock { state in
                    if Task.isCancelled || state.satisfies(condition) { return true }
                    switch condition {
                    case .synced: state.waiting.add(id, continuation, for: ResourceVersion(0))
                    case .revision(let revision): state.waiting.add(id, continuation, for: revision)
                    case .ended(let key, let end): state.waiting.add(id, continuation, for: key, end)
                    }
                    return false
                }
                if isDone { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.waiting.remove(id) }?.resume()
        }
    }
}
