import APIClient
import APIErrors
import Kubernetes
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

    /// - Parameter takeSnapshot: Called when it is this simulation's turn.
    func run(
        _ request: SimulationRequest, on takeSnapshot: () async throws(APIError) -> ClusterSnapshot
    ) async throws(APIError) -> Message {
        guard await isTurn() else { throw .tooManyRequests() }
        defer { next() }
        if Task.isCancelled { throw .timeout() }
        let (snapshot, calls) = (try await takeSnapshot(), StrategyCalls())
        let thread = WatchedThread { [strategies] in strategies }
        defer { thread.end() }
        let answer = await thread.perform { strategies -> Result<Message, APIError> in
            do throws(APIError) {
                let host = try strategies.host(for: request, snapshot, calls)
                return .success(try snapshot.simulate(request, with: host).tree)
            } catch { return .failure(error) }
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
