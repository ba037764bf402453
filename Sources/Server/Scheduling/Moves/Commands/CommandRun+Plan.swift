import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

// The plan that a command shows. It takes the decisions of a run in advance, and sends its requests as dry runs.

extension CommandRun {
    /// Makes the plan, without the moves whose dry runs fail. Changes nothing.
    mutating func prepare() async throws(APIError) {
        rebalancer.progress.follow(cluster.request, owners: cluster.owners, now: now)
        if let drain = settings.drain { try await cordon(drain.nodes, isDryRun: true) }
        var trials: [String: MoveTrial] = [:]
        var spared: Set<String>?
        while spared != rebalancer.progress.limits.sparedOwners {
            spared = rebalancer.progress.limits.sparedOwners
            report.plan = try await cluster.plan(rebalancer.progress.limits, for: cluster.request)
            for move in plannedMoves where trials[move.uid] == nil {
                trials[move.uid] = await tryMove(move) ?? MoveTrial()
            }
        }
        var departures: Departures = [:]
        for move in plannedMoves where rebalancer.progress.unplaced.refusals[move.uid] == nil {
            guard let entry = await entry(for: move, trials[move.uid], &departures) else { continue }
            report.pods.append(entry)
        }
        for (index, node) in report.plan.keptNodes.enumerated()
        where node.reason == KeptNode.Reason.recentFailure.rawValue {
            let parts: [String] = node.pod.split(separator: "/").map(String.init)
            guard
                case let owner?? = await rebalancer.ask({ engine, _ in
                    engine.pod(named: PodName(parts[0], parts[1]))?.owner
                })
            else { continue }
            report.plan.keptNodes[index].message =
                skip(of: owner)?.message ?? rebalancer.progress.unplaced.reason(of: owner) ?? node.message
        }
        if await rebalancer.ask({ engine, _ in engine.endpoints == nil }) == true {
            report.unchecked.append("the endpoints of Services; grant list and watch for endpointslices")
        }
        guard let drain = settings.drain else { return }
        try await addRest(of: drain, &departures)
        await addVictims(after: departures)
        await addSwitchovers()
        await addExhaustedBudgets()
    }

    private mutating func addExhaustedBudgets() async {
        let evicted = report.pods.filter { $0.method == .eviction }.map(\.name)
        let budgets = await rebalancer.ask { engine, _ in engine.budgets(delaying: evicted) } ?? []
        report.conditions += budgets.filter { $0.allowed == 0 }.map {
            "whether the PodDisruptionBudget \($0.name), which allows no eviction now, will allow one; if not, its pods stay"
        }.sorted()
    }

    /// A cordon can make an operator swap the roles of two pods, and with them the Service that the drain interrupts.
    private mutating func addSwitchovers() async {
        for (index, entry) in report.pods.enumerated()
        where !entry.outages.isEmpty && !entry.outages.contains(entry.workload) {
            guard let owner = entry.owner else { continue }
            let found: [String]? = await rebalancer.ask { engine, _ in
                engine.servingPods(ofOwner: owner).flatMap {
                    engine.outages(byRemoving: $0, replacement: nil, after: [:])
                }
            }
            let others: [String] = Set(found ?? []).subtracting(report.downtime + [entry.workload]).sorted()
            guard !others.isEmpty, entry.method == .eviction else { continue }
            let note: String = "after a switchover, \(others.joined(separator: " or ")) is down instead"
            report.pods[index].outages += others
            report.pods[index].reason += (entry.reason.isEmpty ? "" : "; ") + note
        }
    }

    private mutating func addVictims(after first: Departures) async {
        let moves: [PodMove] = report.pods.filter { $0.method != .stay }.map {
            PodMove(pod: $0.name, uid: $0.uid, from: $0.from, to: $0.to)
        }
        let found: (pods: [PodName], outages: [String])? = await rebalancer.ask { engine, _ in
            let victims: [PodDescription] = engine.victims(of: moves)
            var departures: Departures = first
            for pod in victims { departures.updateValue(nil, forKey: pod.uid) }
            return (
                victims.map(\.name),
                victims.flatMap { engine.outages(byRemoving: $0, replacement: nil, after: departures) }
            )
        }
        report.victims = found ?? ([], [])
    }

    /// Without the surges of a drain, which ``UnplacedPods`` decides on.
    private var plannedMoves: [PodMove] {
        guard settings.drain != nil else { return report.plan.moves.map { PodMove($0) } }
        return report.plan.moves.map { PodMove(draining: $0) }.filter { !$0.surges }
    }

    /// Returns nil if the move is rejected.
    ///
    /// - Parameter owner: nil to look it up.
    private mutating func tryMove(_ move: PodMove, of owner: String? = nil) async -> MoveTrial? {
        do throws(MoveRejection) { return try await cluster.dryRun(move, rebalancer.progress.terms(of: move)) } catch {
            let known: String?? = await rebalancer.ask { engine, _ in owner ?? engine.owner(of: move) }
            _ = rebalancer.progress.reject(move, owner: known ?? nil, error.message, error.moveFailure, now: now)
            return nil
        }
    }

