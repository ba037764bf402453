import APIErrors
import Store
import StoreCore
import Synchronization
import Wire

/// Distributes changes to all watches. Has a single watch on the store.
package final class WatchHub: Sendable {
    let layout: KeyLayout
    /// Built-in types by the part of their keys after the cluster: `core/pods`.
    private let types: [String: MessageType]
    private let resources: ServedResources
    /// The source of all changes.
    let store: Store
    /// Whether the store has all changes of the cluster.
    let confirmation: Mutex<ReadConfirmation> = Mutex(ReadConfirmation())
    let labels: LabelIndexes
    let changes: ChangeIndex = ChangeIndex()
    private let fanOut: FanOut = FanOut()
    private let state: Mutex<State>
    private let unreadable: Mutex<UnreadableObjects>
    /// What this process has encoded and is writing, by the fingerprint of its key.
    private let ownWrites = Mutex<[UInt64: EncodedObject]>([:])
    /// Held while observers are called, so that they get the versions of an object in order.
    private let delivery = Mutex(())
    private let reporter = Mutex<Reporter?>(nil)
    private let configurationChanges = Atomic<UInt64>(0)

    /// Each access to a bare closure in a `Mutex` wraps it in another one, which is never freed.
    private struct Reporter { let report: @Sendable (String) -> Void }

    private struct State {
        /// New sessions receive all changes after this revision.
        var position: Revision
        /// Observers and the fan-out have received all changes up to this revision.
        var offered: Revision
        var lastChanges: LastChanges
        /// By ``Subject/id``.
        var sessions: [ObjectIdentifier: SessionIndex] = [:]
        /// The sessions with a timer.
        var timed: SessionIndex.Sessions = [:]
        var isTicking = false
        /// The sessions that get a bookmark when `offered` has reached a revision.
        var bookmarks: [(revision: Revision, sessions: SessionIndex.Sessions)] = []
        var storeWatch: WatchID?
        /// Why sessions and observers receive no more changes; nil if they do.
        var problem: String?
        /// Whether observers lack the newest version of an object, because it cannot be decrypted.
        var areCachesBehind = false
        var observers: [ObjectIdentifier: [@Sendable (ObjectEvent) -> Void]] = [:]
    }

    /// The kind of the objects in a collection: a built-in type, or a custom kind with all its versions.
    enum Subject {
        case builtIn(MessageType)
        case custom(CustomKind)

        var id: ObjectIdentifier {
            switch self {
            case .builtIn(let type): ObjectIdentifier(type)
            case .custom(let kind): ObjectIdentifier(kind)
            }
        }

        /// The type in which new objects are stored.
        var type: MessageType {
            switch self {
            case .builtIn(let type): type
            case .custom(let kind): kind.storage
            }
        }
    }

    init(store: Store, layout: KeyLayout, resources: ServedResources) throws {
        self.layout = layout
        self.store = store
        self.resources = resources
        labels = LabelIndexes(store, layout)
        var types: [String: MessageType] = [:]
        for type in Schema.resourceTypes where Conversion(of: type) == nil {
            guard let resource = type.resource else { continue }
            let name = layout.collection(type, resource, namespace: nil)
            types[String(decoding: name.dropFirst(layout.prefix.count).dropLast(), as: UTF8.self)] = type
        }
        self.types = types
        let start = store.revision
        state = Mutex(State(position: start, offered: start, lastChanges: LastChanges(since: start)))
        unreadable = Mutex(UnreadableObjects(Readability(start: start, types: types.values)))
        for (key, revision) in try resources.load(.store(store), layout, at: start) {
            try recordUncached(key, revision)
        }
        let watch = try store.watch(layout.all, from: start.next, previousValues: true) { [weak self] result in
            guard let self else { return }
            delivery.withLock { _ in self.receive(result) }
        }
        state.withLock { $0.storeWatch = watch }
        // Until this ends, each list checks the same objects again, and so does each reader of it.
        Task.detached(priority: .high) { [weak self] in await self?.checkStart(through: start) }
    }

    /// Why sessions and observers do not receive all changes; nil if they do.
    package var problem: String? {
        let isIncomplete = uncachedKey != nil
        return state.withLock { $0.problem ?? ($0.areCachesBehind || isIncomplete ? Self.cachesBehind : nil) }
    }

    private static let cachesBehind =
        "the caches lack objects that this member cannot decrypt: give it the --encryption-provider-config of the "
        + "others, and check the KMS plugin"

    /// Grows with each change of a ``ConfigurationGeneration``, after the caches have it and before it is acknowledged.
    package var generation: UInt64 { configurationChanges.load(ordering: .acquiring) }

    /// Observers have received all changes up to `offered`, and none after `begun`.
    var progress: (offered: Revision, begun: Revision) { state.withLock { ($0.offered, $0.position) } }

    /// Lets ``progress`` pass the revisions that have changed no object.
    func requestProgress() {
        if let watch = state.withLock({ $0.storeWatch }) { store.requestProgress(watch) }
    }

    func requestBookmarks(for sessions: [WatchSession], at revision: Revision) {
        let byID: SessionIndex.Sessions = Dictionary(uniqueKeysWithValues: sessions.map { (ObjectIdentifier($0), $0) })
        let isAhead: Bool = state.withLock { state in
            state.bookmarks.append((revision, byID))
            return revision > state.position
        }
        if isAhead { requestProgress() }
        sendBookmarks()
    }

    private func sendBookmarks() {
        let due: [FanOut.Delivery] = state.withLock { state in
            let offered: Revision = state.offered
            defer { state.bookmarks.removeAll { $0.revision <= offered } }
            return state.bookmarks.filter { $0.revision <= offered }
                .map { FanOut.Delivery(sessions: $0.sessions, step: .bookmark(offered)) }
        }
        fanOut.send(due)
    }

    /// Adds a session. It receives every change after `liveAfter`. Its kind has none between `lastChange` and that.
    func add(_ session: WatchSession) -> (lastChange: Revision, liveAfter: Revision) {
        state.withLock { state in
            state.sessions[session.subject, default: SessionIndex()].add(session)
            if session.isTimed { state.timed[ObjectIdentifier(session)] = session }
            if session.isTimed, !state.isTicking {
                state.isTicking = true
                startTicking()
            }
            return (state.lastChanges[session.subject], state.position)
        }
    }

    func remove(_ session: WatchSession) {
        state.withLock { state in
            state.sessions[session.subject]?.remove(session)
            state.timed[ObjectIdentifier(session)] = nil
            if state.sessions[session.subject]?.isEmpty == true { state.sessions[session.subject] = nil }
        }
    }

    /// Calls `observer` for every change of the types, before the write that caused it is acknowledged.
    package func observe(_ types: [MessageType], _ observer: @escaping @Sendable (ObjectEvent) -> Void) {
        state.withLock { state in
            for type in types { state.observers[ObjectIdentifier(type), default: []].append(observer) }
        }
    }

    /// Whether operations may see objects of a kind without reading the store.
    func isCached(_ type: MessageType) -> Bool {
        ConfigurationGeneration.counts(type) || state.withLock { $0.observers[ObjectIdentifier(type)] != nil }
    }

    /// Ends every watch when the server stops.
    package func endAll() {
        for session in state.withLock({ $0.sessions.values.flatMap(\.all) }) { session.end() }
    }

    /// Ends the watches of other processes, which can continue on another member.
    func endRemote() {
        for session in state.withLock({ $0.sessions.values.flatMap(\.all) }) where !session.isInProcess {
            session.end()
        }
    }

    /// Distributes changes to observers and sessions. Called on the store's thread.
    private func receive(_ result: Result<WatchBatch, StoreError>) {
        guard case .success(let batch) = result else {
            state.withLock { $0.problem = "the caches no longer follow the store" }
            return endAll()
        }
        if store.isCopy { expireSessions(before: store.incompleteThrough) }
        var events: [ObjectEvent] = []
        var changedKinds: [CustomKind] = []
        // Kinds with a change from or to an unreadable version, which sessions cannot show.
        var hidden: Set<ObjectIdentifier> = []
        for change in batch.events {
            if store.lacksEncryption(change.entry) { unreadable.withLock { $0.add(unencrypted: change.entry.key) } }
            guard let event = newEvent(change, hiding: &hidden) else { continue }
            events.append(event)
            // Done before the next event, which may be the first object of the kind.
            if let kind = define(by: event, at: change.entry.key) { changedKinds.append(kind) }
        }
        unreadable.withLock { $0.record(checkedThrough: batch.through) }
        labels.apply(batch.events)
        // A session must receive all events of a revision together.
        let bySubject = Dictionary(grouping: events, by: \.subject)
        let (concerned, outdated) = state.withLock { state in
            state.position = batch.through
            for subject in bySubject.keys { state.lastChanges.record(subject, at: batch.through) }
            for subject in hidden { state.lastChanges.record(subject, at: batch.through) }
            let concerned = bySubject.map { subject, events in
                let sessions = hidden.contains(subject) ? nil : state.sessions[subject]
                return (events, state.observers[subject] ?? [], sessions?.deliveries(of: events) ?? [])
            }
            let outdated = (changedKinds.map { ObjectIdentifier($0) } + hidden).flatMap { subject in
                state.sessions[subject]?.endings ?? []
            }
            return (concerned, outdated)
        }
        for (events, observers, deliveries) in concerned {
            for observer in observers { for event in events { observer(event) } }
            fanOut.send(deliveries)
        }
        if !hidden.isEmpty || bySubject.values.contains(where: ConfigurationGeneration.isEnded) {
            configurationChanges.add(1, ordering: .releasing)
        }
        unreadable.withLock { for change in batch.events { $0.record(delivered: change.entry.key) } }
        // The clients start a new watch with the changed definition.
        fanOut.send(outdated)
        state.withLock { $0.offered = batch.through }
        sendBookmarks()
        report()
    }

    /// Fails all sessions if the changes that come next are not all that there have been up to `start`.
    private func expireSessions(before start: Revision) {
        let (position, sessions) = state.withLock { state in
            (state.position, state.position < start ? state.sessions.values.flatMap(\.all) : [])
        }
        for session in sessions {
            session.fail(.tooOldResourceVersion(requested: position.number, oldest: start.number))
        }
    }

    /// Applies the change of a CustomResourceDefinition. Returns the kind whose watches must end.
    private func define(by event: ObjectEvent, at key: @autoclosure () -> [UInt8]) -> CustomKind? {
        guard event.type === ServedResources.definitionType else { return nil }
        // The kind may have had changes while it was not served.
        state.withLock { $0.lastChanges = LastChanges(since: max($0.position, event.revision)) }
        return resources.setDefinition(event.object, name: layout.objectName(of: key()).name)
    }

    /// Returns the kind of the objects in a collection; nil if it is not served.
    private func subject(of collection: [UInt8]) -> Subject? {
        let name = String(decoding: collection, as: UTF8.self)
        return types[name].map(Subject.builtIn) ?? resources.current.kind(collection: name).map(Subject.custom)
    }

    /// Reads the objects of changes from the log. Returns nil if an old or a new version cannot be read.
    func events(_ changes: some Sequence<PastChange>) -> [ObjectEvent]? {
        let known = readability
        var events: [ObjectEvent] = []
        for change in changes {
            let key = change.key
            guard let name = layout.collectionName(of: key), let subject = self.subject(of: name) else { continue }
            let object = change.object
            for case let version? in [object, change.previous] {
                guard version.withValue({ known.problem(of: $0, as: subject.type, version.modRevision) }) == nil
                else { return nil }
                if case .custom(let kind) = subject, version.withValue({ kind.isOfRemovedVersion($0) }) { return nil }
            }
            guard object != nil || change.previous != nil else { continue }
            let value = object?.value
            events.append(
                ObjectEvent(
                    type: subject.type, subject: subject.id, revision: change.revision,
                    namespace: namespace(key, subject.type, collection: name), object: value,
                    previous: change.isSelectedAlike ? value : change.previous?.value))
        }
        return events
    }

    /// Checks and converts a new change of the store. Returns nil for an unreadable version: observers keep the last
    /// readable one.
    ///
    /// - Parameter hidden: Gets the kind if the old or the new version is unreadable.
    private func newEvent(_ change: WatchEvent, hiding hidden: inout Set<ObjectIdentifier>) -> ObjectEvent? {
        let key = change.entry.key
        guard let name = layout.collectionName(of: key) else { return nil }
        let subject = self.subject(of: name)
        let own: EncodedObject? = ownWrite(of: change, key, subject?.type)
        let readable = subject.flatMap { readableValue(replacedBy: change, $0) }
        let (object, isCanonical, problem) = check(change, own, subject?.type, previous: readable)
        let (previous, wasUnreadable) = unreadable.withLock { unreadable in
            let earlier = unreadable.remove(key)
            let previous = earlier == nil ? readable : earlier?.cached ?? (change.isDelete ? readable : nil)
            if !isCanonical, let subject { unreadable.record(irregular: ObjectIdentifier(subject.type)) }
            if let problem {
                add(.init(revision: change.revision, cached: previous), at: key, in: name, to: &unreadable)
                if !problem.isEncrypted { report(problem, at: key, subject?.type, to: &unreadable) }
            }
            return (previous, earlier != nil || (change.previous != nil && readable == nil))
        }
        guard let subject else { return nil }
        if problem != nil || wasUnreadable { hidden.insert(subject.id) }
        guard problem == nil, object != nil || previous != nil else { return nil }
        return ObjectEvent(
            type: subject.type, subject: subject.id, revision: change.revision,
            namespace: namespace(key, subject.type, collection: name), object: object, previous: previous,
            isCanonical: change.isDelete ? !wasUnreadable && wasCanonical(before: change, subject.type) : isCanonical,
            json: wasUnreadable ? nil : own?.json)
    }

    private func wasCanonical(before change: WatchEvent, _ type: MessageType) -> Bool {
        guard let replaced = change.previous else { return false }
        let known: Readability = readability
        return replaced.withValue { known.isCanonical($0, as: type, replaced.modRevision, readAt: nil) }
    }

    /// Returns the version before a new change; nil if there is none, or it cannot be read.
    private func readableValue(replacedBy change: WatchEvent, _ subject: Subject) -> [UInt8]? {
        guard let replaced = change.previous else { return nil }
        let known = unreadable.withLock { unreadable in
            // The replaced version may be of the same batch.
            unreadable.record(checkedThrough: Revision(change.revision.number - 1))
            return unreadable.known
        }
        if known.mayMiss(replaced: replaced.modRevision),
            !replaced.withValue({ Readability.check($0, as: subject.type).isCanonical })
        {
            unreadable.withLock { $0.record(irregular: subject.id) }
        }
        let problem = replaced.withValue { known.problem(of: $0, as: subject.type, replaced.modRevision) }
        return problem == nil ? replaced.value : nil
    }

    private func namespace(_ key: [UInt8], _ type: MessageType, collection: [UInt8]) -> String {
        guard type.resource?.isNamespaced == true else { return "" }
        let rest = key.dropFirst(layout.prefix.count + collection.count + 1)
        return String(decoding: rest.prefix { $0 != UInt8(ascii: "/") }, as: UTF8.self)
    }

    /// Sends bookmarks and checks timeouts every second, while there are watches over HTTP.
    private func startTicking() {
        Task { [weak self] in
            while true {
                do { try await Task.sleep(for: .seconds(1)) } catch { return }
                guard let self, self.tick() else { return }
            }
        }
    }

    /// Returns false if there is no session with a timer.
    private func tick() -> Bool {
        let (sessions, offered) = state.withLock { state in
            if state.timed.isEmpty { state.isTicking = false }
            return (state.timed, state.offered)
        }
        fanOut.send([FanOut.Delivery(sessions: sessions, step: .tick(offered))])
        return !sessions.isEmpty
    }
}

