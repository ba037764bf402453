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

    private func release(_ turn: EvictionTurn?) async {
        do throws(APIError) { try await turn?.release(with: cluster.client) } catch {
            cluster.warn("a pod that stays has kept its mark: \(error.message)")
        }
    }
}
