import CommandSupport
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Formats advice for people.
struct AdviceText {
    private typealias Use = MartletSchedulingV1.ClusterUse

    /// Lists are cut after this number of entries.
    private static let shownMax = 10

    private let advice: Advice
    private let listsAll: Bool
    private let plan: Advice.Simulation

    /// - Parameter listsAll: Whether lists are complete, and the moves are listed.
    init(_ advice: Advice, listsAll: Bool) {
        self.advice = advice
        self.listsAll = listsAll
        plan = advice.rebalancing.plan
    }

    var lines: [String] {
        let sections: [[String]] = [
            advice.gaps.isEmpty ? [] : ["The input may be partial"] + advice.gaps.map { "  \($0)" },
            summary, imbalances, losses, comparison, freedNodes, risks, obstacles, keptNodes, listsAll ? moves : [],
            pendingPods,
            lostRedundancy,
            advice.notes.isEmpty ? [] : ["Notes"] + advice.notes.map { "  \($0)" },
        ]
        return Array(sections.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private var pendingCount: Int { advice.pending.reduce(0) { $0 + $1.names.count } }

    private var summary: [String] {
        let before: Use = plan.summary.before
        let after: Use = plan.summary.after
        let pods = "\(advice.runningPods.counting("running pod")), \(pendingCount) pending"
        let head = "\(advice.source): \(before.nodes.counting("node")), \(pods)"
        var lines: [String] = [head, ""] + freeing
        let gpus: Int = before.gpusOfNodesInUse - after.gpusOfNodesInUse
        if gpus > 0 { lines.append("That frees \(gpus) of the \(before.gpusOfNodesInUse) GPUs of the nodes in use.") }
        if let old = Double(before.cost), let new = Double(after.cost), old > new {
            let share: String = "\(Int((100 * (old - new) / old).rounded())) %"
            let fall: String = advice.isCostComplete ? "\(price(old - new)) (\(share))" : "at least \(price(old - new))"
            lines.append("The cost of the nodes in use would fall by \(fall).")
        }
        if !plan.openedNodes.isEmpty {
            lines.append("The plan starts to use \(plan.openedNodes.count.counting("empty node")).")
        }
        lines += [withFlags, withRemedies].compactMap { $0 }
        if let emptyNodes { lines.append(emptyNodes) }
        return lines + ["The pods' requests alone need \(plan.summary.minNodes.counting("node"))."]
    }

    private var emptyNodes: String? {
        let names = advice.emptyNodes
        guard !names.isEmpty else { return nil }
        let subject = "\(names.count.counting("node")) already \(names.count == 1 ? "has" : "have") no workload"
        return "\(subject): \(names.listing(atMost: listsAll ? .max : Self.shownMax))."
    }

    private var freeing: [String] {
        let command = "martlet rebalance\(advice.rebalancing.flags)"
        let doubts: [String] = advice.rebalancing.doubt.map { ["It is not known \($0)."] } ?? []
        return ["\(command) would free \(gain(of: plan))."] + doubts
    }

    private func gain(of plan: Advice.Simulation) -> String {
        guard !plan.freedNodes.isEmpty else { return "no node" }
        let moves = plan.moves.count.counting("move")
        return "\(plan.freedNodes.count) of \(advice.now.nodesInUse.counting("node")) in use, with \(moves)"
    }

    /// The flags that save most, if any save more than none.
    private var withFlags: String? {
        guard
            let best = advice.rebalancing.alternatives.min(by: { Self.use(after: $0.plan) < Self.use(after: $1.plan) }),
            Self.use(after: best.plan) < Self.use(after: plan)
        else { return nil }
        return "With\(best.flags), it would free \(gain(of: best.plan))."
    }

    private static func use(after plan: Advice.Simulation) -> (cost: Double, nodes: Int) {
        (Double(plan.summary.after.cost) ?? 0, plan.summary.after.nodesInUse)
    }

    /// Whether removing all obstacles would lower the cost or the number of nodes.
    private var remediesSave: Bool {
        advice.rebalancing.remedied.map { Self.use(after: $0) < Self.use(after: plan) } ?? false
    }

    private var withRemedies: String? {
        guard remediesSave, let after: Use = advice.rebalancing.remedied?.summary.after else { return nil }
        let cost: Double = Double(after.cost) ?? 0
        let nodes = "\(advice.rebalancing.remedied?.freedNodes.count ?? 0) of \(advice.now.nodesInUse.counting("node"))"
        let saving: String = Double(advice.now.cost).map { ", and the cost would fall by \(price($0 - cost))" } ?? ""
        return "With the remedies below, \(nodes) could be freed\(saving)."
    }

    private var losses: [String] {
        let checks: [(String, MartletSchedulingV1.LossCheck?)] = [
            ("any node", plan.nodeLoss), ("any zone", plan.zoneLoss),
        ]
        var rows: [[String]] = [["SURVIVES THE LOSS OF", "NOW", "AFTER THE PLAN"]]
        for case (let name, let check?) in checks {
            rows.append([name, check.survivesBefore ? "yes" : "no", check.survives ? "yes" : "no: \(check.message)"])
        }
        return TextTable.trimmedLines(rows)
            + (advice.emptyNodes.isEmpty
                ? [] : ["After the plan, empty nodes count as removed, unless they are listed as staying."])
    }

    /// Rounds to two decimals, unless the whole cluster costs less than 1.
    private func price(_ amount: Double) -> String {
        NodePricing.text(Double(advice.now.cost) ?? 0 < 1 ? amount : (amount * 100).rounded() / 100)
    }

    // MARK: The table

    private var comparison: [String] {
        let names: [String] = advice.forecasts.map { $0.strategy.uppercased() }
        let plans: [MartletSchedulingV1.SimulationSummary] = advice.forecasts.map(\.plan.summary)
        let fresh: [MartletSchedulingV1.SimulationSummary] = advice.forecasts.map(\.fresh.summary)
        let blank: [String] = Array(repeating: "", count: names.count + 2)
        let evictions: [String] = ["moves needed", "-"] + plans.map { "\($0.moved)" }
        // By default, these plans are tighter than that of the summary.
        let checks: [Bool?] = [plan.nodeLoss?.survivesBefore] + advice.forecasts.map(\.plan.nodeLoss?.survives)
        let survival: [String] = ["survives a node's loss"] + checks.map { $0.map { $0 ? "yes" : "no" } ?? "-" }
        let tables: [(title: String, rows: [[String]], footer: [[String]])] = [
            ("AFTER CONSOLIDATION", figures(plans, withUtilization: true), [survival, evictions]),
            ("IF ALL PODS WERE RECREATED", figures(fresh, withUtilization: false), []),
        ]
        // A table whose columns are equal compares nothing.
        let shown: [[[String]]] = tables.filter { $0.rows.contains { Set($0.dropFirst()).count > 1 } }
            .map { [[$0.title, "NOW"] + names] + $0.rows + $0.footer }
        return TextTable.trimmedLines(Array(shown.joined(separator: [blank])))
    }

    private func figures(_ results: [MartletSchedulingV1.SimulationSummary], withUtilization: Bool) -> [[String]] {
        let now: Use = advice.now
        func row(_ name: String, if isShown: Bool = true, _ value: (Use) -> String) -> [[String]] {
            isShown ? [[name, value(now)] + results.map { value($0.after) }] : []
        }
        var rows: [[String]] = row("nodes in use") { "\($0.nodesInUse)" }
        rows += row("  cost", if: !now.cost.isEmpty) { price(Double($0.cost) ?? 0) }
        rows += row("  GPUs", if: now.gpus > 0) { "\($0.gpusOfNodesInUse)" }
        rows += row("  GPUs requested", if: now.gpus > 0 && withUtilization) { "\($0.gpusRequested)" }
        rows += row("  CPU requested", if: withUtilization) { "\($0.cpuUtilization) %" }
        rows += row("  memory requested", if: withUtilization) { "\($0.memoryUtilization) %" }
        rows += row("workloads on one node") { "\($0.workloadsOnOneNode)" }
        rows += row("workloads in one zone", if: advice.hasZones) { "\($0.workloadsInOneZone)" }
        let hasReplicas: Bool = withUtilization && now.maxNodeSharePercent > 0
        rows += row("largest share on a node", if: hasReplicas) { "\($0.maxNodeSharePercent) %" }
        rows += row("largest share in a zone", if: hasReplicas && advice.hasZones) { "\($0.maxZoneSharePercent) %" }
        return rows + [["pending pods", "\(pendingCount)"] + results.map { "\($0.unschedulable)" }]
    }

    // MARK: The plan

    private var freedNodes: [String] {
        guard !plan.freedNodes.isEmpty else { return [] }
        let evictions: [String: Int] = Dictionary(plan.moves.map { ($0.from, 1) }, uniquingKeysWith: +)
        let hasTypes: Bool = advice.instanceTypes.values.contains { !$0.isEmpty }
        let rows: [[String]] = plan.freedNodes.map { node in
            [node, "\(evictions[node] ?? 0)"] + (hasTypes ? [advice.instanceTypes[node] ?? ""] : [])
        }
        return list(
            "Nodes that the plan frees", ["NODE", "MOVES"] + (hasTypes ? ["TYPE"] : []), rows)
    }

    private var risks: [String] {
        list("Risks of the plan", ["WORKLOAD", "RISK"], plan.risks.map { [$0.workload, $0.message] })
    }

    private var obstacles: [String] {
        let all: [MartletSchedulingV1.PlanObstacle] = plan.obstacles
        guard !all.isEmpty, remediesSave || listsAll else { return [] }
        var lines: [String] = ["Obstacles, by what removing them would save"]
        let byWorkload = Dictionary(grouping: all, by: \.workload)
        var seen: Set<String> = []
        for workload in all.map(\.workload).filter({ seen.insert($0).inserted }).prefix(listsAll ? .max : Self.shownMax)
        {
            lines += ["  \(workload)"] + byWorkload[workload, default: []].flatMap(description)
        }
        lines += rest(of: byWorkload.count)
        let flags: [String] = all.map(\.allow).filter { !$0.isEmpty }
        guard flags.count > 1 else { return lines }
        return lines + [
            "  --allow \(Set(flags).sorted().joined(separator: ",")) removes \(flags.count) of the \(all.count) obstacles."
        ]
    }

    private func description(of obstacle: MartletSchedulingV1.PlanObstacle) -> [String] {
        let saving: String = Double(obstacle.cost).map { " and saves \(price($0))" } ?? ""
        let effect: String =
            obstacle.soleNodes > 0 ? " The remedy frees \(obstacle.soleNodes.counting("node"))\(saving)." : ""
        return [
            "    On \(obstacle.nodes.counting("node")), \(obstacle.message).\(effect)",
            "      Remedy: \(obstacle.remedy)\(obstacle.allow.isEmpty ? "" : ", or use --allow \(obstacle.allow)")",
        ]
    }

    private var keptNodes: [String] {
        // The nodes that an operator can do something about come first.
        let receives: String = KeptNode.Reason.receivesPods.rawValue
        let kept: [MartletSchedulingV1.KeptNode] =
            plan.keptNodes.filter { $0.reason != receives } + plan.keptNodes.filter { $0.reason == receives }
        let title = "Nodes that stay"
        guard !listsAll, kept.count > Self.shownMax else {
            return list(title, ["NODE", "REASON"], kept.map { [$0.name, $0.message] })
        }
        let groups = Dictionary(grouping: kept, by: \.reason).sorted { first, second in
            if first.key == receives || second.key == receives { return first.key != receives }
            return (second.value.count, first.key) < (first.value.count, second.key)
        }
        let rows: [[String]] = groups.map {
            ["\($0.value.count)", $0.key, "\($0.value[0].name): \($0.value[0].message)"]
        }
        return [title] + TextTable.trimmedLines([["NODES", "REASON", "EXAMPLE"]] + rows, indent: "  ")
    }

    private var moves: [String] {
        let rows: [[String]] = plan.moves.map {
            [
                "\($0.namespace)/\($0.name)", $0.from, $0.to, $0.surge ? "surge" : "eviction",
            ]
        }
        return list("Moves, in order", ["POD", "FROM", "TO", "BY"], rows)
    }

    static let imbalanceHead: [String] = ["WORKLOAD OR NODE", "IMBALANCE", "REMAINS BECAUSE"]

    private var imbalances: [String] {
        guard let balanced = advice.balanced, !balanced.imbalances.isEmpty else { return [] }
        let moves: String = balanced.moves.count.counting("move")
        return list("Imbalances", Self.imbalanceHead, balanced.imbalances.map(\.row))
            + (balanced.moves.isEmpty ? [] : ["  martlet rebalance --balance would make \(moves)."])
    }

    private var pendingPods: [String] {
        guard !advice.pending.isEmpty else { return [] }
        var lines: [String] = ["Pending pods"]
        for group in advice.pending.prefix(listsAll ? .max : Self.shownMax) {
            lines.append(
                "  \(group.names[0])\(group.names.count > 1 ? " and \(group.names.count - 1) more like it" : "")")
            if !group.reason.isEmpty { lines.append("    \(group.reason)") }
            if !group.node.isEmpty {
                lines.append("    It can be scheduled on \(group.node).")
            } else if !group.smallestChange.isEmpty {
                lines.append("    It would fit with this change: \(group.smallestChange).")
            }
        }
        return lines + rest(of: advice.pending.count)
    }

    /// The risk of the strategy that is recommended.
    private var lostRedundancy: [String] {
        let rows: [[String]] = advice.best.fresh.lostRedundancy.map {
            ["\($0.kind) \($0.namespace)/\($0.name)", "\($0.replicas)", "\($0.topology.lowercased()) \($0.domain)"]
        }
        let title =
            "Workloads that would lose their redundancy if all pods were recreated under \(advice.best.strategy)"
        return list(title, ["WORKLOAD", "REPLICAS", "ALL IN"], rows)
    }

    // MARK: Layout

    private func list(_ title: String, _ head: [String], _ rows: [[String]]) -> [String] {
        guard !rows.isEmpty else { return [] }
        return [title] + TextTable.trimmedLines([head] + rows.prefix(listsAll ? .max : Self.shownMax), indent: "  ")
            + rest(of: rows.count)
    }

    private func rest(of count: Int) -> [String] {
        listsAll || count <= Self.shownMax ? [] : ["  and \(count - Self.shownMax) more (--moves lists all)"]
    }

    // MARK: One pod

    static func explanation(of pod: PodName, _ status: MartletSchedulingV1.PodPlacementStatus) -> [String] {
        let state: String = status.node.isEmpty ? "is pending" : "runs on \(status.node)"
        var lines: [String] = [
            "Pod \(pod) \(state), and fits on \(status.feasibleNodes) of \(status.totalNodes.counting("node"))."
        ]
        if status.feasibleNodes == 0 || !status.message.isEmpty { lines.append(status.obstacles) }
        if !status.smallestChange.isEmpty { lines.append("It would fit with this change: \(status.smallestChange).") }
        // The nodes are in order, the best first. One stands for all with the same obstacles.
        var rows: [(node: MartletSchedulingV1.NodePlacement, result: String, count: Int)] = []
        for node in status.nodes {
            let result: String = node.failed.isEmpty ? "fits" : node.failed.map(\.reason).joined(separator: ", ")
            if let index = rows.firstIndex(where: { $0.result == result }) {
                rows[index].count += 1
            } else {
                rows.append((node, result, 1))
            }
        }
        let head: [String] = ["NODES", "RESULT", "BEST OF THEM", "IT NEEDS"]
        return lines + [""]
            + TextTable.trimmedLines([head] + rows.map { ["\($0.count)", $0.result, $0.node.name, $0.node.change] })
    }
}

extension MartletSchedulingV1.Imbalance {
    /// For ``AdviceText/imbalanceHead``.
    var row: [String] { [subject, message, obstacle] }
}
