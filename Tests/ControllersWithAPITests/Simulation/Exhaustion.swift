import APIClient
import SeededRandomness
import Synchronization
import Wire

/// Ends the budgets of reconciles at random steps: at a random amount of work, or when they read the clock.
final class Exhaustion: Sendable {
    private struct State {
        var random: SeededRandom
        var isActive: Bool = true
        var budgets: [Budget] = []
    }

    private let state: Mutex<State>

    init(random: SeededRandom) { state = Mutex(State(random: random)) }

    /// The limits that reconciles have exceeded.
    var exceeded: Set<Budget.Exceeded> { state.withLock { Set($0.budgets.compactMap(\.exceeded)) } }

    /// Later reconciles have their whole budget.
    func end() { state.withLock { $0.isActive = false } }

    func budget() -> Budget {
        state.withLock { state in
            guard state.isActive, state.random.chance(permille: 300) else { return Budget() }
            // Most work on small objects is free, and only a budget below zero ends there.
            let amount = Int(state.random.spread(1...1024)) - 8
            let budget = state.random.chance(permille: 600) ? Budget(steps: amount) : Budget(bytes: amount)
            state.budgets.append(budget)
            return budget
        }
    }

    fileprivate func strike() {
        guard Reads.current != nil, state.withLock({ $0.isActive && $0.random.chance(permille: 100) }) else { return }
        Budget.exceed(.depth)
    }
}

/// The clock of controllers whose budgets can end when they read it.
struct ExhaustingTime: TimeSource {
    let time: any TimeSource
    let exhaustion: Exhaustion

    var now: Timestamp {
        exhaustion.strike()
        return time.now
    }

    var uptime: Duration {
        exhaustion.strike()
        return time.uptime
    }

    func sleep(for duration: Duration) async throws { try await time.sleep(for: duration) }
    func wait(until deadline: Duration) async throws { try await time.wait(until: deadline) }
}
