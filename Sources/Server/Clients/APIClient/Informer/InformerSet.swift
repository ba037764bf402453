public import Logging
import Synchronization
public import Wire

/// The informers of a process: one for each resource, shared by all users.
public final class InformerSet: Sendable {
    private struct State {
        var informers: [MessageType: Informer] = [:]
        var startNew: AsyncStream<Informer>.Continuation?
    }

    private final class Shared: Sendable {
        let state: Mutex<State> = Mutex(State())
    }

    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let shared: Shared
    /// The informers that this instance has returned.
    private let requested: Mutex<[MessageType: Informer]> = Mutex([:])

    /// All informers list and watch through `client`, with its identity.
    public convenience init(client: any APIClient, time: any TimeSource, logger: Logger) {
        self.init(client: client, time: time, logger: logger, shared: Shared())
    }

    private init(client: any APIClient, time: any TimeSource, logger: Logger, shared: Shared) {
        self.client = client
        self.time = time
        self.logger = logger
        self.shared = shared
    }

    /// Returns a set with the same informers, whose ``waitUntilSynced()`` covers only those requested from it.
    public func scoped() -> InformerSet { InformerSet(client: client, time: time, logger: logger, shared: shared) }

    /// Returns when the informers requested so far have their first lists, or the task is cancelled.
    public func waitUntilSynced() async {
        for informer in requested.withLock({ $0 }).values { await informer.waitUntilSynced() }
    }

    /// Returns the informer of a kind, with `indexes` added. It is updated while ``run()`` runs.
    public func informer(_ type: MessageType, _ indexes: ObjectIndex...) -> Informer {
        let informer = shared.state.withLock { state in
            if let informer = state.informers[type] { return informer }
            let informer = Informer(type, client: client, time: time, logger: logger)
            state.informers[type] = informer
            state.startNew?.yield(informer)
            return informer
        }
        requested.withLock { $0[type] = informer }
        for index in indexes { informer.addIndex(index) }
        return informer
    }

    /// Returns the informer of a kind if it was requested before.
    public func existing(_ type: MessageType) -> Informer? {
        shared.state.withLock { $0.informers[type] }
    }

    /// Returns a reflector for readers that need few fields of very many objects, and keep them themselves. The caller
    /// runs it.
    public func reflector(_ address: ResourceAddress) -> Reflector {
        Reflector(address, client: client, time: time, logger: logger)
    }

    /// Updates all informers until the task is cancelled, including those that are requested later.
    public func run() async {
        let (informers, continuation) = AsyncStream<Informer>.makeStream()
        shared.state.withLock { state in
            for informer in state.informers.values { continuation.yield(informer) }
            state.startNew = continuation
        }
        await withDiscardingTaskGroup { group in
            for await informer in informers {
                group.addTask { await informer.run() }
            }
            group.cancelAll()
        }
        shared.state.withLock { $0.startNew = nil }
    }
}
