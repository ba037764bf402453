import APIErrors
import SchedulerEngine

extension Rebalancer {
    enum EvictionResult {
        case evicted
        /// The request may have had its effect.
        case unknown
        case notInTurn(String)
        case rejected(APIError)
    }

    /// Evicts the pod of a move, which need not have a target. No other function evicts.
    ///
    /// - Parameter turn: nil if its workload does not limit the eviction.
    mutating func evict(_ move: PodMove, _ turn: EvictionTurn?) async -> EvictionResult {
        do throws(APIError) {
            if let obstacle = try await turn?.take(with: cluster.client) {
                if obstacle.isPassing { awaitedTurn = ("pod \(move.pod) stays while \(obstacle.message)", now) }
                return .notInTurn(obstacle.message)
            }
        } catch { return .notInTurn("its workload cannot be read: \(error.message)") }
        do throws(APIError) {
            try await cluster.evict(move, isDryRun: false)
            return .evicted
        } catch {
            guard error.isRejection else {
                if await evictsAgain(move, after: error) { return .evicted }
                cluster.warn("it is not known whether pod \(move.pod) was evicted: \(error.message)")
                return .unknown
            }
            let terms: MoveTerms = progress.terms(of: move)
            if !move.surges, terms.waitsForWebhooks, terms.waits(after: error) {
                awaitedTurn = ("pod \(move.pod) cannot be evicted yet: \(error.message)", now)
            }
            await release(turn)
            return .rejected(error)
        }
    }

    /// An eviction names the pod's UID, so it is safe to repeat. A rejection then says nothing about the first attempt.
    private func evictsAgain(_ move: PodMove, after first: APIError) async -> Bool {
        var last: APIError = first
        // Timeouts have taken long enough.
        for _ in 0..<2 where [500, 502, 503].contains(last.code) {
            do throws(APIError) {
                try await cluster.evict(move, isDryRun: false)
                return true
            } catch { last = error }
        }
        return false
    }

    private func release(_ turn: EvictionTurn?) async {
        do throws(APIError) { try await turn?.release(with: cluster.client) } catch {
            cluster.warn("a pod that stays has kept its mark: \(error.message)")
        }
    }
}
