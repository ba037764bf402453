import Kubernetes
import SchedulerEngine
import Wire

// The part of a drain's plan for pods whose replacements cannot start while the old pods run.

extension CommandRun {
    /// Adds the pods that can only leave together with this one. They are all evicted, or all stay.
    ///
    /// - Parameter leaving: All pods that the drain may remove.
    /// - Returns: false if the pod can leave alone.
    mutating func addGroup(of name: PodName, among leaving: [CoreV1.Pod], _ departures: inout Departures) async -> Bool
    {
        let drained: Set<String> = cluster.request.drainedNodes ?? []
        guard let group = await rebalancer.ask({ engine, _ in engine.podsLeavingTogether(with: name, from: drained) }),
            !group.isEmpty
        else { return false }
        let uids: Set<String> = Set(group.map(\.uid))
        let objects: [CoreV1.Pod] = leaving.filter { uids.contains($0.metadata.uid) }
        let moves: [PodMove] = objects.map(PodMove.init(leaving:))
        report.pods.removeAll { entry in moves.contains { $0.uid == entry.uid } }
        departures = departures.filter { !uids.contains($0.key) }
        let pods: [LeavingPod] =
            await rebalancer.ask { [departures] in LeavingPod.all(moves, after: departures, in: $0, $1) } ?? []
        let obstacle: String? = await obstacle(toEvicting: group, as: pods)
        if obstacle == nil, group.count(where: { $0.isLongRunning && $0.interPodRules.affinity.isEmpty }) > 1 {
            report.conditions.append(
                "whether the replacements of the pods that share a volume with \(name) get one node; if not, some cannot start"
            )
        }
        for object in objects {
            let move: PodMove = PodMove(leaving: object)
            let others: String = group.filter { $0.uid != move.uid }.map(\.name.name).joined(separator: ", ")
            let reason: String = "a shared volume or pod affinity lets it leave only together with \(others)"
            let pod: LeavingPod? = pods.first { $0.move == move }
            var entry: MoveReport.Pod = MoveReport.Pod(object, .eviction, reason)
            entry.workload = pod?.workload ?? entry.workload
            if let obstacle {
                entry.method = .stay
                entry.reason += ", but \(obstacle)"
                rebalancer.progress.unplaced.keep(move, because: entry.reason)
            } else {
                entry.outages = pod.map { outages(of: $0, in: pods) } ?? []
                rebalancer.progress.unplaced.directEvictions[move.uid] = .together(moves)
            }
            report.pods.append(entry)
        }
        return true
    }

    private func outages(of pod: LeavingPod, in group: [LeavingPod]) -> [String] {
        let majority: Int = rebalancer.progress.unplaced.majority(of: pod) ?? 0
        let losesMajority: Bool = pod.isServing && pod.serving <= majority && group.count { $0.owner == pod.owner } > 1
        return pod.outages + (losesMajority ? [pod.workload].compactMap { $0 } : [])
    }

    private mutating func obstacle(toEvicting group: [PodDescription], as pods: [LeavingPod]) async -> String? {
        if let other = group.first(where: { member in !pods.contains { $0.move.uid == member.uid } }) {
            return "the drain does not remove \(other.name.name)"
        }
        if case let budget?? = await rebalancer.ask({ engine, _ in engine.budget(forbidding: group) }) {
            return "the PodDisruptionBudget \(budget.name) does not allow that downtime"
        }
        for pod in pods {
            rebalancer.progress.unplaced.noteSize(of: pod)
            if await isConfined(pod) { return "no other node can run their replacements, which would cause downtime" }
            do throws(MoveRejection) {
                _ = try await cluster.dryRun(pod.move, rebalancer.progress.terms(of: pod.move))
            } catch {
                return error.message
            }
        }
        return nil
    }

    /// Whether a surge is hopeless, whatever nodes an autoscaler adds.
    func isConfined(_ pod: LeavingPod) async -> Bool {
        guard pod.canSurge, let drained = cluster.request.drainedNodes else { return false }
        return await rebalancer.ask { $0.isConfined(pod.move.pod, to: drained, $1) } == true
    }
}