// MARK: Objects that cannot be decoded

extension WatchHub {
    /// The versions that can be decoded, as currently known.
    var readability: Readability { unreadable.withLock { $0.known } }

    /// Whether a list of keys with this prefix may meet an object that cannot be read.
    func mayHaveUnreadable(below prefix: [UInt8]) -> Bool {
        unreadable.withLock { unreadable in
            // Others write to etcd, so its copy often begins with such objects.
            if store.isCopy, unreadable.known.startCheckedAt == nil { return true }
            guard !unreadable.collections.isEmpty, let name = layout.collectionName(of: prefix) else { return false }
            return unreadable.collections.contains(name)
        }
    }

    /// The number of stored objects that cannot be read.
    var unreadableCount: Int { unreadable.withLock { $0.present.count } }

    var unreadableKeys: [[UInt8]] { unreadable.withLock { Array($0.present.keys) } }

    /// The key of one of the objects that caches have lacked since the start; nil if they are complete.
    var uncachedKey: [UInt8]? { unreadable.withLock { $0.uncached.first } }

    /// Records that a cache has skipped an encrypted version. Its observer gets it when it can be decrypted.
    func recordUncached(_ key: [UInt8], _ revision: Revision) throws(StoreError) {
        guard let name = layout.collectionName(of: key) else { return }
        try unreadable.withLock { unreadable throws(StoreError) in
            // The observer gets a later version like any change.
            guard try store.modRevision(of: key) == revision else { return }
            add(.init(revision: revision), at: key, in: name, to: &unreadable)
            unreadable.record(uncached: key)
        }
    }

