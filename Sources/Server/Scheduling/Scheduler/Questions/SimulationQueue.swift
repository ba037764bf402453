import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import StrategyHost
import Synchronization
import Wire

/// Runs simulations one after the other, each on a thread of its own, so that other questions do not wait for them.
final class SimulationQueue: Sendable {
    /// Largest number of simulations that wait.
    static let waitingMax = 32

    private struct State {
        var isBusy = false
        var waiting: [Reply<Bool>] = []
    }

    private let strategies: SimulatedStrategies
    private let state = Mutex(State())

    init(_ strategies: SimulatedStrategies) { self.strategies = strategies }

    /// - Parameters:
    ///   - takeSnapshot: Called when it is this simulation's turn.
    ///   - usage: Called if a plan or the strategy needs the usage. Returns nil to keep that of the snapshot.
    func run(
        _ request: SimulationRequest, on takeSnapshot: () async throws(APIError) -> ClusterSnapshot,
        usage: () async -> UsageReading?
    ) async throws(APIError) -> Message {
        guard await isTurn() else { throw .tooManyRequests() }
        defer { next() }
        if Task.isCancelled { throw .timeout() }
        var snapshot: ClusterSnapshot = try await takeSnapshot()
        let calls = StrategyCalls()
        let thread = WatchedThread { Strategy() }
        defer { thread.end() }
        let readsUsage: Bool = try await perform(on: thread, calls) {
            [strategies, snapshot] strategy throws(APIError) in
            strategy.host = try strategies.host(for: request, snapshot, calls)
            return strategy.host.readsUsage
        }
        if readsUsage || request.consolidation != nil, let reading = await usage() { snapshot.setUsage(reading) }
        return try await perform(on: thread, calls) { [snapshot] strategy throws(APIError) in
            try snapshot.simulate(request, with: strategy.host).tree
        }
    }

    /// Stays on the simulation's thread.
    private final class Strategy {
        var host: PluginHost = PluginHost(clock: { .zero }, wallSeconds: { 0 })
    }

    private func perform<Answer: Sendable>(
        on thread: WatchedThread<Strategy>, _ calls: StrategyCalls,
        _ body: @escaping @Sendable (Strategy) throws(APIError) -> Answer
    ) async throws(APIError) -> Answer {
        let answer = await thread.perform { strategy -> Result<Answer, APIError> in
            do throws(APIError) { return .success(try body(strategy)) } catch { return .failure(error) }
        } unless: { [time = strategies.time] in
            await HangDetector.detects(calls, time)
        }
        guard let answer else {
            HungThreads.add()
            throw .serviceUnavailable("a scheduling strategy does not answer")
        }
        return try answer.get()
    }

    /// Waits for the simulations that came before. - Returns: false if there are too many.
    private func isTurn() async -> Bool {
        let isTurn: Bool? = await withCheckedContinuation { continuation in
            let reply = Reply<Bool>(continuation)
            let answer: Bool? = state.withLock { state in
                guard state.isBusy else {
                    state.isBusy = true
                    return true
                }
                guard state.waiting.count < Self.waitingMax else { return false }
                state.waiting.append(reply)
                return nil
            }
            if let answer { reply.send(answer) }
        }
        return isTurn ?? false
    }

    private func next() {
        let next: Reply<Bool>? = state.withLock { state in
            guard state.waiting.isEmpty else { return state.waiting.removeFirst() }
            state.isBusy = false
            return nil
        }
        next?.send(true)
    }
}