    /// Returns nil if the pod has ended or is gone.
    ///
    /// - Parameters:
    ///   - isReplaced: Whether its replacement is expected to become ready.
    ///   - departures: Gets the pod.
    private func entry(
        for move: PodMove, _ trial: MoveTrial?, isReplaced: Bool = true, _ departures: inout Departures
    ) async -> MoveReport.Pod? {
        let found: (entry: MoveReport.Pod, labels: Labels)?? = await rebalancer.ask { [departures] engine, conditions in
            guard let pod = engine.pod(named: move.pod) else { return nil }
            let labels: Labels =
                (move.surges ? trial?.replacement?.labels : nil)
                ?? pod.replacementLabels(pod.owner.flatMap { conditions.owners[$0] })
            var entry = MoveReport.Pod(
                name: move.pod, from: move.from, to: move.to, method: move.surges ? .surge : .eviction,
                workload: pod.workloadTitle, uid: move.uid, owner: pod.owner)
            entry.reason = trial?.doubt ?? (move.hasTarget ? engine.surgeObstacle(to: move, conditions) : nil) ?? ""
            entry.outages = engine.outages(byRemoving: pod, replacement: move.surges ? labels : nil, after: departures)
            if pod.owner == nil, !entry.outages.contains(entry.workload) { entry.outages.append(entry.workload) }
            return (entry, labels)
        }
        guard case let (entry, labels)?? = found else { return nil }
        departures.updateValue(isReplaced ? labels : nil, forKey: move.uid)
        return entry
    }

    /// Adds the pods that surge or have no target, and checks the flags that `kubectl drain` asks for.
    private mutating func addRest(of drain: MoveSettings.Drain, _ departures: inout Departures) async throws(APIError) {
        let planned: Set<String> = Set(report.pods.map(\.uid))
        let present: [CoreV1.Pod] = try await pods(of: drain)
        let forecasts = Dictionary(report.plan.moves.map { (PodMove($0).uid, $0.to) }) { first, _ in first }
        let removable: [CoreV1.Pod] = present.filter { drain.missingFlag(for: $0) == nil }
        for pod in present {
            let uid: String = pod.metadata.uid
            if let problem = drain.missingFlag(for: pod) {
                report.lacksConsent = true
                report.pods.removeAll { $0.uid == uid }
                report.pods.append(MoveReport.Pod(pod, .stay, problem))
            } else if pod.metadata.isBeingDeleted {
                if !planned.contains(uid) {
                    report.pods.append(MoveReport.Pod(pod, .eviction, "it is terminating already"))
                }
            } else if !report.pods.contains(where: { $0.uid == uid }) {
                if await addGroup(of: pod.name, among: removable, &departures) { continue }
                var entry = await entry(forUnplaced: pod, &departures)
                if entry.method != .stay { entry.to = forecasts[uid] ?? "" }
                report.pods.append(entry)
            }
        }
        await setDeadlines(of: present, drain)
    }

    private mutating func entry(forUnplaced object: CoreV1.Pod, _ departures: inout Departures) async -> MoveReport.Pod
    {
        var move: PodMove = PodMove(leaving: object)
        let cause: MartletSchedulingV1.KeptNode? = report.plan.keptNodes.first { $0.pod == "\(object.name)" }
        let reason: KeptNode.Reason? = cause.flatMap { KeptNode.Reason(rawValue: $0.reason) }
        guard reason != .moving else { return MoveReport.Pod(object, .surge, "another move of its workload is open") }
        guard let pod = await rebalancer.ask({ [move, departures] in LeavingPod(move, after: departures, in: $0, $1) })
        else { return MoveReport.Pod(object, .stay, "the command is stopping") }
        if await isConfined(pod) {
            move.surges = true
            let message: String = "\(cause?.explanation ?? "it fits on no other node"), and a new node would not help"
            rebalancer.progress.unplaced.note(MoveFailure.replacementsFail, of: move, owner: pod.owner, message)
        }
        // Each failed dry run brings the workload closer to its next way.
        while true {
            switch rebalancer.progress.unplaced.decision(for: pod, cause?.explanation, accepted: nil) {
            case .refused(let message):
                var entry = MoveReport.Pod(staying: object, pod, message)
                guard rebalancer.progress.unplaced.directEvictions[move.uid] == .denied else { return entry }
                entry.reason += "; the drain still requests it, since an operator may then move the pod"
                entry.outages = pod.outages
                return entry
            case .needed(let message):
                var entry = MoveReport.Pod(staying: object, pod, message)
                // It leaves after all if the other replicas get a node, and a primary's Service is then down.
                let alone: [String]? = await rebalancer.ask { [move] in
                    LeavingPod(move, after: [:], in: $0, $1).outages
                }
                if let alone, !alone.contains(entry.workload) { entry.outages = alone }
                return entry
            case let decision: move.surges = decision == .surge
            }
            guard let trial = await tryMove(move, of: pod.owner) else {
                if await rebalancer.ask({ [move] engine, _ in engine.pod(named: move.pod)?.uid != move.uid }) == true {
                    return MoveReport.Pod(object, .eviction, "it has ended")
                }
                continue
            }
            let lacksPlace: Bool = [.noRoom, .topologySpread, .localData, .pinned, .noController].contains(reason)
            guard var entry = await entry(for: move, trial, isReplaced: move.surges || !lacksPlace, &departures) else {
                return MoveReport.Pod(object, .eviction, "it has ended")
            }
            let why: String = rebalancer.progress.unplaced.reason(of: pod.owner) ?? cause?.explanation ?? ""
            let risk: String = move.surges && reason == .noRoom ? "its replacement waits for room" : ""
            let doubt: String = "whether \(entry.workload) gets a node for its replacements; if not, its pods may stay"
            if move.surges, lacksPlace, !report.conditions.contains(doubt) { report.conditions.append(doubt) }
            entry.reason = [why, risk, entry.reason].filter { !$0.isEmpty }.joined(separator: "; ")
            return entry
        }
    }
}

extension MoveReport.Pod {
    fileprivate init(staying object: CoreV1.Pod, _ pod: LeavingPod, _ reason: String) {
        self.init(object, .stay, reason)
        workload = pod.workload ?? workload
    }
}

extension PodMove {
    init(leaving pod: CoreV1.Pod) {
        self.init(pod: pod.name, uid: pod.metadata.uid, from: pod.spec.nodeName, to: "")
        isDrain = true
    }
}
