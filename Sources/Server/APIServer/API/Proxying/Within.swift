/// Returns the result of `work`, or nil after `limit` or if the task is cancelled. Then cancels `work` without
/// waiting for it.
public func within<Value: Sendable>(
    _ limit: Duration, _ work: @escaping @Sendable () async -> Value
) async -> Value? {
    let (ends, end) = AsyncStream.makeStream(
        of: Value?.self, bufferingPolicy: .bufferingOldest(1))
    let working = Task { _ = end.yield(await work()) }
    let waiting = Task {
        do { try await Task.sleep(for: limit) } catch { return }
        end.yield(nil)
    }
    defer {
        working.cancel()
        waiting.cancel()
    }
    for await value in ends { return value }
    return nil
}
