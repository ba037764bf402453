import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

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
            if let title = try await unprovenService(without: move) {
                let message: String = "the other pods of \(title) are in their probation, to avoid downtime"
                awaitedTurn = ("pod \(move.pod) stays while \(message)", now)
                return .notInTurn(message)
            }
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

    /// Returns a Service or budget that would be left with only the new replacements of other workloads.
    private func unprovenService(without move: PodMove) async throws(APIError) -> String? {
        guard !move.surges else { return nil }
        let owners: Set<String> = progress.unplaced.disrupted.union(progress.running.map(\.owner))
        let others: [PodDescription]? = await ask { engine, _ in
            owners.filter { $0 != engine.pod(named: move.pod)?.owner }.flatMap { engine.servingPods(ofOwner: $0) }
        }
        guard let others, await outage(without: move, others) != nil else { return nil }
        let probation: Duration = progress.request.probation(of: move, now: now)
        var unproven: [PodDescription] = []
        for other in others where other.createdAtSeconds >= progress.request.startedAt.seconds {
            let readyAt: Timestamp? = try await cluster.client.pod(named: other.name)?.trueReadyCondition?
                .lastTransitionTime
            // A node whose clock is far ahead does not hold the run up.
            if readyAt.map({ now - $0 < probation && $0 - now < probation }) ?? true { unproven.append(other) }
        }
        return await outage(without: move, unproven)
    }

    /// Returns an unaccepted outage that only these other pods prevent.
    private func outage(without move: PodMove, _ others: [PodDescription]) async -> String? {
        guard !others.isEmpty else { return nil }
        let lost: [String]? = await ask { engine, conditions in
            var departures: Departures = engine.departures(conditions)
            let known: [String] = LeavingPod(move, after: departures, in: engine, conditions).outages
            for other in others { departures.updateValue(nil, forKey: other.uid) }
            return LeavingPod(move, after: departures, in: engine, conditions).outages.filter { !known.contains($0) }
        }
        return lost?.first { progress.request.options.acceptedOutages?.contains($0) != true }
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
