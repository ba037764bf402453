import Synchronization

/// Wakes one waiting task.
package final class Bell: Sendable {
    private struct State {
        var hasRung = false
        var waiter: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())

    package init() {}

    /// Ends the current wait, or the next one if there is none.
    package func ring() {
        let waiter = state.withLock { state in
            defer { state.waiter = nil }
            state.hasRung = state.waiter == nil
            return state.waiter
        }
        waiter?.resume()
    }

    /// Returns when somebody has rung since the last call, or after `limit`, or when the task is cancelled.
    package func wait(upTo limit: Duration) async {
        let timer = Task {
            do { try await Task.sleep(for: limit) } catch { return }
            ring()
        }
        defer { timer.cancel() }
        await wait()
    }

    /// Returns when somebody has rung since the last call, or when the task is cancelled.
    package func wait() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                let mustWait = state.withLock { state in
                    guard !state.hasRung, !Task.isCancelled else {
                        state.hasRung = false
                        return false
                    }
                    state.waiter = waiter
                    return true
                }
                if !mustWait { waiter.resume() }
            }
        } onCancel: {
            ring()
        }
    }
}
