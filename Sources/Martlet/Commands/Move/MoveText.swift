import CommandSupport
import ControlPlane
import Kubernetes
import Moves
import SchedulerEngine
import Wire

/// Formats the plan and the result of `martlet drain` and `martlet rebalance`.
struct MoveText: Sendable {
    /// Lists are cut after this number of entries.
    private static let shownMax = 50

    enum Goal { case drain, pack, balance }

    let goal: Goal
    let listsAll: Bool
    let cordons: Bool

    private var isDrain: Bool { goal == .drain }

    func plan(_ report: MoveReport) -> [String] {
        let pods: [[String]] = report.pods.map {
            ["\($0.name)", $0.from, $0.to.isEmpty ? "-" : $0.to, $0.method.rawValue, $0.reason]
        }
        let selected: [MartletSchedulingV1.KeptNode] = report.plan.keptNodes.filter {
            $0.reason != KeptNode.Reason.outOfScope.rawValue || !$0.pod.isEmpty
        }
        let kept: [[String]] = isDrain ? [] : selected.map { [$0.name, $0.message] }
        let risks: [[String]] = report.plan.risks.map { [$0.workload, $0.message] }
        let sections: [[String]] = [
            summary(report), table(AdviceText.imbalanceHead, report.plan.imbalances.map(\.row)),
            table(["POD", "FROM", "TO", "BY", "REASON"], pods),
            table(["NODE", "STAYS BECAUSE"], kept),
            table(["WORKLOAD", "RISK"], risks),
            probation(report), downtime(report),
        ]
        return Array(sections.filter { !$0.isEmpty }.joined(separator: [""]))
    }

    private func list(_ title: String, _ items: [String]) -> [String] {
        items.isEmpty ? [] : [title] + items.map { "  \($0)" }
    }

    private func downtime(_ report: MoveReport) -> [String] {
        list("These lose their last ready pod or their majority, as no replacement can start first:", report.downtime)
            + list("No other node can take the replacements now, so the drain will wait for these:", report.waitsFor)
            + (report.waitsFor.isEmpty ? [] : ["Add a node, or accept their downtime with --allow-downtime."])
            + list("This is not checked:", report.unchecked)
    }

    private func probation(_ report: MoveReport) -> [String] {
        guard let seconds = report.shortenedProbation?.components.seconds else { return [] }
        return ["To finish within --timeout, a probation may be as short as \(seconds)s."]
    }

    private func summary(_ report: MoveReport) -> [String] {
        func count(_ method: MoveReport.RemovalMethod) -> Int { report.pods.count { $0.method == method } }
        let ways = "\(count(.surge)) by surge, \(count(.eviction)) by eviction"
        let moved: String = (count(.surge) + count(.eviction)).counting("pod")
        if !report.waitsFor.isEmpty { return ["The drain has to remove \(moved) (\(ways)), and cannot finish yet."] }
        if isDrain { return ["The drain removes \(moved) (\(ways)), and leaves \(count(.stay))."] }
        let empty: [String] =
            report.emptyNodes.isEmpty
            ? [] : ["These nodes are empty already: \(report.emptyNodes.joined(separator: " "))"]
        let found: [MartletSchedulingV1.Imbalance] = report.plan.imbalances
        guard !report.pods.isEmpty else {
            if goal == .pack { return ["No node \(empty.isEmpty ? "" : "in use ")can be freed."] + empty }
            return [
                found.isEmpty ? "No imbalance was found in the plan's scope." : "No imbalance can be repaired.",
                "Balancing checks the spread of replicas and the nodes' measured usage. It does not compare requests.",
            ]
        }
        let nodes = "\(report.plan.freedNodes.count) of \(report.plan.summary.before.nodesInUse.counting("node"))"
        let repaired = "\(found.count(where: \.obstacle.isEmpty)) of \(found.count.counting("imbalance"))"
        var lines: [String] = [
            "Moving \(moved) (\(ways)) \(goal == .pack ? "frees \(nodes) in use" : "repairs \(repaired)")."
        ]
        if let loss = report.plan.nodeLoss, !loss.survives, goal == .pack || loss.survivesBefore {
            lines.append("Afterwards, \(loss.message).")
        }
        return lines + empty + ["The cluster's scheduler places the replacements, so TO is a forecast."]
    }

