public import Etcd
public import Kubernetes
public import Store
public import StoreCore
import Synchronization
import Wire

/// Keeps a store that is a copy of a cluster's etcd, and writes there what the registry writes here.
///
/// etcd takes the place of consensus. A watch brings all changes with their revisions, whoever makes them. Reads and
/// watches are the copy's. A write is a transaction of etcd, and is acknowledged when the copy has it. A read that has to
/// be new asks etcd for its revision, once for all that wait, and waits for the copy.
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
        /// Ends the present watch.
        var endWatch: (@Sendable () async -> Void)?
        /// Changes that the copy is taking.
        var partsWaiting = 0
        /// Whether the copy has refused changes, and so lacks some.
        var isBroken = false
        /// Those who wait for the next question for etcd's revision; nil while no task asks.
        var readers: [CheckedContinuation<Result<Int64, StoreError>, Never>]?
        /// Folders of etcd with entries that are not served.
        var foldersReported: Set<String> = []
    }

    /// Somebody who waits for the copy to have a revision.
    struct Waiter {
        let revision: Int64
        let end: ContinuousClock.Instant
        /// Whether the revision may be one of keys that are not watched.
        let mayBeOfOthers: Bool
        let continuation: CheckedContinuation<Void, Never>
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
    public func use(_ copy: Store) { state.withLock { $0.copy = copy } }

    var copy: Store {
        guard let copy = state.withLock({ $0.copy }) else { preconditionFailure("the copy is set at the start") }
        return copy
    }

    public var problem: String? { state.withLock { $0.problem } }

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
        var changes: [EtcdChanges.Change] = []
        while !Task.isCancelled {
            changes = []
            do throws(EtcdError) {
                try await client.watch(
                    .prefix(objects.keys.prefix), from: copy.revision.number + 1,
                    started: { end in self.state.withLock { $0.endWatch = end } },
                    receive: { received in
                        changes += received.changes
                        guard !received.continues, !changes.isEmpty else { return !Task.isCancelled }
                        defer { changes = [] }
                        return await self.receive(changes) && !Task.isCancelled
                    })
            } catch .compacted {
                do throws(EtcdError) { try await catchUp() } catch { record(problem: error) }
            } catch {
                if case .outcomeUnknown = error {} else { record(problem: error) }
            }
            do { try await Task.sleep(for: .milliseconds(200)) } catch { return }
        }
    }

    /// Notices an etcd that does not answer, even if nobody asks it anything.
    private func check() async {
        while !Task.isCancelled {
            do throws(StoreError) { try await confirmNewest() } catch {}  // It is recorded.
            do { try await Task.sleep(for: Self.checkInterval) } catch { return }
        }
    }

    /// Returns false if the copy cannot take the changes.
    private func receive(_ changes: [EtcdChanges.Change]) async -> Bool {
        await objects.learnKeys(of: changes.lazy.map { .init(key: $0.entry.key, value: $0.entry.value) })
        var received: [ReceivedChange] = []
        for change in changes {
            received += self.received(change.entry, isDeletion: change.isDeletion)
        }
        return await add(received, through: Revision(changes.last?.entry.modRevision ?? 0))
    }

    /// Returns the changes of the copy for one of etcd.
    func received(_ entry: EtcdEntry, isDeletion: Bool) -> [ReceivedChange] {
        let revision = Revision(entry.modRevision)
        var deleted = objects.storedKeys(entry.key)
        let found = EtcdObjects.Entry(key: entry.key, value: entry.value)
        guard !isDeletion, let translation = objects.stored(found) else {
            return deleted.map { ReceivedChange(deletionOf: $0, at: revision) }
        }
        if let problem = translation.problem, entry.lease == 0 { reportUnknown(entry.key, problem) }
        // An entry that could not be read may have become an object, or the other way round.
        deleted.removeAll { $0 == translation.entry.key }
        return deleted.map { ReceivedChange(deletionOf: $0, at: revision) } + [
            ReceivedChange(
                key: translation.entry.key, value: objects.copiedValue(translation, of: found),
                createRevision: Revision(entry.createRevision), modRevision: revision, version: entry.version)
        ]
    }

    /// Names the first entry of each folder that has such.
    private func reportUnknown(_ key: [UInt8], _ problem: String) {
        let name = String(decoding: key, as: UTF8.self)
        let folder = name.dropFirst(objects.keys.prefix.count).prefix { $0 != "/" }
        guard !Self.ownFolders.contains(String(folder)),
            state.withLock({ $0.foldersReported.insert(String(folder)).inserted })
        else { return }
        settings.report("\(name) is not served: \(problem)")
    }

    /// What Kubernetes and Martlet have in etcd beside objects.
    private static let ownFolders: Set = ["martlet", "masterleases", "peerserverleases", "ranges"]

    /// Adds changes to the copy, in parts that it accepts. Returns when it can take more.
    func add(_ changes: [ReceivedChange], through revision: Revision) async -> Bool {
        var (part, bytes) = ([ReceivedChange](), 0)
        for change in changes {
            if bytes + change.logBytes > Self.partBytesMax, let last = part.last, last.modRevision < change.modRevision
            {
                guard await add(part: part, through: last.modRevision, isLarge: true) else { return false }
                (part, bytes) = ([], 0)
            }
            part.append(change)
            bytes += change.logBytes
        }
        return await add(part: part, through: revision, isLarge: bytes > Self.partBytesMax / 64)
    }

    private static let partBytesMax = 4 * 1024 * 1024
    /// Parts that the copy may have to take yet.
    private static let partsWaitingMax = 64

    /// - Parameter isLarge: Whether to wait until the copy has the part.
    private func add(part: [ReceivedChange], through revision: Revision, isLarge: Bool) async -> Bool {
        let isFull = state.withLock { state in
            state.partsWaiting += 1
            return isLarge || state.partsWaiting > Self.partsWaitingMax
        }
        guard isFull else {
            copy.receive(part, through: revision) { self.received($0, through: revision) }
            return state.withLock { !$0.isBroken }
        }
        await withCheckedContinuation { continuation in
            copy.receive(part, through: revision) { result in
                self.received(result, through: revision)
                continuation.resume()
            }
        }
        return state.withLock { !$0.isBroken }
    }

    /// The copy has taken a part: wakes those who wait for it.
    private func received(_ result: Result<Void, StoreError>, through revision: Revision) {
        let woken = state.withLock { state -> [Waiter] in
            state.partsWaiting -= 1
            guard case .success = result else {
                state.isBroken = true
                return []
            }
            let woken = state.waiters.filter { $0.revision <= revision.number }
            state.waiters.removeAll { $0.revision <= revision.number }
            return woken
        }
        for waiter in woken { waiter.continuation.resume() }
        guard case .failure(let error) = result, error != .closed else { return }
        settings.report("the copy of etcd cannot be continued: \(error)")
    }
}
