import APIErrors
import Store
import StoreCore
import Synchronization
import Wire

/// Distributes changes to all watches. Has a single watch on the store.
package final class WatchHub: Sendable {
    let layout: KeyLayout
    /// Built-in types by the part of their keys after the cluster: `core/pods`.
    private let types: [[UInt8]: MessageType]
    private let resources: ServedResources
    /// The source of all changes.
    let store: Store
    private let state: Mutex<State>
    private let unreadable: Mutex<UnreadableObjects>
    /// What this process has encoded and is writing, by the fingerprint of its key.
    private let ownWrites = Mutex<[UInt64: EncodedObject]>([:])
    private let reporter = Mutex<(@Sendable (String) -> Void)?>(nil)

    private struct State {
        /// New sessions receive all changes after this revision.
        var position: Revision
        /// The sessions have received all changes up to this revision.
        var offered: Revision
        /// By ``Subject/id``.
        var sessions: [ObjectIdentifier: [ObjectIdentifier: WatchSession]] = [:]
        var isTicking = false
        /// Why sessions and observers receive no more changes; nil if they do.
        var problem: String?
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
        var types: [[UInt8]: MessageType] = [:]
        for type in Schema.resourceTypes where Conversion(of: type) == nil {
            guard let resource = type.resource else { continue }
            let name = layout.collection(type, resource, namespace: nil)
            types[Array(name.dropFirst(layout.prefix.count).dropLast())] = type
        }
        self.types = types
        let start = store.revision
        state = Mutex(State(position: start, offered: start))
        unreadable = Mutex(UnreadableObjects(Readability(start: start, types: types.values)))
        try resources.load(.store(store), layout, at: start)
        _ = try store.watch(layout.all, from: start.next, previousValues: true) { [weak self] result in
            self?.receive(result)
        }
        // Until this ends, each list checks the same objects again, and so does each reader of it.
        Task.detached(priority: .high) { [weak self] in await self?.checkStart(through: start) }
    }

    /// Why sessions and observers do not receive all changes; nil if they do.
    package var problem: String? { state.withLock { $0.problem } }

    /// Adds a session. It receives every change after the returned revision.
    func add(_ session: WatchSession) -> Revision {
        state.withLock { state in
            state.sessions[session.subject, default: [:]][ObjectIdentifier(session)] = session
            if session.isTimed, !state.isTicking {
                state.isTicking = true
                startTicking()
            }
            return state.position
        }
    }

    func remove(_ session: WatchSession) {
        state.withLock { state in
            _ = state.sessions[session.subject]?.removeValue(forKey: ObjectIdentifier(session))
            if state.sessions[session.subject]?.isEmpty == true { state.sessions[session.subject] = nil }
        }
    }

    /// Calls `observer` for every change of the types, before the write that caused it is acknowledged.
    package func observe(_ types: [MessageType], _ observer: @escaping @Sendable (ObjectEvent) -> Void) {
        state.withLock { state in
            for type in types { state.observers[ObjectIdentifier(type), default: []].append(observer) }
        }
    }

    /// Ends every watch when the server stops.
    package func endAll() {
        for session in state.withLock({ $0.sessions.values.flatMap(\.values) }) { session.end() }
    }

    /// Distributes changes to observers and sessions. Called on the store's thread.
    private func receive(_ result: Result<WatchBatch, StoreError>) {
        guard case .success(let batch) = result else {
            state.withLock { $0.problem = "the caches no longer follow the store" }
            return endAll()
        }
        var events: [ObjectEvent] = []
        var changedKinds: [CustomKind] = []
        // Kinds of which this member cannot decrypt a new object.
        var hidden: Set<ObjectIdentifier> = []
        for change in batch.events {
            if let subject = undecryptable(change) {
                hidden.insert(subject)
                unreadable.withLock { $0.record(irregular: subject) }
                continue
            }
            if store.lacksEncryption(change.entry) { unreadable.withLock { $0.add(unencrypted: change.entry.key) } }
            guard let event = self.event(change, isNew: true) else { continue }
            events.append(event)
            // Done before the next event, which may be the first object of the kind.
            guard event.type === ServedResources.definitionType else { continue }
            let name = layout.objectName(of: change.entry.key).name
            if let kind = resources.setDefinition(event.object, name: name) { changedKinds.append(kind) }
        }
        unreadable.withLock { $0.record(checkedThrough: batch.through) }
        // A session must receive all events of a revision together.
        let bySubject = Dictionary(grouping: events, by: \.subject)
        let (concerned, outdated) = state.withLock { state in
            state.position = batch.through
            let concerned = bySubject.map { subject, events in
                let sessions = hidden.contains(subject) ? nil : state.sessions[subject]
                return (events, state.observers[subject] ?? [], sessions ?? [:])
            }
            let outdated = (changedKinds.map { ObjectIdentifier($0) } + hidden).flatMap { subject in
                state.sessions[subject].map { Array($0.values) } ?? []
            }
            return (concerned, outdated)
        }
        for (events, observers, sessions) in concerned {
            for observer in observers { for event in events { observer(event) } }
            for session in sessions.values { session.offer(events) }
        }
        // The clients start a new watch with the changed definition.
        for session in outdated { session.end() }
        state.withLock { $0.offered = batch.through }
        report()
    }

    /// Returns the kind of a new object that cannot be decrypted, and has it looked at; nil for other changes.
    private func undecryptable(_ change: WatchEvent) -> ObjectIdentifier? {
        let key = change.entry.key
        guard change.entry.withValue({ EncryptedValue($0) }) != nil, let name = layout.collectionName(of: key)
        else { return nil }
        let suspect = UnreadableObjects.Suspect(revision: change.revision, kind: subject(of: name)?.id)
        if unreadable.withLock({ $0.add(suspect: suspect, at: key) }) {
            Task { [weak self] in await self?.checkSuspects() }
        }
        return suspect.kind
    }

    /// Reports new objects that cannot be decrypted, if they are still there once this member has everything that is
    /// committed.
    private func checkSuspects() async {
        while true {
            do throws(StoreError) { try await store.confirmNewest() } catch {
                guard error == .noLeader || error == .overloaded else { return }
                continue
            }
            let suspects = unreadable.withLock { $0.suspects }
            guard !suspects.isEmpty else { return report() }
            for (key, suspect) in suspects {
                let entry: StoredEntry?
                do throws(StoreError) { entry = try store.get(key) } catch { return }
                let encrypted = entry?.withValue { EncryptedValue($0) }
                unreadable.withLock { unreadable in
                    if let encrypted { unreadable.add(undecryptable: key, encrypted) }
                    unreadable.remove(suspect: suspect, at: key)
                }
                guard encrypted != nil, let kind = suspect.kind else { continue }
                state.withLock { state in
                    guard state.observers[kind] != nil else { return }
                    state.problem =
                        "the caches lack objects that this member cannot decrypt: restart it with the "
                        + "--encryption-provider-config of the others"
                }
            }
        }
    }

    /// Returns the kind of the objects in a collection; nil if it is not served.
    private func subject(of collection: [UInt8]) -> Subject? {
        if let type = types[collection] { return .builtIn(type) }
        return resources.current.kind(collection: String(decoding: collection, as: UTF8.self))
            .map(Subject.custom)
    }

    /// Reads the objects of changes from the log.
    func events(_ changes: some Sequence<WatchEvent>) -> [ObjectEvent] {
        changes.compactMap { event($0, isNew: false) }
    }

    /// Converts a change of the store. An object that cannot be decoded is treated as missing.
    private func event(_ change: WatchEvent, isNew: Bool) -> ObjectEvent? {
        let key = change.entry.key
        guard let name = layout.collectionName(of: key), let subject = self.subject(of: name)
        else { return nil }
        let type = subject.type
        let known = readability
        let previous = change.previous.flatMap { entry in
            entry.withValue { known.isReadable($0, as: type, entry.modRevision) } ? entry.value : nil
        }
        if isNew, let replaced = change.previous, known.mayMiss(replaced: replaced.modRevision),
            !replaced.withValue({ Readability.check($0, as: type).isCanonical })
        {
            unreadable.withLock { $0.record(irregular: subject.id) }
        }
        let object = change.isDelete ? nil : change.entry.value
        let (isReadable, isCanonical) =
            isNew
            ? check(key, object, type, change.revision)
            : (change.entry.withValue { known.isReadable($0, as: type, change.revision) }, false)
        guard isReadable && object != nil || previous != nil else { return nil }
        return ObjectEvent(
            type: type, subject: subject.id, revision: change.revision,
            namespace: namespace(key, type, collection: name), object: isReadable ? object : nil,
            previous: previous, isCanonical: isCanonical)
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
            let timed = state.sessions.values.flatMap(\.values).filter(\.isTimed)
            if timed.isEmpty { state.isTicking = false }
            return (timed, state.offered)
        }
        for session in sessions { session.tick(offered) }
        return !sessions.isEmpty
    }
}

