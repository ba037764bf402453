public import Etcd
public import Kubernetes
public import Store
public import StoreCore
import Synchronization
import Timeouts
import Wire

/// Keeps a store that is a copy of a cluster's etcd, and writes there what the registry writes here.
///
/// etcd takes the place of consensus. A watch brings all changes with their revisions, whoever makes them. Reads and
/// watches are the copy's. A write is a transaction of etcd, and is acknowledged when the copy has it. A read that has to
/// be new asks etcd for its revision, once for all that wait, and waits for the copy.
///
/// Each new watch begins with a proof that etcd still has the history that the copy was made from. Reads and writes wait
/// for that proof.
public final class EtcdFollower: UpstreamStore {
    public struct Settings: Sendable {
        public var cluster = "default"
        /// How long events are kept; nil for ever.
        public var eventTTL: Duration? = .seconds(3600)
        /// The range that this server gives to services.
        public var nodePorts = CoreV1.ServicePort.standardNodePorts
        /// As in `StoreOptions`.
        public var merge: @Sendable (_ value: [UInt8], _ change: [UInt8]) -> Merge.Result = { _, _ in .unchanged }
        /// Returns the metadata of a new object.
        public var makeObject: @Sendable (_ name: String) -> MetaV1.ObjectMeta
        /// Receives what an operator should know, in one sentence.
        public var report: @Sendable (String) -> Void = { _ in }

        /// Called once if the copy cannot be continued, with the reason. Every cache that was filled from it is wrong
        /// too, so the process has to start again.
        public var onAbandon: @Sendable (String) -> Void = { _ in }

        public init(makeObject: @escaping @Sendable (_ name: String) -> MetaV1.ObjectMeta) {
            self.makeObject = makeObject
        }
    }

    struct State {
        var copy: Store?
        /// Why etcd does not answer.
        var problem: String?
        var waiters: [Waiter] = []
        /// Whether a task looks after those who wait.
        var hasAttendant = false
        /// Nil before the copy is open.
        var sample: HistorySample?
        /// The number of the connection whose etcd is proven to have the copy's history; 0 if there is none.
        var provenConnection = 0
        /// When etcd has last sent entries, or the follower has finished with them.
        var lastProgress = ContinuousClock.now
        /// Whether the follower is busy with entries.
        var isReceiving = false
        /// How many watches were ended for their silence since the last changes arrived.
        var silentWatches = 0
        /// Whether a key management service is being asked for keys.
        var isLearningKeys = false
        /// Ends the present watch.
        var endWatch: (@Sendable () async -> Void)?
        /// Changes that the copy is taking.
        var partsWaiting = 0
        /// Why the copy has refused changes, until it accepts them.
        var refusal: String?
        var isAbandoned = false
        /// Those who wait for the next question for etcd's revision; nil while no task asks.
        var readers: [CheckedContinuation<Result<Int64, StoreError>, Never>]?
        /// Folders of etcd with entries that are not served.
        var foldersReported: Set<String> = []

        /// Whether the copy has a revision of the etcd behind a connection.
        func has(_ revision: Int64, ofConnection connection: Int) -> Bool {
            provenConnection >= connection && copy?.revision.number ?? 0 >= revision
        }
    }

    /// Somebody who waits for the copy to have a revision.
    struct Waiter {
        let revision: Int64
        /// The newest connection over which the revision can have come.
        let connection: Int
        let end: ContinuousClock.Instant
        /// Whether the revision may be one of keys that are not watched.
        let mayBeOfOthers: Bool
        /// Is resumed with whether the revision has arrived.
        let continuation: CheckedContinuation<Bool, Never>
    }

    let client: EtcdClient
    let objects: EtcdObjects
    let settings: Settings
    let layout: EtcdWrite.Layout
    let leases: EventLeases
    let state = Mutex(State())

    private static let checkInterval = Duration.seconds(5)

    public init(_ client: EtcdClient, _ objects: EtcdObjects, _ settings: Settings) {
        (self.client, self.objects, self.settings) = (client, objects, settings)
        layout = EtcdWrite.Layout(cluster: settings.cluster, nodePorts: settings.nodePorts)
        leases = EventLeases(client, lifetime: settings.eventTTL)
    }

    /// The store that is the copy. Set before anything is written.
    func use(_ copy: Store, _ sample: HistorySample) {
        state.withLock { state in
            state.copy = copy
            state.sample = sample
        }
    }

    var copy: Store {
        guard let copy = state.withLock({ $0.copy }) else { preconditionFailure("the copy is set at the start") }
        return copy
    }

    public var problem: String? { state.withLock { $0.refusal ?? $0.problem } }

