/// Returns the result of `work`, or nil after `limit` or if the task is cancelled. Then cancels `work` without
/// waiting for it.
///
/// - Parameters:
///   - threads: Execute the work and the timer; nil for the global executor.
///   - sleep: The timer.
public func within<Value: Sendable>(
    _ limit: Duration, on threads: (any TaskExecutor)? = nil,
    sleep: @escaping @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) },
    _ work: @escaping @Sendable () async -> Value
) async -> Value? {
    let (ends, end) = AsyncStream.makeStream(
        of: Value?.self, bufferingPolicy: .bufferingOldest(1))
    let working = Task(executorPreference: threads) { _ = end.yield(await work()) }
    let waiting = Task(executorPreference: threads) {
        do { try await sleep(limit) } catch { return }
        end.yield(nil)
    }
    defer {
        working.cancel()
        waiting.cancel()
    }
    for await value in ends { return value }
    return nil
}