// MARK: Objects that cannot be decoded

extension WatchHub {
    /// The versions that can be decoded, as currently known.
    var readability: Readability { unreadable.withLock { $0.known } }

    /// Whether there are, or were, objects that cannot be decrypted.
    var hasUndecryptable: Bool { unreadable.withLock { $0.hasUndecryptable } }

    /// The number of stored objects that cannot be decoded.
    var unreadableCount: Int { unreadable.withLock { $0.count } }

    /// Calls `report` for each object that cannot be decoded, including those already found.
    func onUnreadable(_ report: @escaping @Sendable (String) -> Void) {
        reporter.withLock { $0 = report }
        self.report()
    }

    private func report() {
        guard let report = reporter.withLock({ $0 }) else { return }
        for line in unreadable.withLock({ $0.drainLines() }) { report(line) }
    }

    /// Runs a write of an object that this process has encoded, which then needs no check when the store reports it.
    func writing<Result>(
        _ object: EncodedObject, at key: [UInt8], _ write: () async throws(StoreError) -> Result
    ) async throws(StoreError) -> Result {
        guard object.isCanonical else { return try await write() }
        let place = key.fingerprint
        ownWrites.withLock { $0[place] = object }
        defer { ownWrites.withLock { $0[place] = nil } }
        return try await write()
    }

