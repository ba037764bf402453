import Etcd
import SeededRandomness

/// `EtcdClient` and the network behind it.
final class SimulatedEtcdClient {
    final class Connection {
        let number: Int
        /// Changes only behind a proxy.
        var etcd: SimulatedEtcd
        var isBroken = false
        /// After GOAWAY, new calls are refused, and the others go on.
        var hasGoAway = false
        /// Its present watch neither delivers nor ends.
        var isSilent = false
        var wantsProgress = false

        init(_ number: Int, _ etcd: SimulatedEtcd) {
            self.number = number
            self.etcd = etcd
        }
    }

    enum WatchResponse {
        case changes([EtcdChanges.Change])
        case progress(Int64)
        case end
    }

    private unowned let world: EtcdWorld
    private(set) var current: Connection?
    private(set) var newestConnection = 0
    private var idleWatch: (() -> Void)?

    init(_ world: EtcdWorld) { self.world = world }

    func connect() -> Result<Connection, EtcdError> {
        if let current { return .success(current) }
        guard !world.has(.outage) else { return .failure(.unavailable("connection refused")) }
        newestConnection += 1
        current = Connection(newestConnection, world.etcd)
        return connect()
    }

    func inUse(_ number: Int) -> Connection? { current?.number == number ? current : nil }

    func retire(_ number: Int) {
        if inUse(number) != nil { current = nil }
        wakeWatch()
    }

    private func isAlive(_ connection: Connection) -> Bool { !connection.isBroken && connection.etcd === world.etcd }

    /// A call that is repeated on another connection.
    func read<Value>(
        triesLeft: Int = 3, _ body: @escaping (Connection) -> Result<Value, EtcdError>,
        then done: @escaping (Result<Value, EtcdError>) -> Void
    ) {
        switch connect() {
        case .failure(let error): world.soon { done(.failure(error)) }
        case .success(let connection):
            call(on: connection.number, body) { [self] result in
                switch result {
                case .failure(.unavailable) where triesLeft > 1, .failure(.outcomeUnknown) where triesLeft > 1:
                    read(triesLeft: triesLeft - 1, body, then: done)
                default: done(result)
                }
            }
        }
    }

    func call<Value>(
        on number: Int, _ body: @escaping (Connection) -> Result<Value, EtcdError>,
        then done: @escaping (Result<Value, EtcdError>) -> Void
    ) {
        func fail(_ error: EtcdError, after milliseconds: Int = 1) {
            world.after(milliseconds) {
                self.retire(number)
                done(.failure(error))
            }
        }
        guard let connection = inUse(number), !connection.hasGoAway else { return fail(.unavailable("refused")) }
        world.soon { [self] in
            guard isAlive(connection) else { return fail(.outcomeUnknown("connection reset")) }
            if world.has(.noQuorum) { return fail(.outcomeUnknown("timeout"), after: 5000) }
            if world.has(.expiredTokens), world.random.chance(permille: 200) { return fail(.tokenRejected("expired")) }
            if world.has(.lostResponses), world.random.chance(permille: 300) {
                // It may be executed even after the caller has given up.
                world.after(world.random.below(300)) { if self.isAlive(connection) { _ = body(connection) } }
                return fail(.outcomeUnknown("lost"), after: world.random.below(300))
            }
            let result = body(connection)
            world.soon { done(result) }
        }
    }

    /// Delivers the next response of a watch that has reported everything up to `position`.
    func watch(_ connection: Connection, after position: Int64, _ deliver: @escaping (WatchResponse) -> Void) {
        let etcd = connection.etcd
        guard current === connection, isAlive(connection), !world.has(.noQuorum) else {
            retire(connection.number)
            // A call on the next connection can overtake the end of the watch.
            return world.after(world.random.below(world.random.pick([4, 300]))) { deliver(.end) }
        }
        guard position + 1 >= etcd.compacted else { return world.soon { deliver(.end) } }
        let newest = connection.isSilent ? position : max(position, etcd.revision)
        let events = newest > position ? etcd.events(after: position, through: newest) : []
        if !events.isEmpty { return world.soon { deliver(.changes(events)) } }
        if connection.wantsProgress, !connection.isSilent {
            connection.wantsProgress = false
            return world.soon { deliver(.progress(newest)) }
        }
        idleWatch = { [unowned self] in watch(connection, after: newest, deliver) }
    }

    func wakeWatch() { idleWatch.take()?() }

    func close() { idleWatch = nil }
}
