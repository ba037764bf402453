import Kubernetes
import Wire

/// Above this number of nodes, a table shows only the best ones, and one node of those that fail the same filters.
private let nodesMax = 20

extension TableLayout {
    static var schedulingLayouts: Entries {
        [
            of(
                MartletSchedulingV1.SchedulingPolicy.self,
                [
                    .name, .string("Strategy") { $0.subject.spec.strategy },
                    .string("Active") { $0.subject.status.active?.id ?? nothing },
                    .string("Status") { $0.subject.state },
                    Column.string("Shadow") { $0.subject.spec.shadow.or(nothing) }.wide,
                    Column.string("Rebalance") { $0.subject.status.rebalance?.phase ?? "Off" }.wide, .age,
                    Column.string("Message") { $0.subject.problem?.message ?? nothing }.wide,
                ]),
            (
                MartletSchedulingV1.PodPlacement.messageType,
                TableLayout(MartletSchedulingV1.PodPlacement.self, placementColumns).split { object in
                    MartletSchedulingV1.PodPlacement(object).map { $0.rows.map(\.tree) } ?? [object]
                }
            ),
            of(
                MartletSchedulingV1.SchedulingSimulation.self,
                [
                    .name, .count("Placed") { $0.subject.status.summary.placed },
                    .count("Moved") { $0.subject.status.summary.moved },
                    .count("Unschedulable") { $0.subject.status.summary.unschedulable },
                    .string("Nodes in use") { row in
                        "\(row.subject.status.summary.before.nodesInUse) -> \(row.subject.status.summary.after.nodesInUse)"
                    },
                ]),
        ]
    }

    /// Each row has one node, and in `totalNodes` the number of nodes that it stands for.
    private static var placementColumns: [Column<MartletSchedulingV1.PodPlacement>] {
        [
            .name("Node") { row in
                let status = row.subject.status
                guard let node = status.nodes.first else { return nothing }
                let mark = node.name == status.node ? " (current)" : ""
                return node.name + mark + (status.totalNodes > 1 ? " + \(status.totalNodes - 1) more" : "")
            },
            .string("Score") { $0.subject.status.nodes.first?.score.map(String.init) ?? "-" },
            .string("Reason") { row in
                guard let node = row.subject.status.nodes.first else { return row.subject.status.message }
                return node.failed.map(\.shown).joined(separator: ", ")
            },
            .string("Fits with") { $0.subject.status.nodes.first?.change ?? $0.subject.status.smallestChange },
        ]
    }
}

extension MartletSchedulingV1.FailedFilter {
    /// `Insufficient cpu (300m)`
    fileprivate var shown: String {
        guard !missing.isEmpty else { return reason }
        return "\(reason) (\(missing.sorted { $0.key < $1.key }.map(\.value.text).joined))"
    }
}

extension MartletSchedulingV1.PodPlacement {
    /// A placement with one node for each row.
    fileprivate var rows: [Self] {
        var rows: [Self] = []
        if !status.message.isEmpty || status.nodes.isEmpty {
            rows.append(row(nil, nodes: 0))
            rows[0].status.smallestChange = status.nodes.isEmpty ? status.smallestChange : ""
        }
        if status.nodes.count <= nodesMax { return rows + status.nodes.map { row($0, nodes: 1) } }
        let best = status.nodes.prefix(nodesMax / 2).filter { $0.score != nil }
        rows += best.map { row($0, nodes: 1) }
        var groups: [(reasons: [String], row: Int)] = []
        for node in status.nodes.dropFirst(best.count) {
            let reasons = node.failed.map(\.reason)
            if let group = groups.first(where: { $0.reasons == reasons }) {
                rows[group.row].status.totalNodes += 1
            } else {
                groups.append((reasons, rows.count))
                rows.append(row(node, nodes: 1))
            }
        }
        return rows
    }

    private func row(_ node: MartletSchedulingV1.NodePlacement?, nodes: Int) -> Self {
        Self {
            $0.metadata = metadata
            $0.status.node = status.node
            $0.status.message = status.message
            $0.status.totalNodes = nodes
            $0.status.nodes = node.map { [$0] } ?? []
        }
    }
}

extension MartletSchedulingV1.SchedulingPolicy {
    /// The condition that says why its strategy, or else its shadow, is not in use or fails.
    fileprivate var problem: MetaV1.Condition? {
        ["Active", "ShadowActive"].compactMap { type in
            status.conditions.first { $0.type == type && $0.status == "False" }
        }.first
    }

    fileprivate var state: String {
        guard status.observedGeneration == metadata.generation else { return "Pending" }
        guard let problem else { return "InEffect" }
        guard problem.type == "Active" else { return "ShadowRefused" }
        guard problem.reason != "CallsFailed" else { return "Failing" }
        return status.active?.id == "built-in" ? "Fallback" : "Refused"
    }
}
