internal import StoreCore
internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#else
    internal import Musl
#endif

/// Limits the number of concurrent proposals. Blocks the next one at the limit.
@safe final class InFlightLimit: @unchecked Sendable {
    // Created in init, destroyed in deinit. Any thread can use a semaphore.
    private let free: UnsafeMutablePointer<sem_t>
    private let error = Mutex<StoreError?>(nil)
    private let max: Int

    init(max: Int) {
        self.max = max
        unsafe free = .allocate(capacity: 1)
        unsafe sem_init(free, 0, UInt32(max))
    }

    deinit {
        unsafe sem_destroy(free)
        unsafe free.deallocate()
    }

    func acquire() { while unsafe sem_wait(free) != 0 {} }
    func release() { unsafe sem_post(free) }
    func recordFailure(_ failure: StoreError) { error.withLock { $0 = $0 ?? failure } }

    /// Waits until all proposals are finished.
    func finish() throws(StoreError) {
        for _ in 0..<max { acquire() }
        if let failure = error.withLock({ $0 }) { throw failure }
    }
}
