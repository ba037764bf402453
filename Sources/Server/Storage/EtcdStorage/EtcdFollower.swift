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
///
/// Each new watch begins with a proof that etcd still has the history that the copy was made from. Reads and writes wait
/// for that proof. ``FollowerCore`` makes all these decisions, and this class performs its actions.
public final class EtcdFollower: UpstreamStore {
    public struct Settings: Sendable {
        public var cluster = "default"
        /// How long events are kept; nil for ever.
        public var eventTTL: Duration? = .seconds(3600)
        /// The range that this server gives to services.
        public var nodePorts = CoreV1.ServicePort.standardNodePorts
        /// As in `StoreOptions`.
        public var merge: @Sendable (_ value: [UInt8], _ changes: [[UInt8]]) -> Merge.Result = { _, _ in .unchanged }
        /// As in `StoreOptions`.
        public var passes: @Sendable (_ value: [UInt8], _ test: [UInt8]) -> Bool = { _, _ in false }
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
        var core: FollowerCore
        var copy: Store?
        var lastRequest: FollowerCore.RequestID = 0
        /// Whether a key management service is being asked for keys.
        var isLearningKeys = false
        var isFull = false
        /// Folders of etcd with entries that are not served.
        var foldersReported: Set<String> = []
        /// Those who wait for a reply of the core.
        var callers: [FollowerCore.RequestID: CheckedContinuation<FollowerCore.Reply, Never>] = [:]
    }

    let client: EtcdClient
    let objects: EtcdObjects
    let settings: Settings
    let layout: EtcdWrite.Layout
    let leases: EventLeases
    let queues: SharedKeyQueues = SharedKeyQueues()
    let state: Mutex<State>
    /// Has at most one element, since each step ends before the next one is requested.
    private let steps = AsyncStream.makeStream(of: FollowerCore.Step.self)
    private let origin: ContinuousClock.Instant = .now

    public init(_ client: EtcdClient, _ objects: EtcdObjects, _ settings: Settings) {
        (self.client, self.objects, self.settings) = (client, objects, settings)
        layout = EtcdWrite.Layout(cluster: settings.cluster, nodePorts: settings.nodePorts)
        leases = EventLeases(client, lifetime: settings.eventTTL)
        state = Mutex(State(core: FollowerCore(sendsMax: client.sendsMax)))
    }

    /// The store that is the copy. Set before anything is written.
    func use(_ copy: Store, _ listing: EtcdListing) {
        state.withLock { $0.copy = copy }
        send(.opened(listing))
    }

    var copy: Store {
        guard let copy = state.withLock({ $0.copy }) else { preconditionFailure("the copy is set at the start") }
        return copy
    }

    public var problem: String? { state.withLock { $0.core.problem } }

    public var isFull: Bool { state.withLock { $0.isFull } }

    func record(isFull: Bool) { state.withLock { $0.isFull = isFull } }

    public var incompleteThrough: Revision { Revision(state.withLock { $0.core.incompleteThrough }) }

    public func confirmNewest() async throws(StoreError) {
        if case .failed(let error) = await reply(to: { .read($0) }) { throw error }
    }

    /// Returns when the copy has everything that etcd has now. Waits as long as changes arrive.
    public func waitUntilCurrent() async throws(StoreError) {
        while true {
            let began = now
            do throws(StoreError) { return try await confirmNewest() } catch {
                guard state.withLock({ $0.core.isAdvancing(since: began) }) else { throw error }
            }
        }
    }

    // MARK: Inputs and actions

    private var now: Duration { origin.duration(to: .now) }

    func send(_ input: FollowerCore.Input) {
        for action in state.withLock({ $0.core.step(input, now: now) }) { perform(action) }
    }

    func reply(to input: (FollowerCore.RequestID) -> FollowerCore.Input) async -> FollowerCore.Reply {
        await withCheckedContinuation { caller in
            let id = state.withLock { state in
                state.lastRequest += 1
                state.callers[state.lastRequest] = caller
                return state.lastRequest
            }
            send(input(id))
        }
    }

