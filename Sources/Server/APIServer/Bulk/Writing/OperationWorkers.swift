import API
import DequeModule
import Registry
import Synchronization

/// Executes the operations of one call on as few tasks as keep the user's threads busy, and stores their writes together.
///
/// A worker takes one step after another. ``run(afterSteps:)`` waits in the queue of the same threads, so it gets its turn
/// whenever a worker ends or waits, for a webhook for example. It then stores the writes so far and starts another worker.
/// No step therefore waits for another one.
final class OperationWorkers: Sendable {
    typealias Step = @Sendable () async -> Void
    typealias StepAfterWrite = @Sendable (DeferredWrite.Result) async -> Void

    private enum Work {
        case step(Step)
        case afterWrite(StepAfterWrite, DeferredWrite.Result)
    }

    private struct State {
        var work: Deque<Work> = []
        var unsent: [(request: DeferredRequest, next: StepAfterWrite)] = []
        /// The workers, and the groups of writes that are in the store.
        var activeCount: Int = 0
        var isClosed: Bool = false
        /// ``run(afterSteps:)``, while it has nothing to do.
        var sleeper: CheckedContinuation<Void, Never>?
        /// Whether something has happened since it last looked.
        var isChanged: Bool = false
    }

    /// A worker ends after so many steps or this time, which lets the user's other requests and other users take turns.
    private static let (stepsMax, durationMax): (Int, Duration) = (200, .milliseconds(15))

    private let server: APIServer
    private let threads: (any TaskExecutor)?
    private let state: Mutex<State> = Mutex(State())

    init(_ server: APIServer, on threads: (any TaskExecutor)?) {
        self.server = server
        self.threads = threads
    }

    func add(_ steps: [Step]) { change { $0.work += steps.lazy.map(Work.step) } }

    /// Called by a step. Stores the request's write with others, and then adds the next step.
    func store(_ request: DeferredRequest, then next: @escaping StepAfterWrite) {
        state.withLock { $0.unsent.append((request, next)) }
    }

    /// Called by a step that goes on after it has finished an operation.
    func reportProgress() { change { _ in } }

    /// Announces that no more steps are added.
    func close() { change { $0.isClosed = true } }

    /// Returns after ``close()`` when all steps are done, also if the task is cancelled. It has to run on the threads.
    ///
    /// - Parameter afterSteps: Called soon after each step, but usually once for many.
    func run(afterSteps: () -> Void) async {
        await withDiscardingTaskGroup { workers in
            while true {
                let (unsent, hasWork, isOver) = state.withLock { state in
                    state.isChanged = false
                    state.activeCount += (state.work.isEmpty ? 0 : 1) + (state.unsent.isEmpty ? 0 : 1)
                    let isOver = state.isClosed && state.activeCount == 0
                    return (exchange(&state.unsent, with: []), !state.work.isEmpty, isOver)
                }
                if !unsent.isEmpty { send(unsent) }
                afterSteps()
                if isOver { return }
                if hasWork { workers.addTask(executorPreference: threads) { await self.work() } }
                await hasWork ? Task.yield() : sleep()
            }
        }
    }

    private func send(_ writes: [(request: DeferredRequest, next: StepAfterWrite)]) {
        server.store(writes.map(\.request)) { [self, steps = writes.map(\.next)] results in
            change { state in
                // They go first, since they end operations.
                state.work.prepend(contentsOf: zip(steps, results).map(Work.afterWrite))
                state.activeCount -= 1
            }
        }
    }

    private func work() async {
        let end: ContinuousClock.Instant = .now + Self.durationMax
        for _ in 0..<Self.stepsMax {
            guard let work = state.withLock({ $0.work.popFirst() }) else { break }
            switch work {
            case .step(let step): await step()
            case .afterWrite(let step, let result): await step(result)
            }
            guard ContinuousClock.now < end else { break }
        }
        change { $0.activeCount -= 1 }
    }

    private func change(_ body: (inout State) -> Void) {
        state.withLock { state in
            body(&state)
            state.isChanged = true
            return state.sleeper.take()
        }?.resume()
    }

    private func sleep() async {
        await withCheckedContinuation { continuation in
            let isChanged = state.withLock { state in
                if !state.isChanged { state.sleeper = continuation }
                return state.isChanged
            }
            if isChanged { continuation.resume() }
        }
    }
}
