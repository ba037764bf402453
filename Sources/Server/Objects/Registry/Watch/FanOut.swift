import StoreCore
import Synchronization

/// Passes changes to sessions, in the order in which it gets them.
///
/// A few sessions are served at once. Many are divided among lanes, which run in parallel while writes get their
/// responses.
final class FanOut: Sendable {
    /// What happens to some sessions.
    struct Delivery: Sendable {
        enum Step: Sendable {
            case offer([ObjectEvent])
            /// All changes up to this revision were sent before.
            case tick(Revision)
            case bookmark(Revision)
            case end
        }

        let sessions: SessionIndex.Sessions
        let step: Step
    }

    private final class Lane: Sendable {
        /// Held while deliveries are taken and made, so that they stay in order.
        let turn: Mutex<Void> = Mutex(())
    }

    private struct Queue {
        var deliveries: [Delivery] = []
        var bytes: Int = 0
        /// Whether a task will empty it, or is making its last deliveries.
        var isRunning: Bool = false
    }

    /// Serving more sessions takes longer than starting the lanes.
    static let directSessionsMax: Int = 32
    /// Above this backlog the sender works too, which slows the writes down.
    private static let waitingBytesMax: Int = 4 << 20
    private static let laneCount: Int = 4

    private let lanes: [Lane] = (0..<laneCount).map { _ in Lane() }
    private let queues: Mutex<[Queue]> = Mutex(Array(repeating: Queue(), count: laneCount))

    func send(_ deliveries: [Delivery]) {
        let sessionCount: Int = deliveries.reduce(0) { $0 + $1.sessions.count }
        guard sessionCount > 0 else { return }
        if sessionCount <= Self.directSessionsMax, queues.withLock({ !$0.contains(where: \.isRunning) }) {
            for delivery in deliveries { for session in delivery.sessions.values { session.take(delivery.step) } }
            return
        }
        let bytes: Int = deliveries.reduce(0) { $0 + $1.byteCount }
        for lane in lanes.indices {
            let (wasRunning, isFull): (Bool, Bool) = queues.withLock { queues in
                queues[lane].deliveries += deliveries
                queues[lane].bytes += bytes
                return (exchange(&queues[lane].isRunning, with: true), queues[lane].bytes > Self.waitingBytesMax)
            }
            if !wasRunning {
                Task.detached(priority: .high) { while self.deliver(in: lane, mayStop: true) { await Task.yield() } }
            }
            if isFull { _ = deliver(in: lane, mayStop: false) }
        }
    }

    /// Makes the waiting deliveries of a lane. Returns false if there were none.
    private func deliver(in lane: Int, mayStop: Bool) -> Bool {
        lanes[lane].turn.withLock { _ in
            let deliveries: [Delivery] = queues.withLock { queues in
                if mayStop, queues[lane].deliveries.isEmpty { queues[lane].isRunning = false }
                queues[lane].bytes = 0
                return exchange(&queues[lane].deliveries, with: [])
            }
            for delivery in deliveries {
                let sessions: SessionIndex.Sessions = delivery.sessions
                for index in sessions.indices where self.lane(of: sessions.keys[index]) == lane {
                    sessions.values[index].take(delivery.step)
                }
            }
            return !deliveries.isEmpty
        }
    }

    private func lane(of session: ObjectIdentifier) -> Int {
        // Addresses are aligned, so their bits are mixed first.
        Int((UInt(bitPattern: session) &* 0x9E37_79B9_7F4A_7C15) >> 40) % Self.laneCount
    }
}

extension FanOut.Delivery {
    /// About the memory that it holds.
    fileprivate var byteCount: Int {
        guard case .offer(let events) = step else { return 1024 }
        return events.reduce(1024) { $0 + $1.byteCount }
    }
}

extension WatchSession {
    fileprivate func take(_ step: FanOut.Delivery.Step) {
        switch step {
        case .offer(let events): offer(events)
        case .tick(let offered): tick(offered)
        case .bookmark(let offered): bookmark(offered)
        case .end: end()
        }
    }
}