    /// Calls `report` for each object that cannot be decoded, including those already found.
    func onUnreadable(_ report: @escaping @Sendable (String) -> Void) {
        reporter.withLock { $0 = Reporter(report: report) }
        self.report()
    }

    func report(_ line: String) { reporter.withLock { $0 }?.report(line) }

    private func report() {
        guard let report = reporter.withLock({ $0 })?.report else { return }
        for line in unreadable.withLock({ $0.drainLines() }) { report(line) }
    }

    /// Runs a write of an object that this process has encoded, which then needs no check when the store reports it.
    /// If it needs one at all, that runs on the caller's thread.
    func writing<Result>(
        _ object: EncodedObject, at key: [UInt8], to storage: ObjectStorage,
        _ write: () async throws(StoreError) -> Result
    ) async throws(StoreError) -> Result {
        var object: EncodedObject = object
        // It may have a provisional revision.
        if case .batch = storage { object.json = nil }
        let place = try beginWriting(object, at: key)
        defer {
            if case .store = storage {
                endWriting(at: place)
            } else {
                storage.whenSettled { [self] in endWriting(at: place) }
            }
        }
        return try await write()
    }

    private func endWriting(at place: UInt64) { ownWrites.withLock { $0[place] = nil } }

    /// Returns the object's place among the own writes.
    private func beginWriting(_ object: EncodedObject, at key: [UInt8]) throws(StoreError) -> UInt64 {
        var object = object
        if !object.isCanonical, !object.isValidCustom {
            let (isCanonical, problem) = Budget.suspended {
                object.bytes.withRawSpan { Readability.check($0, as: object.type) }
            }
            guard problem == nil else { throw .unsupported }
            object.isCanonical = isCanonical
        }
        let place = key.fingerprint
        ownWrites.withLock { [object] in $0[place] = object }
        return place
    }

