import Synchronization

/// The seats of a request that is executed. They are released with this object at the latest.
public final class Seats: Sendable {
    private let level: LevelGate
    private let id: RequestID
    private let isReleased = Atomic(false)
    private let pauseCount = Atomic(0)

    init(_ level: LevelGate, _ id: RequestID) { (self.level, self.id) = (level, id) }

    deinit { release() }

    /// Ends the request for its priority level. A watch has no seats after its beginning.
    public func release() {
        if !isReleased.exchange(true, ordering: .acquiringAndReleasing) { level.finish(id) }
    }

    /// Leaves the seats to others while the request waits for another service. They are not released meanwhile.
    public func pause() {
        if pauseCount.add(1, ordering: .acquiringAndReleasing).oldValue == 0 { level.pause(id) }
    }

    /// Ends a pause, even if there are no free seats.
    public func resume() {
        if pauseCount.subtract(1, ordering: .acquiringAndReleasing).newValue == 0 { level.resume(id) }
    }
}
