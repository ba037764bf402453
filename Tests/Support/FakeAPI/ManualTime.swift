public import APIClient
import Synchronization
public import Wire

/// A clock that advances only when a test moves it.
public final class ManualTime: TimeSource {
    private struct Sleeper {
        let due: Duration
        let continuation: CheckedContinuation<Void, any Error>
    }

    private struct State {
        var uptime = Duration.zero
        var sleepers: [UInt64: Sleeper] = [:]
        var count: UInt64 = 0
    }

    private let start: Timestamp
    private let state = Mutex(State())

    /// Starts at 2026-01-01T00:00:00Z by default.
    public init(start: Timestamp = Timestamp(seconds: 1_767_225_600)) { self.start = start }

    public var now: Timestamp { start + uptime }
    public var uptime: Duration { state.withLock { $0.uptime } }

    /// The number of sleeping tasks.
    public var sleeperCount: Int { state.withLock { $0.sleepers.count } }

    /// The uptimes at which they wake up.
    public var sleepEnds: [Duration] { state.withLock { $0.sleepers.values.map(\.due) }.sorted() }

    public func sleep(for duration: Duration) async throws { try await wait(until: uptime + duration) }

    public func wait(until deadline: Duration) async throws {
        let id = state.withLock { state in
            state.count += 1
            return state.count
        }
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                register(id, deadline, continuation)
            }
        } onCancel: {
            let sleeper = state.withLock { $0.sleepers.removeValue(forKey: id) }
            sleeper?.continuation.resume(throwing: CancellationError())
        }
    }

    private func register(_ id: UInt64, _ deadline: Duration, _ continuation: CheckedContinuation<Void, any Error>) {
        let result: Result<Void, any Error>? = state.withLock { state in
            // Checked under the lock, so that a later cancellation finds the sleeper.
            if Task.isCancelled { return .failure(CancellationError()) }
            if deadline <= state.uptime { return .success(()) }
            state.sleepers[id] = Sleeper(due: deadline, continuation: continuation)
            return nil
        }
        if let result { continuation.resume(with: result) }
    }

    /// Advances the time and resumes the tasks whose deadline has passed, earliest first.
    public func advance(by duration: Duration) {
        let woken = state.withLock { state in
            state.uptime += duration
            let due = state.sleepers.filter { $0.value.due <= state.uptime }
            for id in due.keys { state.sleepers[id] = nil }
            return due.values.sorted { $0.due < $1.due }
        }
        for sleeper in woken { sleeper.continuation.resume() }
    }

    /// Advances the time in steps until `condition` is true. Any amount of time may pass before other tasks run, so
    /// the test must not depend on a timeout not expiring.
    public func advance(by step: Duration = .seconds(1), until condition: () async -> Bool) async -> Bool {
        await eventually {
            if await condition() { return true }
            advance(by: step)
            return false
        }
    }
}

/// Lets other tasks and threads run until `condition` is true. Returns false if it is not after five minutes, which
/// is long enough for any machine.
public func eventually(_ condition: () async -> Bool) async -> Bool {
    let deadline = ContinuousClock.now + .seconds(300)
    var turns = 0
    while true {
        // Tested before the condition, so that at least one check begins after the deadline.
        let isOver = ContinuousClock.now > deadline
        if await condition() { return true }
        if isOver { return false }
        turns += 1
        // Yielding is faster, but takes the processor from threads outside of the tasks' pool.
        if turns < 10_000 {
            await Task.yield()
        } else {
            do { try await Task.sleep(for: .milliseconds(1)) } catch { return await condition() }
        }
    }
}