    /// Runs the removal of an object. If this process has just written it, both events share its JSON.
    func removing(
        _ object: EncodedObject, at key: [UInt8], from storage: ObjectStorage,
        _ remove: () async throws(StoreError) -> Revision
    ) async throws(StoreError) -> Revision {
        try await object.json == nil ? remove() : writing(object, at: key, to: storage, remove)
    }

    /// Returns the version that a change writes or removes, if this process has encoded it.
    private func ownWrite(of change: WatchEvent, _ key: [UInt8], _ type: MessageType?) -> EncodedObject? {
        guard let own = ownWrites.withLock({ $0[key.fingerprint] }), own.type === type,
            let version = change.isDelete ? change.previous : change.entry
        else { return nil }
        return version.withValue { $0.hasSameBytes(as: own.bytes) } ? own : nil
    }

    /// Reads and checks the new version of an object; nil for a deletion.
    private func check(
        _ change: WatchEvent, _ own: EncodedObject?, _ type: MessageType?, previous: [UInt8]?
    ) -> (object: [UInt8]?, isCanonical: Bool, problem: ReadProblem?) {
        guard !change.isDelete else { return (nil, true, nil) }
        if let own { return (own.bytes, own.isCanonical, nil) }
        let object: [UInt8] = change.entry.value
        // The leader changes only the end of a quota.
        if let type, let previous, let replaced = change.previous?.modRevision,
            previous.withRawSpan({ readability.isCanonical($0, as: type, replaced, readAt: nil) }),
            ObjectCodec.isCanonical(object, as: type, after: previous)
        {
            return (object, true, nil)
        }
        let (isCanonical, problem) = object.withRawSpan { Readability.check($0, as: type) }
        return (object, isCanonical, problem)
    }

