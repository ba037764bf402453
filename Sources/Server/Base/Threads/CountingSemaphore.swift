import Glibc

/// A counting semaphore. Owns its memory.
@safe package final class CountingSemaphore: @unchecked Sendable {
    private let semaphore: UnsafeMutablePointer<sem_t>

    package init() {
        unsafe semaphore = .allocate(capacity: 1)
        unsafe sem_init(semaphore, 0, 0)
    }

    deinit {
        unsafe sem_destroy(semaphore)
        unsafe semaphore.deallocate()
    }

    package func signal() { unsafe sem_post(semaphore) }

    package func wait() {
        // sem_wait fails only if a signal handler interrupts it.
        while unsafe sem_wait(semaphore) != 0 {}
    }
}
