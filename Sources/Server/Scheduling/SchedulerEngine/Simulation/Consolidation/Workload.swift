/// The long-running pods of one controller, PodDisruptionBudget or Service, and where a plan has put them.
final class Workload {
    /// A pod is grouped by at most so many budgets, and by as many Services.
    static let selectorsMax = 8

    /// How many of a workload's pods one node may have. The scheduler and plans share this rule.
    static func podsOnNodeMax(of count: Int) -> Int { max(1, 2 * count / 3) }

    /// Whether a workload is assumed to need a majority of its pods. Then a node may have only half of them.
    ///
    /// - Parameters:
    ///   - ownerKinds: Of its pods' controllers.
    ///   - needed: How many of its pods a disruption budget needs.
    static func hasQuorum(count: Int, ownerKinds: [String], needed: Int) -> Bool {
        let statelessKinds: Set<String> = ["ReplicaSet", "ReplicationController", "Deployment", ""]
        return !ownerKinds.isEmpty && !ownerKinds.contains(where: statelessKinds.contains) || needed > count / 2
    }

    let count: Int
    private(set) var onNode: [Int: Int] = [:]
    private(set) var inZone: [Int32: Int] = [:]
    /// No move raises the number of its pods on a node or in a zone above these.
    private(set) var nodeMax = 0
    private(set) var zoneMax = 0
    /// The largest number of its pods on one node, and in one zone, before the plan.
    private(set) var mostOnNodeBefore = 0
    private(set) var mostInZoneBefore = 0

    /// - Parameter hasQuorum: Whether it needs a majority of its pods.
    private init(nodes: [Int], hasQuorum: Bool, _ table: borrowing NodeTable) {
        count = nodes.count
        for node in nodes { add(1, on: node, table) }
        mostOnNodeBefore = onNode.values.max() ?? 0
        mostInZoneBefore = inZone.values.max() ?? 0
        nodeMax = hasQuorum ? count / 2 : max(Self.podsOnNodeMax(of: count), mostOnNodeBefore)
        zoneMax = max(hasQuorum ? count / 2 : count - 1, mostInZoneBefore)
    }

    func add(_ pods: Int, on node: Int, _ table: borrowing NodeTable) {
        onNode[node, default: 0] += pods
        if onNode[node] == 0 { onNode[node] = nil }
        inZone[table.zoneOfNode[node], default: 0] += pods
    }

    /// The workloads with several pods, by the number of each pod.
    ///
    /// - Parameter earlier: Raises their limits.
    static func all(in engine: borrowing SchedulerEngine, earlier: Crowding) -> [UInt64: [Workload]] {
        let byKey: [PodCounter.Key: Workload] = Self.byKey(in: engine)
        for (key, limits) in earlier.limits {
            guard let workload = byKey[key] else { continue }
            workload.nodeMax = max(workload.nodeMax, limits.nodeMax)
            workload.zoneMax = max(workload.zoneMax, limits.zoneMax)
        }
        var byPod: [UInt64: [Workload]] = [:]
        for pod in engine.pods.values where pod.replicaNode != nil {
            byPod[pod.number] = engine.interPod.workloads(of: pod.podClass).compactMap { byKey[$0] }
        }
        return byPod
    }

    fileprivate static func byKey(in engine: borrowing SchedulerEngine) -> [PodCounter.Key: Workload] {
        var members: [PodCounter.Key: [PodEntry]] = [:]
        for pod in engine.pods.values where pod.replicaNode != nil {
            for key in engine.interPod.workloads(of: pod.podClass) { members[key, default: []].append(pod) }
        }
        var needed: [PodCounter.Key: Int] = [:]
        for budget in engine.budgets.values {
            guard let selector = budget.selector else { continue }
            let key: PodCounter.Key = .spread(selector, namespace: budget.namespace)
            needed[key] = max(needed[key] ?? 0, budget.desiredHealthy)
        }
        var byKey: [PodCounter.Key: Workload] = [:]
        for (key, pods) in members where pods.count > 1 {
            let hasQuorum: Bool = hasQuorum(
                count: pods.count, ownerKinds: pods.map(\.description.mobility.ownerKind), needed: needed[key] ?? 0)
            byKey[key] = Workload(nodes: pods.compactMap(\.replicaNode), hasQuorum: hasQuorum, engine.table)
        }
        return byKey
    }
}

/// How many pods of each workload a plan that is made now may put on one node and in one zone. Its first moves can
/// lower what a later plan would allow.
public struct Crowding: Equatable, Sendable {
    fileprivate struct Limits: Equatable {
        let nodeMax: Int
        let zoneMax: Int
    }

    fileprivate var limits: [PodCounter.Key: Limits] = [:]

    public init() {}

    public init(in engine: borrowing SchedulerEngine) {
        limits = Workload.byKey(in: engine).mapValues { Limits(nodeMax: $0.nodeMax, zoneMax: $0.zoneMax) }
    }
}

extension PodDescription {
    /// Whether its controller's pods are assumed to have a quorum.
    public var needsMajority: Bool { Workload.hasQuorum(count: 0, ownerKinds: [mobility.ownerKind], needed: 0) }
}