    private func add(
        _ object: UnreadableObjects.Object, at key: [UInt8], in collection: [UInt8],
        to unreadable: inout UnreadableObjects
    ) {
        unreadable.add(object, at: key, in: collection, compacted: store.compactedRevision)
        guard !unreadable.isRetrying else { return }
        unreadable.isRetrying = true
        Task { [weak self] in
            while true {
                let began = ContinuousClock.now
                guard await self?.retryUnreadable() == true else { return }
                // Many objects must not occupy a processor.
                do { try await Task.sleep(for: max(.seconds(1), began.duration(to: .now) * 10)) } catch { return }
            }
        }
    }

    private func report(
        _ problem: ReadProblem, at key: [UInt8], _ type: MessageType?, to unreadable: inout UnreadableObjects
    ) {
        unreadable.report(problem, at: key) { line(key, type, problem) }
    }

    /// Reads the unreadable objects again, since keys may have arrived. Returns false if none is left.
    private func retryUnreadable() async -> Bool {
        let objects = unreadable.withLock { $0.present }
        var isNewest = true
        if objects.values.contains(where: { !$0.isReported }) {
            do throws(StoreError) { try await store.confirmNewest() } catch { isNewest = false }
        }
        var areCachesBehind = false
        for (key, object) in objects {
            let entry: StoredEntry?
            // The store is closed, or reports its damage itself.
            do throws(StoreError) { entry = try store.get(key) } catch { return false }
            guard let entry, entry.modRevision == object.revision else { continue }
            let subject = layout.collectionName(of: key).flatMap(subject(of:))
            guard let problem = entry.withValue({ Readability.check($0, as: subject?.type).problem }) else {
                delivery.withLock { _ in deliver(recovered: entry, subject) }
                continue
            }
            guard isNewest || object.isReported else { continue }
            let isCached = subject.map(isCached) ?? false
            if isCached, problem.isEncrypted { areCachesBehind = true }
            unreadable.withLock { unreadable in
                guard unreadable.present[key]?.revision == object.revision else { return }
                report(problem, at: key, subject?.type, to: &unreadable)
                // A read of the own log waits for a key management service, so only caches are worth a retry.
                if case .encrypted(let value) = problem, value.provider == "kms", !isCached, !store.isCopy,
                    !unreadable.uncached.contains(key)
                {
                    unreadable.remove(key)
                }
            }
        }
        state.withLock { [areCachesBehind] in $0.areCachesBehind = areCachesBehind }
        report()
        return unreadable.withLock { unreadable in
            unreadable.isRetrying = areCachesBehind || !unreadable.present.isEmpty
            return unreadable.isRetrying
        }
    }

