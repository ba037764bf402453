import Glibc
import Synchronization
import Threads

private let threadCount: Int = 8
private let roundCount: Int = 100_000
/// Every so many rounds, the holder of the lock sleeps. The others then have to wait, even on a single core.
private let roundsPerSleep: Int = 1_000

private let counter: Mutex<Int> = Mutex(0)
private let failedTries: Atomic<Int> = Atomic(0)

/// Checks that a contended `Mutex` excludes other threads. If it forgets to wake one, this never returns.
func checkMutex() {
    let ended: CountingSemaphore = CountingSemaphore()
    for _ in 0..<threadCount {
        let hasStarted: Bool = startThread {
            contend()
            ended.signal()
        }
        require(hasStarted, "cannot start a thread")
    }
    for _ in 0..<threadCount { ended.wait() }
    let count: Int = counter.withLock { $0 }
    require(
        count == threadCount * roundCount,
        "\(count) of \(threadCount * roundCount) increments were kept")
    require(failedTries.load(ordering: .relaxed) > 0, "no thread found the lock held")
}

private func contend() {
    for round in 0..<roundCount {
        let sleeps: Bool = round.isMultiple(of: roundsPerSleep)
        if round.isMultiple(of: 3) {
            if counter.withLockIfAvailable({ increment(&$0, sleeps: sleeps) }) != nil { continue }
            failedTries.add(1, ordering: .relaxed)
        }
        counter.withLock { increment(&$0, sleeps: sleeps) }
    }
}

/// Loses the increments that other threads make during the sleep.
private func increment(_ count: inout Int, sleeps: Bool) {
    let seen: Int = count
    if sleeps { usleep(100) }
    count = seen + 1
}
