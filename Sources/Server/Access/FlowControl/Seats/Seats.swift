import Synchronization

/// The seats of a request that is executed. They are released with this object at the latest.
public final class Seats: Sendable {
    private let level: LevelGate
    private let id: RequestID
    /// The number of pauses that have not ended; nil after the release.
    private let pauseCount = Mutex<Int?>(0)

    init(_ level: LevelGate, _ id: RequestID) { (self.level, self.id) = (level, id) }

    deinit { release() }

    /// Ends the request for its priority level, also during a pause. A watch has no seats after its beginning.
    public func release() {
        pauseCount.withLock { count in
            guard let pauses = count.take() else { return }
            if pauses > 0 { level.resume(id) }
            level.finish(id)
        }
    }

    /// Leaves the seats to others while the request waits for another service. They are not released meanwhile.
    public func pause() {
        pauseCount.withLock { count in
            if count == 0 { level.pause(id) }
            count? += 1
        }
    }

    /// Ends a pause, even if there are no free seats.
    public func resume() {
        pauseCount.withLock { count in
            count? -= 1
            if count == 0 { level.resume(id) }
        }
    }
}