    func record(problem: EtcdError?) {
        let isNew = state.withLock { state in
            defer { state.problem = problem.map { "\($0)" } }
            return (state.problem == nil) != (problem == nil)
        }
        if isNew { settings.report(problem.map { "etcd does not answer: \($0)" } ?? "etcd answers again") }
    }

    // MARK: Following

    /// Follows etcd until the task is cancelled.
    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.follow() }
            group.addTask { await self.check() }
        }
    }

    private func follow() async {
        while !Task.isCancelled, !state.withLock({ $0.isAbandoned }) {
            let began = ContinuousClock.now
            do throws(EtcdError) { try await followOnce() } catch .compacted {
                // The next proof fails too, and the copy is compared.
            } catch {
                // A watch also ends when its connection is replaced. Only the next attempt shows whether etcd is there.
                if state.withLock({ $0.provenConnection }) == 0 { record(problem: error) }
            }
            let isRefused = state.withLock { state in
                state.provenConnection = 0
                state.endWatch = nil
                return state.refusal != nil
            }
            do { try await Task.sleep(until: began + (isRefused ? .seconds(1) : .milliseconds(200))) } catch { return }
        }
    }

    /// Proves the copy, and adds the changes of one watch.
    private func followOnce() async throws(EtcdError) {
        let connection = try await client.connect()
        guard try await prove() else { return }
        state.withLock { state in
            state.provenConnection = connection
            state.lastProgress = .now
        }
        wakeWaiters()
        var position = copy.revision
        try await client.watch(
            .prefix(objects.keys.prefix), from: position.number + 1, onConnection: connection,
            started: { end in self.state.withLock { $0.endWatch = end } },
            receive: { await self.receive($0.changes, after: &position) && !Task.isCancelled })
    }

    /// Returns whether etcd continues the copy's history.
    private func prove() async throws(EtcdError) -> Bool {
        guard let sample = state.withLock({ $0.sample }) else { preconditionFailure("the copy is open") }
        do throws(EtcdError) {
            // After a refusal, the copy is behind the sample.
            _ = try await client.page(of: .key(objects.keys.markKey), at: copy.revision.number, isCount: true)
            if try await sample.isHistory(of: client) { return true }
        } catch .compacted {
            return try await catchUp()
        } catch .future {}
        abandonCopy(because: Self.otherHistory)
        return false
    }

    static let otherHistory = "etcd has another history, as after a restore"

    /// Stops following. Nothing is written to etcd any more.
    func abandonCopy(because reason: String) {
        let text = "the copy of etcd has to be rebuilt: \(reason)"
        let isFirst = state.withLock { state in
            defer { state.isAbandoned = true }
            state.refusal = text
            return !state.isAbandoned
        }
        if isFirst { settings.onAbandon(text) }
    }

    /// Notices an etcd that does not answer, even if nobody asks it anything.
    private func check() async {
        while !Task.isCancelled {
            do throws(StoreError) { try await confirmNewest() } catch {}  // It is recorded.
            do { try await Task.sleep(for: Self.checkInterval) } catch { return }
        }
    }

    /// Returns false if the copy cannot take the changes.
    ///
    /// - Parameter position: The revision of the last change that the copy was given.
    private func receive(_ changes: [EtcdChanges.Change], after position: inout Revision) async -> Bool {
        guard !changes.isEmpty else { return true }
        state.withLock { state in
            state.isReceiving = true
            for change in changes { state.sample?.add(change.entry, isDeletion: change.isDeletion) }
        }
        defer {
            state.withLock { state in
                state.isReceiving = false
                state.silentWatches = 0
                state.lastProgress = .now
            }
        }
        await learnKeys(of: changes.lazy.map(\.entry))
        var part: [ReceivedChange] = []
        var bytes = 0
        var last = position
        for (index, change) in changes.enumerated() {
            guard Revision(change.entry.modRevision) >= last else {
                abandonCopy(because: "etcd has sent revision \(change.entry.modRevision) after \(last)")
                return false
            }
            last = Revision(change.entry.modRevision)
            if let received = received(change) {
                part.append(received)
                bytes += received.logBytes
            }
            // A part ends with a revision.
            if index + 1 < changes.count, bytes < Self.partBytes || changes[index + 1].entry.modRevision == last.number
            {
                continue
            }
            guard await add(part, after: position, through: last, waits: bytes > Self.partBytes / 64) else {
                return false
            }
            position = last
            part = []
            bytes = 0
        }
        return true
    }

    /// How long all resources wait for a key management service. Objects whose key comes later are unreadable until then.
    private static let keyWaitMax = Duration.milliseconds(500)

    /// Has key management services decrypt the data keys that are new.
    func learnKeys(of entries: some Sequence<EtcdEntry>) async {
        let encrypted: [EtcdEntry] = entries.filter(objects.needsKeyService)
        guard !encrypted.isEmpty else { return }
        // Before the copy is open, nobody else waits.
        guard state.withLock({ $0.copy != nil }) else { return await objects.learnKeys(of: encrypted) }
        let isLearning = state.withLock { state in
            defer { state.isLearningKeys = true }
            return state.isLearningKeys
        }
        guard !isLearning else { return }
        _ = await within(Self.keyWaitMax) {
            await self.objects.learnKeys(of: encrypted)
            self.state.withLock { $0.isLearningKeys = false }
        }
    }

    /// Returns the change of the copy for one of etcd; nil for a key outside of the prefix.
    private func received(_ change: EtcdChanges.Change) -> ReceivedChange? {
        let entry = change.entry
        guard change.isDeletion else { return translation(of: entry).map { self.change(entry, $0) } }
        return objects.storedKey(entry.key).map { ReceivedChange(deletionOf: $0, at: Revision(entry.modRevision)) }
    }

    /// Returns nil for an entry that the copy cannot have, which is no object's.
    func translation(of entry: EtcdEntry) -> EtcdObjects.Translation? {
        guard let translation = objects.stored(EtcdObjects.Entry(key: entry.key, value: entry.value)) else {
            return nil
        }
        // The registry reports unreadable objects.
        if translation.problem == .unknownKind, entry.lease == 0 { reportUnknown(entry.key, .unknownKind) }
        return translation.entry.key.count <= StoreLimits.keyBytesMax ? translation : nil
    }

    func change(_ entry: EtcdEntry, _ translation: EtcdObjects.Translation) -> ReceivedChange {
        let value = CopiedValues.stored(translation, of: .init(key: entry.key, value: entry.value), objects)
        return ReceivedChange(
            key: translation.entry.key, value: value, createRevision: Revision(entry.createRevision),
            modRevision: Revision(entry.modRevision), version: entry.version)
    }

    /// Names the first entry of each folder that has such.
    private func reportUnknown(_ key: [UInt8], _ problem: EtcdObjects.Problem) {
        let name = String(decoding: key, as: UTF8.self)
        let folder = name.dropFirst(objects.keys.prefix.count).prefix { $0 != "/" }
        guard !Self.ownFolders.contains(String(folder)),
            state.withLock({ $0.foldersReported.insert(String(folder)).inserted })
        else { return }
        settings.report("\(name) is not served: \(problem)")
    }

    /// What Kubernetes and Martlet have in etcd beside objects.
    private static let ownFolders: Set = ["martlet", "masterleases", "peerserverleases", "ranges"]

    /// The size at which the changes of a watch are divided.
    private static let partBytes = 4 * 1024 * 1024
    /// Parts that the copy may have to take yet.
    private static let partsWaitingMax = 64

    /// Adds changes to the copy. Returns when it can take more, and false if it has refused these or earlier ones.
    ///
    /// - Parameter waits: Whether to wait until the copy has the changes.
    func add(_ part: [ReceivedChange], after previous: Revision, through revision: Revision, waits: Bool) async -> Bool
    {
        guard revision.number - previous.number <= StoreLimits.receivedRevisionsMax else {
            abandonCopy(because: "etcd's revision has jumped to \(revision)")
            return false
        }
        let mustWait = state.withLock { state in
            state.partsWaiting += 1
            return waits || state.refusal != nil || state.partsWaiting > Self.partsWaitingMax
        }
        guard mustWait else {
            copy.receive(part, after: previous, through: revision) { self.received($0) }
            return true
        }
        return await withCheckedContinuation { continuation in
            copy.receive(part, after: previous, through: revision) { continuation.resume(returning: self.received($0)) }
        }
    }

    /// The copy has taken a part, or refused it. Returns whether it has taken it.
    @discardableResult
    private func received(_ result: Result<Void, StoreError>) -> Bool {
        let (before, endWatch) = state.withLock { state in
            state.partsWaiting -= 1
            defer { if case .success = result, !state.isAbandoned { state.refusal = nil } }
            return (state.refusal, state.endWatch)
        }
        switch result {
        case .success:
            if before != nil { settings.report("the copy of etcd is continued") }
            wakeWaiters()
            return true
        case .failure(.tooLarge): abandonCopy(because: "etcd has changed too much at once")
        case .failure(.closed): break
        case .failure(let error):
            guard before == nil else { break }
            let reason = error == .noSpace ? "the disk of the data directory is full" : "\(error)"
            let text = "the copy of etcd cannot be continued: \(reason)"
            state.withLock { $0.refusal = $0.refusal ?? text }
            settings.report(text)
            // No further change may come that shows the watch that it has to begin again.
            Task { await endWatch?() }
        }
        return false
    }
}