    func result(_ report: MoveReport, _ outcome: MoveCommand.Outcome) -> [String] {
        if report.lacksConsent { return ["Nothing was changed. Add the flags that are named above."] }
        switch outcome {
        case .planned: return ["This is a dry run. Nothing was changed."]
        case .declined: return ["The plan was not confirmed. To run it without a question, add --yes."]
        case .executed: break
        }
        let freed: [String] =
            report.freedNodes.isEmpty
            ? []
            : ["These nodes are empty\(cordons ? " and cordoned" : ""): \(report.freedNodes.joined(separator: " "))"]
        if report.pods.isEmpty, !isDrain, report.occupiedNodes.isEmpty { return cordons ? freed : [] }
        let remaining: [MoveReport.Pod] = report.remaining(after: outcome)
        let due: [MoveReport.Pod] = report.pods.filter { !$0.isLate }
        let left = "\(due.count(where: \.hasLeft)) of \(due.count.counting("pod")) removed"
        let count: Int = report.freedNodes.count { !report.emptyNodes.contains($0) }
        let occupied = report.occupiedNodes.filter { node in !remaining.contains { $0.from == node.name } }
        var lines: [String] = ["", goal == .pack ? "\(left), which frees \(count.counting("node"))." : "\(left)."]
        lines += list("Downtime was observed for:", report.downtime)
        if report.mayHaveMissedDowntime {
            lines.append("The watch of pods was interrupted, so downtime during that time is unknown.")
        } else if report.downtime.isEmpty {
            lines.append("No downtime was observed.")
        }
        lines += freed
        for node in Set(remaining.filter(\.isLate).map(\.from)).sorted() {
            lines.append("Node \(node) is not empty: pods that ignore the cordon stay, as with kubectl drain.")
        }
        lines += table(["POD", "NODE", "STAYS BECAUSE"], remaining.map { ["\($0.name)", $0.from, $0.reason] })
        lines += table(["NODE", "IS NOT FREE BECAUSE"], occupied.map { [$0.name, $0.reason] })
        if isDrain, report.hasProtectedPods { lines.append("To accept downtime, add --allow-downtime.") }
        if isDrain, report.hasPodsKeptByBudgets {
            lines.append("To ignore disruption budgets, add --disable-eviction.")
        }
        return lines
    }

    func json(_ report: MoveReport, _ outcome: MoveCommand.Outcome) -> String {
        let pods: [String] = report.pods.map { pod in
            var fields = JSONFields()
            fields.add("namespace", pod.name.namespace)
            fields.add("name", pod.name.name)
            fields.add("workload", pod.workload)
            fields.add("from", pod.from)
            fields.add("to", pod.to)
            fields.add("by", pod.method.rawValue)
            fields.add("reason", pod.reason)
            fields.add("hasLeft", pod.hasLeft)
            return fields.object
        }
        var fields = JSONFields()
        fields.add("executed", outcome == .executed)
        fields.add("pods", json: JSONFields.list(pods))
        fields.add("downtime", json: JSONFields.list(report.downtime.map(JSONFields.quoted)))
        fields.add("waitsFor", json: JSONFields.list(report.waitsFor.map(JSONFields.quoted)))
        fields.add("notChecked", json: JSONFields.list(report.unchecked.map(JSONFields.quoted)))
        fields.add("freedNodes", json: JSONFields.list(report.freedNodes.map(JSONFields.quoted)))
        if let failure = report.failure { fields.add("failure", failure) }
        fields.add("plan", json: report.plan.tree.jsonText)
        return fields.object
    }

    private func table(_ head: [String], _ rows: [[String]]) -> [String] {
        guard !rows.isEmpty else { return [] }
        let shown: ArraySlice<[String]> = rows.prefix(listsAll ? .max : Self.shownMax)
        let rest: [String] =
            shown.count < rows.count ? ["and \(rows.count - shown.count) more (--moves lists all)"] : []
        return TextTable.trimmedLines([head] + shown) + rest
    }
}

extension MoveReport {
    /// The pods that are still there after the plan has run, or that would be.
    func remaining(after outcome: MoveCommand.Outcome) -> [Pod] {
        pods.filter { outcome == .executed ? !$0.hasLeft : $0.method == .stay }
    }
}
