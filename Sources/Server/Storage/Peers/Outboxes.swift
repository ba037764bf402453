import Synchronization

/// Frames queued for each member. Any thread adds frames; the network's thread removes them.
final class Outboxes: Sendable {
    /// Identifies the connection for a member's frames. It changes if the member was removed and added again.
    struct Route: Equatable {
        let number: Int
        let address: String
    }

    private struct Outbox {
        var route: Route
        var queue = FrameQueue()
    }

    private struct State {
        var outboxes: [UInt64: Outbox] = [:]
        var connected: Set<UInt64> = []
        var counts = PeerCounts()
        var routesMade = 0
        /// The routes have changed since the last ``changedRoutes()``.
        var hasChanged = false
        /// The network's thread has been woken and has not read the routes yet.
        var isWoken = false
        var isClosed = false

        /// Each address has one member. If a second number has the same address, it replaces the first.
        mutating func route(_ member: UInt64, to address: String) {
            for (other, outbox) in outboxes where other != member {
                guard outbox.route.address == address else { continue }
                var gone = outbox
                outboxes.removeValue(forKey: other)
                counts.framesDropped += gone.queue.removeAll()
            }
            routesMade += 1
            outboxes[member, default: Outbox(route: Route(number: 0, address: address))].route =
                Route(number: routesMade, address: address)
            hasChanged = true
        }

        func hasCapacity(for address: String, membersMax: Int) -> Bool {
            outboxes.count < membersMax || outboxes.values.contains { $0.route.address == address }
        }
    }

    private let limits: PeerLimits
    private let state = Mutex(State())
    /// Has a lock of its own, since the woken thread takes the other one at once.
    private let mayWake: Mutex<Bool> = Mutex(true)

    init(limits: PeerLimits) { self.limits = limits }

    // MARK: Any thread

    /// - Parameter wake: Wakes the network's thread. Called only when needed, and never after ``close()`` has
    ///   returned.
    func enqueue(_ frame: [UInt8], to member: UInt64, at address: String, wake: () -> Void) {
        change(wake) { state in
            let known = state.outboxes[member]?.route.address
            guard !state.isClosed, (1...limits.frameBytesMax).contains(frame.count),
                known != nil || state.hasCapacity(for: address, membersMax: limits.membersMax)
            else {
                state.counts.framesDropped += 1
                return false
            }
            if known != address { state.route(member, to: address) }
            if state.outboxes[member]?.queue.enqueue(frame, limits: limits) != true {
                state.counts.framesDropped += 1
            }
            return true
        }
    }

    func remove(_ member: UInt64, wake: () -> Void) {
        change(wake) { state in
            guard var outbox = state.outboxes.removeValue(forKey: member), !state.isClosed else {
                return false
            }
            state.counts.framesDropped += outbox.queue.removeAll()
            state.hasChanged = true
            return true
        }
    }

    /// - Parameter body: Returns whether the network's thread has something to do.
    private func change(_ wake: () -> Void, _ body: (inout State) -> Bool) {
        let mustWake = state.withLock { state in
            guard body(&state), !state.isWoken else { return false }
            state.isWoken = true
            return true
        }
        if mustWake { mayWake.withLock { if $0 { wake() } } }
    }

    var connected: [UInt64] { state.withLock { $0.connected.sorted() } }
    var counts: PeerCounts { state.withLock { $0.counts } }

    /// Drops all frames from now on.
    func close() {
        state.withLock { $0.isClosed = true }
        mayWake.withLock { $0 = false }
    }

    // MARK: The network's thread

    /// Returns the members and their routes if they have changed since the last call.
    func changedRoutes() -> [UInt64: Route]? {
        state.withLock { state in
            state.isWoken = false
            guard state.hasChanged else { return nil }
            state.hasChanged = false
            return state.outboxes.mapValues(\.route)
        }
    }

    func move(to writer: inout FrameWriter, for member: UInt64, bytesMax: Int) {
        state.withLock { state in
            // The connection may lead to the member's previous address. The thread is woken for the new routes.
            guard !state.hasChanged, let moved = state.outboxes[member]?.queue.move(to: &writer, bytesMax: bytesMax)
            else { return }
            state.counts.framesSent += moved.frames
            state.counts.bytesSent += moved.bytes
        }
    }

    /// Records that the connection ended, with `unwritten` frames already removed from the queue.
    func recordDisconnected(_ member: UInt64, unwritten: Int) {
        state.withLock { state in
            state.connected.remove(member)
            state.counts.framesSent -= unwritten
            state.counts.framesDropped += unwritten
        }
    }

    /// Drops the frames queued for a member, and returns how many there were.
    @discardableResult
    func dropWaiting(for member: UInt64) -> Int {
        state.withLock { state in
            let count = state.outboxes[member]?.queue.removeAll() ?? 0
            state.counts.framesDropped += count
            return count
        }
    }

    func record(connected member: UInt64) {
        state.withLock { _ = $0.connected.insert(member) }
    }

    func recordReceived(byteCount: Int) {
        state.withLock { state in
            state.counts.framesReceived += 1
            state.counts.bytesReceived += byteCount
        }
    }
}
