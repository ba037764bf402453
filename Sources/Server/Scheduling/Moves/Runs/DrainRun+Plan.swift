import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

// The plan that a drain shows. It states facts about the present cluster, and only its targets and waits are a forecast.

extension DrainRun {
    mutating func prepare() async throws(APIError) {
        for node in drain.nodes { try await cluster.set(isCordoned: true, on: node, isDryRun: true) }
        report.unchecked += try await cluster.unchecked()
        let present: [CoreV1.Pod] = try await pods()
        let leaving: [Move] = try await moves(of: present.filter { drain.missingFlag(for: $0) == nil })
        await addForecast()
        report.pods = drain.allowsDowntime ? try await entries(evicting: leaving) : try await entries(moving: leaving)
        if let probation = leaving.map(\.probation).min(), probation < settings.probation, !drain.allowsDowntime {
            report.shortenedProbation = probation
        }
        for pod in present {
            guard let problem = drain.missingFlag(for: pod) else { continue }
            report.lacksConsent = true
            report.pods.append(MoveReport.Pod(pod.described, .stay, problem))
        }
        report.downtime = Set(report.pods.flatMap(\.outages)).sorted()
        report.waitsFor = Set(report.waitsFor).subtracting(report.downtime).sorted()
        for (index, entry) in report.pods.enumerated() where entry.method != .stay {
            report.pods[index].to = report.plan.moves.first { $0.uid == entry.uid }?.to ?? ""
            guard let kept = lackOfPlace(for: entry.name) else { continue }
            report.pods[index].reason += (entry.reason.isEmpty ? "" : "; ") + kept.message
        }
    }

    /// With `--allow-downtime`, all pods leave at once.
    private func entries(evicting moves: [Move]) async throws(APIError) -> [MoveReport.Pod] {
        let names: Set<PodName> = Set(moves.map(\.pod.name))
        let downtime = try await ObservedDowntime(moving: moves.map(\.pod), in: cluster)
        var entries: [MoveReport.Pod] = []
        for move in moves {
            var entry = MoveReport.Pod(move.pod, .eviction)
            let served: [Dependent] = try await cluster.dependents(of: move.pod.name, sources: Set(drain.nodes))
            entry.outages = downtime.lost(served, without: names, in: cluster)
            entries.append(entry)
        }
        return entries
    }

    private mutating func entries(moving moves: [Move]) async throws(APIError) -> [MoveReport.Pod] {
        var trial = MoveLoop(cluster, mover: .command)
        for move in moves { trial.add(move) }
        let previews: [String: MovePreview] = try await trial.previews()
        let unreplaced: Set<PodName> = Set(moves.filter { $0.owner == nil || $0.isConfined }.map(\.pod.name))
        let placeless: Set<PodName> = unreplaced.union(moves.map(\.pod.name).filter { lackOfPlace(for: $0) != nil })
        let priority: Int32 =
            moves.filter { $0.pod.mayPreempt && lackOfPlace(for: $0.pod.name) != nil }.map(\.pod.priority).max() ?? .min
        let hasVictims: Bool = try await cluster.ask { [nodes = Set(drain.nodes)] engine in
            !engine.availability { $0.priority < priority && !nodes.contains($0.nodeName ?? "") }.pods.isEmpty
        }
        if hasVictims { report.unchecked.append("whether replacements preempt other pods instead of waiting for room") }
        var entries: [MoveReport.Pod] = []
        for move in moves {
            guard let preview = previews[move.uid] else {
                entries.append(MoveReport.Pod(move.pod, .eviction, "it is terminating already"))
                continue
            }
            let outages: [String] = preview.outages(without: unreplaced)
            var entry: MoveReport.Pod = Self.entry(for: move, preview, isListed: outages.contains(move.workload))
            entry.outages = outages
            report.waitsFor += preview.outages(without: placeless)
            try await addSwitchovers(to: &entry, preview)
            entries.append(entry)
        }
        return entries
    }

    private static func entry(for move: Move, _ preview: MovePreview, isListed: Bool) -> MoveReport.Pod {
        let gate: Gate = preview.gate
        let surges: Bool = preview.surgeObstacle == nil
        let isProtected: Bool = gate.workload != nil && gate.pod.isReady && !isListed
        if !surges, let obstacle = preview.admission?.loss.map(Gate.Obstacle.lacks) {
            return MoveReport.Pod(move.pod, .stay, "\(obstacle.message); --allow-downtime accepts that")
        }
        let ready: Int = gate.siblings.count(where: \.isReady)
        if isProtected, !surges, (1..<gate.provenMin).contains(ready) {
            let reason = "an eviction would leave \(ready) of \(gate.replicas) pods ready, which may cause downtime"
            return MoveReport.Pod(move.pod, .stay, "\(reason); --allow-downtime accepts that")
        }
        // The extra pod of a surge may satisfy a budget.
        let refusal: APIError? = preview.refusal.flatMap { surges && $0.isOfDisruptionBudget ? nil : $0 }
        let notes: [String?] = [
            move.isConfined || move.pod.workloadTitle.hasPrefix("Deployment ") ? preview.surgeObstacle : nil,
            preview.admission.flatMap { $0.exceedsQuota ? nil : $0.objection }.map { "in a dry run, \($0)" },
            refusal.map { "its eviction is refused now: \($0.message)" },
        ]
        return MoveReport.Pod(move.pod, surges ? .surge : .eviction, notes.compactMap { $0 }.joined(separator: "; "))
    }

    /// A cordon can make an operator swap the roles of two pods, and with them the Service that the drain interrupts.
    private func addSwitchovers(to entry: inout MoveReport.Pod, _ preview: MovePreview) async throws(APIError) {
        guard entry.method == .eviction, !entry.outages.isEmpty, !entry.outages.contains(entry.workload) else { return }
        var titles: Set<String> = []
        for sibling in preview.gate.siblings {
            let served: [Dependent] = try await cluster.dependents(of: sibling.name, sources: [])
            titles.formUnion(served.filter(\.others.isEmpty).map(\.title))
        }
        let others: [String] = titles.subtracting(entry.outages + [entry.workload]).sorted()
        guard !others.isEmpty else { return }
        entry.outages += others
        entry.reason += entry.reason.isEmpty ? "" : "; "
        entry.reason += "after a switchover, \(others.joined(separator: " or ")) is down instead"
    }

    /// A drain does not depend on it, so a failure is only noted.
    private mutating func addForecast() async {
        do throws(APIError) {
            var limits = ConsolidationLimits()
            limits.drainedNodes = Set(drain.nodes)
            limits.options = try PlanOptions(settings.plan.options)
            limits.options.isExplicitDrain = true
            limits.options.permissions = [.criticalPods, .emptyDir, .jobs, .singleReplicas]
            report.plan = try await cluster.plan(limits)
        } catch { report.unchecked.append("which nodes the replacements get: \(error.message)") }
    }

    private func lackOfPlace(for pod: PodName) -> MartletSchedulingV1.KeptNode? {
        let reasons: [String] = [KeptNode.Reason.noRoom, .topologySpread, .pinned].map(\.rawValue)
        return report.plan.keptNodes.first { $0.pod == "\(pod)" && reasons.contains($0.reason) }
    }
}