    private func isCached(_ subject: Subject) -> Bool {
        subject.type === ServedResources.definitionType || state.withLock { $0.observers[subject.id] != nil }
    }

    /// Gives observers a version that has become readable. Sessions need none: they have ended, and lists have failed.
    private func deliver(recovered entry: StoredEntry, _ subject: Subject?) {
        let key = entry.key
        let earlier = unreadable.withLock { $0.present[key]?.revision == entry.modRevision ? $0.remove(key) : nil }
        guard let earlier, let subject, let name = layout.collectionName(of: key) else { return }
        let event = ObjectEvent(
            type: subject.type, subject: subject.id, revision: entry.modRevision,
            namespace: namespace(key, subject.type, collection: name), object: entry.value, previous: earlier.cached)
        if let kind = define(by: event, at: key) {
            for session in state.withLock({ $0.sessions[ObjectIdentifier(kind)]?.all ?? [] }) { session.end() }
        }
        for observer in state.withLock({ $0.observers[subject.id] ?? [] }) { observer(event) }
        configurationChanges.add(1, ordering: .releasing)
        unreadable.withLock { $0.record(delivered: key) }
    }

    /// Checks the objects from before the first change that the hub receives.
    private func checkStart(through start: Revision) async {
        var next: KeyRange? = layout.all
        while let page = next {
            do throws(StoreError) { next = try checkPage(page, through: start) } catch {
                // The store reports a damaged log. Lists continue to decode each object.
                return
            }
            report()
            await Task.yield()
        }
        let end = store.revision
        unreadable.withLock { $0.record(startCheckedAt: end) }
    }

