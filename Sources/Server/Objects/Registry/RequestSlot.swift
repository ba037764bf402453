import Synchronization
package import Threads

/// A request's place among those that are executed at the same time. Held until the response is complete, including
/// streamed bodies.
package protocol RequestSlot: AnyObject, Pausable {
    /// Gives the place back before the object is released, as a watch does once it has begun. Later pauses have no effect.
    func release()
}

/// A place among a fixed number.
package final class CountedSlot: RequestSlot {
    /// Limits the number of concurrent requests.
    package final class Limiter: Sendable {
        private let countMax: Int
        private let count = Mutex(0)

        /// - Parameter countMax: 0 for no limit.
        package init(countMax: Int) { self.countMax = countMax }

        /// Returns nil if the limit is reached.
        package func acquire() -> CountedSlot? {
            guard countMax > 0 else { return .unlimited }
            let isIn = count.withLock { count in
                guard count < countMax else { return false }
                count += 1
                return true
            }
            return isIn ? CountedSlot(self) : nil
        }

        fileprivate func release() { count.withLock { $0 -= 1 } }

        /// Counts an accepted request again, even if the limit is exceeded.
        fileprivate func reacquire() { count.withLock { $0 += 1 } }
    }

    private let limiter: Limiter?
    /// The number of pauses that have not ended; nil after the release.
    private let pauseCount = Mutex<Int?>(0)

    /// For requests that do not count.
    package static var unlimited: CountedSlot { CountedSlot(nil) }

    private init(_ limiter: Limiter?) { self.limiter = limiter }

    package func pause() {
        pauseCount.withLock { count in
            if count == 0 { limiter?.release() }
            count? += 1
        }
    }

    package func resume() {
        pauseCount.withLock { count in
            count? -= 1
            if count == 0 { limiter?.reacquire() }
        }
    }

    package func release() {
        if pauseCount.withLock({ $0.take() }) == 0 { limiter?.release() }
    }

    deinit { release() }
}
