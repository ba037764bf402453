import Synchronization

/// Lets the requests of a priority level wait and run as ``FairQueues`` decides.
final class LevelGate: Sendable {
    fileprivate struct State {
        var queues: FairQueues
        var retry = RetryTime()
        var demand = SeatDemand.Summary()
        /// Tasks of waiting requests, and decisions that have come before their tasks wait.
        var waiters: [RequestID: Waiter] = [:]
        /// When a task calls ``FairQueues/tick(_:)``; nil if none will.
        var nextTick: Moment?
    }

    fileprivate enum Waiter {
        case task(CheckedContinuation<Bool, Never>)
        case decided(isExecuted: Bool)
    }

    private let state: Mutex<State>
    /// Shared by all levels.
    private let server: ServerGauges

    init(_ level: PriorityLevel, _ server: ServerGauges) {
        self.server = server
        state = Mutex(State(queues: FairQueues(level, now: .now)))
    }

    // MARK: Requests

    /// Decides about a new request. ``isExecuted(_:_:)`` has to be asked about one that waits.
    func begin(_ request: FairQueues.Request) -> FairQueues.Decision {
        let (decision, now) = change { queues, now in (queues.begin(request, now: now), now) }
        switch decision {
        case .execute: server.executing.add(1, isChange: request.digest.isChange, now)
        case .wait: server.waiting.add(1, isChange: request.digest.isChange, now)
        case .refuse: break
        }
        return decision
    }

    /// Returns the seconds after which the client of a refused request may try again.
    func refuse() -> Int { state.withLock { $0.retry.refuse(at: .now) } }

    /// Returns when a waiting request may be executed, or is refused.
    func isExecuted(_ id: RequestID, _ request: RequestDigest) async -> Bool {
        let isExecuted = await decision(about: id)
        server.waiting.add(-1, isChange: request.isChange, .now)
        if isExecuted { server.executing.add(1, isChange: request.isChange, .now) }
        return isExecuted
    }

    private func decision(about id: RequestID) async -> Bool {
        await withTaskCancellationHandler {
            await withCheckedContinuation { task in
                let decision: Bool? = state.withLock { state in
                    if case .decided(let isExecuted)? = state.waiters.removeValue(forKey: id) { return isExecuted }
                    state.waiters[id] = .task(task)
                    return nil
                }
                if let decision { task.resume(returning: decision) }
            }
        } onCancel: {
            change { queues, now in queues.cancel(id, now: now) }
        }
    }

    func finish(_ id: RequestID) {
        let (isChange, now) = change { queues, now in (queues.finish(id, now: now), now) }
        server.executing.add(-1, isChange: isChange, now)
    }

    func pause(_ id: RequestID) { change { queues, now in queues.pause(id, now: now) } }
    func resume(_ id: RequestID) { change { queues, now in queues.resume(id, now: now) } }

    fileprivate func tick(after delay: Duration) {
        Task {
            do { try await Task.sleep(for: delay) } catch { return }
            change { queues, now in queues.tick(now) }
        }
    }

    /// Changes the queues, and wakes the tasks of the requests that this decides about.
    @discardableResult
    private func change<Value>(_ body: (inout FairQueues, Moment) -> Value) -> Value {
        let (value, decided) = state.withLock { state in
            let now = Moment.now
            let value = body(&state.queues, now)
            return (value, state.queues.hasWaiting ? state.takeDecided(now, self) : [])
        }
        for (task, isExecuted) in decided { task.resume(returning: isExecuted) }
        return value
    }

    // MARK: Settings

    /// Returns the index of a flow schema for ``FairQueues/Request/schema``.
    func index(ofSchema name: String) -> Int { state.withLock { $0.queues.index(ofSchema: name) } }

    func use(_ level: PriorityLevel) { change { queues, now in queues.use(level, now: now) } }

    func limit(to seats: Int, serverSeats: Int) {
        change { queues, now in queues.limit(to: seats, serverSeats: serverSeats, now: now) }
    }

    /// Ends a period of the level's demand, and returns what is known of it.
    func endPeriod() -> SeatDemand.Summary {
        state.withLock { state in
            state.demand = state.queues.endPeriod(after: state.demand, now: .now)
            return state.demand
        }
    }

    /// The requests as they are now.
    var queues: FairQueues {
        state.withLock { state in
            state.queues.pass(until: .now)
            return state.queues
        }
    }
}

extension LevelGate.State {
    /// Returns the tasks of requests that were decided about, and has them looked at again when it is time.
    fileprivate mutating func takeDecided(
        _ now: Moment, _ gate: LevelGate
    ) -> [(CheckedContinuation<Bool, Never>, isExecuted: Bool)] {
        var tasks: [(CheckedContinuation<Bool, Never>, isExecuted: Bool)] = []
        for outcome in queues.takeOutcomes() {
            if case .task(let task)? = waiters.removeValue(forKey: outcome.id) {
                tasks.append((task, outcome.isExecuted))
            } else {
                waiters[outcome.id] = .decided(isExecuted: outcome.isExecuted)
            }
        }
        if let known = nextTick, known <= now { nextTick = nil }
        if let next = queues.nextTick, next < nextTick ?? Moment(nanoseconds: .max) {
            nextTick = next
            gate.tick(after: .nanoseconds(max(0, next - now)))
        }
        return tasks
    }
}
