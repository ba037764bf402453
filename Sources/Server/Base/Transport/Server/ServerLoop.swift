import DequeModule
import Glibc
import NIOCore

/// State shared by the connections of one event loop.
final class ServerLoop: @unchecked Sendable {
    /// Shortest interval of the timer that checks the deadlines of all connections.
    private static let sweepIntervalMin = TimeAmount.milliseconds(100)
    private static let sweepIntervalMax = TimeAmount.seconds(5)
    /// Longest time for which handshakes are begun before sockets are polled again.
    private static let handshakesTimeMax = TimeAmount.milliseconds(2)

    private struct Arrival {
        weak var connection: Connection?
    }

    let executor: EventLoopExecutor
    let receiveMemory = ReceiveMemory()
    /// Nil serves without TLS.
    let tls: ServerTLS?
    let limits: ServerLimits
    let handler: any RequestHandler
    /// The time at which certificates are verified. Tests can set it.
    var secondsSince1970: () -> Int64 = { Int64(time(nil)) }
    private var connections: [ObjectIdentifier: Connection] = [:]
    /// The connections that may not be claimed yet, the oldest first.
    private var unclaimed: Deque<Arrival> = []
    private var nextSweep: (time: NIODeadline, task: Scheduled<Void>)?
    private var queuedHandshakes = Deque<Connection>()
    private var isShuttingDown = false
    private var whenEmpty: EventLoopPromise<Void>?
    private var dateSeconds = 0
    private var dateText: [UInt8] = []

    init(
        eventLoop: any EventLoop, tls: ServerTLS?, limits: ServerLimits,
        handler: any RequestHandler
    ) {
        executor = EventLoopExecutor(eventLoop: eventLoop)
        self.tls = tls
        self.limits = limits
        self.handler = handler
    }

    /// Returns false if the server is shutting down.
    func admit(_ connection: Connection) -> Bool {
        guard !isShuttingDown else { return false }
        connections[ObjectIdentifier(connection)] = connection
        unclaimed.append(Arrival(connection: connection))
        if unclaimed.count > 2 * connections.count {
            unclaimed.removeAll { $0.connection?.isExpendable != true }
        }
        return true
    }

    /// Closes the oldest connection that has not been claimed. Returns false if there is none.
    func makeRoom() -> Bool {
        while let oldest = unclaimed.popFirst() {
            guard let connection = oldest.connection, connection.isExpendable else { continue }
            connection.close()
            return true
        }
        return false
    }

    func remove(_ connection: Connection) {
        guard connections.removeValue(forKey: ObjectIdentifier(connection)) != nil else { return }
        if connections.isEmpty { whenEmpty?.succeed() }
    }

    // MARK: Handshakes

    /// Queues a handshake. It begins after earlier handshakes have had a chance to continue, so that in a burst
    /// of clients the first ones finish early, instead of all of them at the end.
    func queueHandshake(of connection: Connection) {
        queuedHandshakes.append(connection)
        if queuedHandshakes.count == 1 { executor.eventLoop.execute { self.beginHandshakes() } }
    }

    private func beginHandshakes() {
        let end = now + Self.handshakesTimeMax
        repeat { queuedHandshakes.popFirst()?.beginHandshake() } while !queuedHandshakes.isEmpty && now < end
        guard !queuedHandshakes.isEmpty else { return }
        executor.eventLoop.scheduleTask(in: EventLoopExecutor.socketsTurn) { self.beginHandshakes() }
    }

    // MARK: Deadlines

    /// The event loop's clock, which tests can set.
    var now: NIODeadline { executor.eventLoop.now }

    /// Schedules a check of all connections soon after `deadline`.
    func checkDeadlines(by deadline: NIODeadline) {
        if let nextSweep, nextSweep.time <= deadline { return }
        let now = self.now
        let time = min(max(deadline, now + Self.sweepIntervalMin), now + Self.sweepIntervalMax)
        if let nextSweep {
            guard time < nextSweep.time else { return }
            nextSweep.task.cancel()
        }
        nextSweep = (time, executor.eventLoop.scheduleTask(deadline: time) { self.sweep() })
    }

    private func sweep() {
        nextSweep = nil
        let now = self.now
        var next: NIODeadline?
        executor.turn {
            for connection in Array(connections.values) {
                guard let deadline = connection.endOverdue(now: now) else { continue }
                next = min(next ?? deadline, deadline)
            }
        }
        if let next { checkDeadlines(by: next) }
    }

    // MARK: Shutdown

    /// Shuts down every connection. The future succeeds when all have closed.
    func shutDown() -> EventLoopFuture<Void> {
        isShuttingDown = true
        let promise = executor.eventLoop.makePromise(of: Void.self)
        whenEmpty = promise
        if connections.isEmpty { promise.succeed() }
        executor.turn {
            for connection in Array(connections.values) { connection.shutDown() }
        }
        return promise.futureResult
    }

    func closeAll(where isClosed: (Connection) -> Bool) {
        executor.turn {
            for connection in Array(connections.values) where isClosed(connection) { connection.close() }
        }
    }

    func askToReconnect() {
        executor.turn {
            for connection in Array(connections.values) { connection.askToReconnect() }
        }
    }

    // MARK: The date

    /// `Sun, 06 Nov 1994 08:49:37 GMT`, updated once a second.
    var date: [UInt8] {
        let now = time(nil)
        if now != dateSeconds || dateText.isEmpty {
            dateSeconds = now
            dateText = Array(httpDate(secondsSince1970: now).utf8)
        }
        return dateText
    }
}