    private func perform(_ action: FollowerCore.Action) {
        switch action {
        case .follow(let step): steps.continuation.yield(step)
        case .store(let changes, let previous, let newest):
            copy.receive(changes, after: Revision(previous), through: Revision(newest)) {
                self.send(.stored(through: newest, $0))
            }
        case .retire(let connection): Task { await client.retire(connection: connection) }
        case .audit(let key, let revision): Task { send(.audited(await entry(key, at: revision))) }
        case .readRevision: Task { send(.revisionRead(await readRevision(), connection: client.newestConnection)) }
        case .writeMark(let connection): Task { send(.markWritten(await writeMark(on: connection))) }
        case .requestProgress(let connection): Task { await client.requestProgress(onConnection: connection) }
        case .reply(let id, let reply): state.withLock { $0.callers.removeValue(forKey: id) }?.resume(returning: reply)
        case .startTimer(let timer, let duration):
            Task {
                do { try await Task.sleep(for: duration) } catch {}  // Nobody cancels this task.
                send(.tick(timer))
            }
        case .report(let text): settings.report(text)
        case .abandon(let reason): settings.onAbandon(reason)
        }
    }

    private func entry(_ key: [UInt8], at revision: Int64) async -> Result<EtcdEntry?, EtcdError> {
        do { return .success(try await client.page(of: .key(key), at: revision).entries.first) } catch {
            return .failure(error)
        }
    }

    private func readRevision() async -> Result<Int64, EtcdError> {
        do { return .success(try await client.newestRevision(probing: objects.keys.markKey)) } catch {
            return .failure(error)
        }
    }

    func writeMark(on connection: Int) async -> Result<Int64, EtcdError> {
        var mark = EtcdTransaction()
        mark.operations = [.put(key: objects.keys.markKey, value: Array("\(UInt64.random(in: 0 ... .max))".utf8))]
        do { return .success(try await client.execute(mark, onConnection: connection).revision) } catch {
            return .failure(error)
        }
    }

    // MARK: Following

    /// Follows etcd until the task is cancelled.
    public func run() async {
        for await step in steps.stream {
            let input = await result(of: step)
            guard !Task.isCancelled else { break }
            send(input)
        }
        send(.stop)
    }

    private func result(of step: FollowerCore.Step) async -> FollowerCore.Input {
        switch step {
        case .connect:
            do { return .connected(.success(try await client.connect())) } catch { return .connected(.failure(error)) }
        case .readEntry(let key, let revision): return .entryRead(await entry(key, at: revision))
        case .compare(let revision, let connection):
            do { return .compared(.success(try await compare(copy, at: revision, on: connection))) } catch let error
                as EtcdError
            {
                return .compared(.failure(error))
            } catch {
                return .unusable("it cannot be read (\(error))")
            }
        case .compactCopy(let revision):
            do throws(StoreError) { try await copy.compact(at: Revision(revision)) } catch .compacted {} catch {
                return .unusable("its incomplete history cannot be compacted (\(error))")
            }
            return .copyCompacted
        case .watch(let revision, let connection):
            Task {
                if await client.version(onConnection: connection)?.hasOrderedProgress == true {
                    send(.progressIsOrdered(connection: connection))
                }
            }
            do {
                try await client.watch(.prefix(objects.keys.prefix), from: revision, onConnection: connection) {
                    await self.receive($0) && !Task.isCancelled
                }
            } catch {}  // The next proof meets the error again if it lasts.
            return .watchEnded
        }
    }

    /// Returns whether the watch goes on.
    private func receive(_ response: EtcdChanges) async -> Bool {
        if let revision = response.progress {
            return await reply { .part($0, CopyPart(progress: revision)) } == .proceed
        }
        guard !response.changes.isEmpty else { return true }
        send(.receiving)
        await learnKeys(of: response.changes.lazy.map(\.entry))
        var rest = response.changes[...]
        while let part = CopyPart(from: &rest, translate: received) {
            guard await reply(to: { .part($0, part) }) == .proceed else { return false }
        }
        return true
    }
}