    /// Checks the new version of an object; nil for a deletion.
    private func check(
        _ key: [UInt8], _ object: [UInt8]?, _ type: MessageType, _ revision: Revision
    ) -> (isReadable: Bool, isCanonical: Bool) {
        var result: (isCanonical: Bool, error: ProtobufError?) = (true, nil)
        if let object {
            let own = ownWrites.withLock { $0[key.fingerprint] }
            if own?.type !== type || own?.bytes.hasSameBytes(as: object) != true {
                result = unsafe Readability.check(object.span.bytes, as: type)
            }
        }
        unreadable.withLock { unreadable in
            unreadable.forget(key)
            if !result.isCanonical { unreadable.record(irregular: ObjectIdentifier(type)) }
            if let error = result.error { add(key, type, revision, error, to: &unreadable) }
        }
        return (result.error == nil, result.isCanonical)
    }

    private func add(
        _ key: [UInt8], _ type: MessageType, _ revision: Revision, _ error: ProtobufError,
        to unreadable: inout UnreadableObjects
    ) {
        unreadable.add(
            key, revision, line(key, type, error), compacted: store.compactedRevision)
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
        var found: [(key: [UInt8], type: MessageType, revision: Revision, error: ProtobufError)] = []
        let summary = try store.withRange(page, limit: Self.checkedAtOnce) { key, value, version in
            last = key.array
            let type = layout.collectionName(of: last).flatMap(subject(of:))?.type
            if let encrypted = EncryptedValue(value) {
                return unreadable.withLock { unreadable in
                    unreadable.add(undecryptable: last, encrypted)
                    if let type { unreadable.record(irregular: ObjectIdentifier(type)) }
                }
            }
            guard version.modRevision <= start, let type else { return }
            let (isCanonical, error) = Readability.check(value, as: type)
            if !isCanonical { unreadable.withLock { $0.record(irregular: ObjectIdentifier(type)) } }
            if let error { found.append((last, type, version.modRevision, error)) }
        }
        for (key, type, revision, error) in found {
            try unreadable.withLock { unreadable throws(StoreError) in
                // A later change waits for the lock and then replaces this entry.
                guard try store.get(key)?.modRevision == revision else { return }
                add(key, type, revision, error, to: &unreadable)
            }
        }
        return summary.hasMore ? KeyRange(from: last + [0], to: page.end) : nil
    }

    private static let checkedAtOnce = 256

    /// Returns a message with the object's name and the command that removes it.
    private func line(_ key: [UInt8], _ type: MessageType, _ error: ProtobufError) -> String {
        let name = layout.objectName(of: key)
        let path = Self.path(of: type, name)
        let object = [name.namespace, name.name].compactMap { $0 }.joined(separator: "/")
        return "the stored \(type.resource?.name ?? type.kind) \(object) cannot be decoded (\(error)) and "
            + "is left out of lists and watches; to remove it: kubectl delete --raw "
            + "'\(path)?ignoreStoreReadErrorWithClusterBreakingPotential=true'"
    }

    private static func path(of type: MessageType, _ name: KeyLayout.ObjectName) -> String {
        let root = type.group.isEmpty ? "/api/\(type.version)" : "/apis/\(type.group)/\(type.version)"
        let namespace = name.namespace.map { "/namespaces/\($0)" } ?? ""
        return "\(root)\(namespace)/\(type.resource?.name ?? "")/\(name.name)"
    }
}