    /// Returns the range after the page; nil at the end.
    private func checkPage(
        _ page: KeyRange, through start: Revision
    ) throws(StoreError) -> KeyRange? {
        var last: [UInt8] = []
        var found: [(key: [UInt8], type: MessageType?, revision: Revision, problem: ReadProblem)] = []
        let summary = try store.withRange(page, limit: Self.checkedAtOnce) { key, value, version in
            last = key.array
            guard version.modRevision <= start else { return }
            let type = layout.collectionName(of: last).flatMap(subject(of:))?.type
            let (isCanonical, problem) = Readability.check(value, as: type)
            if !isCanonical, let type { unreadable.withLock { $0.record(irregular: ObjectIdentifier(type)) } }
            if let problem { found.append((last, type, version.modRevision, problem)) }
        }
        for (key, type, revision, problem) in found {
            guard let name = layout.collectionName(of: key) else { continue }
            try unreadable.withLock { unreadable throws(StoreError) in
                // A later change waits for the lock and then replaces this entry.
                guard try store.modRevision(of: key) == revision else { return }
                add(.init(revision: revision), at: key, in: name, to: &unreadable)
                report(problem, at: key, type, to: &unreadable)
            }
        }
        return summary.hasMore ? KeyRange(from: last + [0], to: page.end) : nil
    }

    private static let checkedAtOnce = 256

    /// Returns a message with the object's name and the command that removes it.
    private func line(_ key: [UInt8], _ type: MessageType?, _ problem: ReadProblem) -> String {
        guard let type else { return "\(String(decoding: key, as: UTF8.self)) cannot be decoded (\(problem))" }
        let name = layout.objectName(of: key)
        let path = Self.path(of: type, name)
        let object = [name.namespace, name.name].compactMap { $0 }.joined(separator: "/")
        return "the stored \(type.resource?.name ?? type.kind) \(object) cannot be decoded (\(problem)), so "
            + "lists with it fail; to remove it: kubectl delete --raw "
            + "'\(path)?ignoreStoreReadErrorWithClusterBreakingPotential=true'"
    }

    private static func path(of type: MessageType, _ name: KeyLayout.ObjectName) -> String {
        let root = type.group.isEmpty ? "/api/\(type.version)" : "/apis/\(type.group)/\(type.version)"
        let namespace = name.namespace.map { "/namespaces/\($0)" } ?? ""
        return "\(root)\(namespace)/\(type.resource?.name ?? "")/\(name.name)"
    }
}
