/// Something scarce that its holder leaves to others while it waits, such as a flow control seat or a thread.
public protocol Pausable: Sendable {
    /// Begins a pause. Pauses may overlap.
    func pause()
    /// Ends a pause, even if that exceeds the limit for a while.
    func resume()
}

extension Pausable {
    /// Runs `wait` during a pause.
    package func whilePaused<Value, Failure: Error>(
        _ wait: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        pause()
        defer { resume() }
        return try await wait()
    }

    /// Runs `wait`, and pauses only if it takes long. Every pause admits another holder, so that a pause for each
    /// short wait would remove the limit.
    package func pausedIfSlow<Failure: Error>(_ wait: () async throws(Failure) -> Void) async throws(Failure) {
        let pausing: Task<Bool, Never> = Task {
            do { try await Task.sleep(for: .milliseconds(100)) } catch { return false }
            pause()
            return true
        }
        var failure: Failure?
        do throws(Failure) { try await wait() } catch { failure = error }
        pausing.cancel()
        if await pausing.value { resume() }
        if let failure { throw failure }
    }
}

/// Runs jobs on several threads. Each pause allows one more thread, in place of one that is blocked.
public protocol ThreadPool: Pausable {
    func submit(_ job: @escaping @Sendable () -> Void)
}
