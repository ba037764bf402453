import CommandSupport
import ControlPlane
import Kubernetes
import Moves
import Scheduler
import SchedulerEngine
import Wire

/// What `martlet scheduler advise` has found out about a cluster.
struct Advice {
    typealias Simulation = MartletSchedulingV1.SchedulingSimulationStatus

    struct Forecast {
        var strategy: String
        /// The consolidation of the cluster as it is.
        var plan: Simulation
        /// The cluster if the strategy had placed all pods.
        var fresh: Simulation
    }

    /// What `martlet rebalance` would do. Unlike the policy, it cannot choose the node of an evicted pod.
    struct RebalanceForecast {
        /// The flags that it needs besides the options of `advise`, each with a space before it.
        var flags: String
        var plan: Simulation
        /// What is not known, if the plan ignores the cluster's strategy.
        var doubt: String?
        /// Its plan if all obstacles were removed; nil without obstacles.
        var remedied: Simulation?
        /// Its plans with further flags.
        var alternatives: [(flags: String, plan: Simulation)] = []
    }

    /// Pending pods of one controller that have the same fate.
    struct PendingPods {
        var names: [PodName]
        /// Why they fit nowhere now; empty if they fit.
        var reason: String
        var smallestChange: String
        /// The first pod's node after the best plan; empty if it has none.
        var node: String
    }

    /// Largest number of groups of pending pods that are explained node by node.
    private static let explainedMax = 50

    let source: String
    let forecasts: [Forecast]
    /// The one that leaves the fewest pods pending at the lowest cost.
    let best: Forecast
    let rebalancing: RebalanceForecast
    let runningPods: Int
    /// By the name of the node.
    let instanceTypes: [String: String]
    let hasZones: Bool
    /// Whether every node has a price.
    private(set) var isCostComplete = true
    private(set) var pending: [PendingPods] = []
    /// What is missing from the input.
    private(set) var gaps: [String]
    private(set) var notes: [String] = []
    /// Nodes without a workload, except those of the control plane.
    let emptyNodes: [String]
    /// The best strategy's plan if all obstacles were removed; nil without obstacles. Only the JSON has it.
    var remedied: Simulation?
    /// The plan that balances the cluster as it is.
    var balanced: Simulation?

    var now: MartletSchedulingV1.ClusterUse { best.plan.summary.before }

    /// - Precondition: There is a forecast.
    init(
        of read: ClusterObjects, _ forecasts: [Forecast], _ cluster: StoredCluster,
        _ simulator: StoredCluster.Simulator,
        rebalancing: RebalanceForecast, expectsPrices: Bool
    ) {
        source = read.source
        self.forecasts = forecasts
        best = Self.best(of: forecasts)
        let nodes: [CoreV1.Node] = read.objects.compactMap(CoreV1.Node.init)
        instanceTypes = Dictionary(
            nodes.map { ($0.metadata.name, $0.metadata.label(NodePricing.instanceTypeLabel) ?? "") },
            uniquingKeysWith: { $1 })
        hasZones = Set(nodes.compactMap { $0.metadata.label(NodeDescription.zoneLabel) }).count > 1
        let pods: [PodName: CoreV1.Pod] = Dictionary(
            read.objects.compactMap(CoreV1.Pod.init).map { (PodName($0.metadata.namespace, $0.metadata.name), $0) },
            uniquingKeysWith: { $1 }
        ).filter { !$0.value.hasEnded }
        runningPods = pods.values.count { !$0.spec.nodeName.isEmpty }
        emptyNodes = simulator.emptyNodes
        self.rebalancing = rebalancing
        gaps = read.gaps
        gaps = gaps(in: read, Array(pods.values)) + gaps
        notes = Self.notes(on: pods, read)
        if let note = Self.leftovers(in: read) { notes.insert(note, at: 0) }
        if expectsPrices, let note = missingPrices(simulator.pricedNodes) {
            notes.append(note)
            isCostComplete = false
        } else if now.cost.isEmpty, let type = instanceTypes.values.filter({ !$0.isEmpty }).min() {
            notes.append("To see the cost, add the price of each instance type, such as --price \(type)=0.25.")
        }
        pending = pendingPods(pods, cluster)
    }

    static func best(of forecasts: [Forecast]) -> Forecast {
        forecasts.min { $0.rank.lexicographicallyPrecedes($1.rank) } ?? forecasts[0]
    }

    private func pendingPods(_ pods: [PodName: CoreV1.Pod], _ cluster: StoredCluster) -> [PendingPods] {
        var groups: [PendingPods] = []
        var indices: [[String]: Int] = [:]
        for outcome in best.plan.pods where outcome.from.isEmpty {
            let name = PodName(outcome.namespace, outcome.name)
            guard let pod = pods[name], !pod.metadata.isBeingDeleted else { continue }
            let owner: String = pod.metadata.controllerReference?.uid ?? "\(name)"
            let key: [String] = [owner, outcome.message]
            if let index = indices[key] {
                groups[index].names.append(name)
                continue
            }
            indices[key] = groups.count
            var group = PendingPods(
                names: [name], reason: outcome.message, smallestChange: "", node: outcome.node)
            if groups.count < Self.explainedMax,
                let status = cluster.explain(namespace: name.namespace, name: name.name)
            {
                group.smallestChange = status.smallestChange
                if group.reason.isEmpty, status.feasibleNodes == 0 { group.reason = status.obstacles }
            }
            // The scheduler's message ends with why preemption does not help.
            for tail in [" no new claims to deallocate,", " still not schedulable,", " preemption:"] {
                if let found = group.reason.firstRange(of: tail) {
                    group.reason = String(group.reason[..<found.lowerBound])
                }
            }
            groups.append(group)
        }
        return groups
    }

    private static func notes(on pods: [PodName: CoreV1.Pod], _ read: ClusterObjects) -> [String] {
        var notes: [String] = []
        let others: [String] = pods.values.map(\.spec.schedulerName).filter {
            !["", SchedulerProfile.defaultName].contains($0)
        }
        for (name, pods) in Dictionary(grouping: others, by: { $0 }).sorted(by: { $0.key < $1.key }) {
            notes.append(
                "Pods of the scheduler \(name) are not moved (\(pods.count)). --scheduler-name \(name) includes them.")
        }
        let measured = Set(
            read.objects.compactMap(MetricsV1beta1.PodMetrics.init).map {
                PodName($0.metadata.namespace, $0.metadata.name)
            })
        // A node's sample stands in for the samples of its pods.
        let sampled: Set<String> = Set(read.objects.compactMap { MetricsV1beta1.NodeMetrics($0)?.metadata.name })
        let unknown: Int = pods.count { name, pod in
            !measured.contains(name) && !sampled.contains(pod.spec.nodeName)
                && pod.spec.resources?.requests["memory"] == nil
                && pod.spec.containers.allSatisfy { $0.resources.requests["memory"] == nil }
        }
        let remedy: String = read.isDump ? "add pods.metrics.k8s.io to the dump" : "install metrics-server"
        if measured.isEmpty, sampled.isEmpty, !pods.isEmpty {
            notes.append("Overloaded nodes cannot be found without metrics: \(remedy).")
        }
        guard unknown > 0 else { return notes }
        let subject = "Pods without a memory request or metrics count as using none (\(unknown) of \(pods.count))"
        return notes + ["\(subject). Set requests\(sampled.isEmpty ? ", or \(remedy)" : "")."]
    }

    /// What `martlet drain` or `martlet rebalance` has not finished.
    private static func leftovers(in read: ClusterObjects) -> String? {
        let moved: [String] = Set(read.objects.compactMap { CoreV1.Pod($0)?.podMovedByCommand?.description }).sorted()
        let tainted: Int = read.objects.count { CoreV1.Node($0)?.isTaintedByCommand == true }
        var parts: [String] =
            moved.first.map { ["\(moved.count.counting("open move")), such as that of pod \($0)"] } ?? []
        if tainted > 0 { parts.append("a taint on \(tainted.counting("node"))") }
        guard !parts.isEmpty else { return nil }
        return "martlet drain or martlet rebalance has left \(parts.joined(separator: ", and ")). "
            + "If it was interrupted, run either command again to clean up."
    }

    /// What the objects suggest is missing.
    private func gaps(in read: ClusterObjects, _ pods: [CoreV1.Pod]) -> [String] {
        let kinds = Set(read.objects.map(\.type))
        var notes: [String] = []
        let homeless: Int = pods.count { !$0.spec.nodeName.isEmpty && instanceTypes[$0.spec.nodeName] == nil }
        if homeless > 0 { notes.append("Pods on nodes that are not listed are ignored (\(homeless)).") }
        guard read.isDump else { return notes }
        let namespaces = Set(pods.map(\.metadata.namespace))
        if namespaces.count == 1, let only = namespaces.first {
            notes.append(
                "All pods are in the namespace \(only). If the dump was made without -A, the nodes are fuller than shown."
            )
        }
        // With one node, nothing can move whatever the dump lacks.
        let mayMove: Bool = instanceTypes.count > 1
        if mayMove, !kinds.isSuperset(of: [AppsV1.Deployment.messageType, AppsV1.ReplicaSet.messageType]),
            pods.contains(where: { $0.metadata.label("pod-template-hash") != nil })
        {
            notes.append(
                "Deployments or ReplicaSets are missing, so single replicas stay. Add deploy and rs to the dump.")
        }
        if mayMove, !kinds.contains(PolicyV1.PodDisruptionBudget.messageType) {
            notes.append("The dump has no PodDisruptionBudgets. If the cluster has some, add pdb to it.")
        }
        if mayMove, kinds.contains(CoreV1.Service.messageType), !kinds.contains(DiscoveryV1.EndpointSlice.messageType) {
            notes.append("The downtime of Services without a selector is not checked. Add endpointslices to the dump.")
        }
        if !kinds.isSuperset(of: [CoreV1.PersistentVolume.messageType, CoreV1.PersistentVolumeClaim.messageType]),
            pods.contains(where: { $0.spec.volumes.contains { $0.volumeSource.persistentVolumeClaim != nil } })
        {
            notes.append(
                "Pods use persistent volumes, which are missing, so they cannot move and count as pending when recreated. Add pv and pvc to the dump."
            )
        }
        if !kinds.contains(ResourceV1.ResourceSlice.messageType),
            pods.contains(where: { !$0.spec.resourceClaims.isEmpty })
        {
            notes.append("Pods claim devices. Add resourceclaims, resourceslices and deviceclasses to the dump.")
        }
        return notes
    }

    private func missingPrices(_ pricedNodes: Set<String>) -> String? {
        let missing: [String: String] = instanceTypes.filter { !pricedNodes.contains($0.key) }
        guard !missing.isEmpty else { return nil }
        let types: [String] = Set(missing.values).subtracting([""]).sorted()
        let remedy: String = types.isEmpty ? "" : " Add --price for \(types.joined(separator: ", "))."
        return "Nodes without a price count as 0 (\(missing.count) of \(instanceTypes.count)).\(remedy)"
    }

    var json: String {
        var fields = JSONFields()
        fields.add("source", source)
        fields.add("runningPods", runningPods)
        fields.add("now", json: now.tree.jsonText)
        fields.add("bestStrategy", best.strategy)
        fields.add("strategies", json: JSONFields.list(forecasts.map(\.json)))
        fields.add("rebalance", json: rebalancing.plan.tree.jsonText)
        fields.add("emptyNodes", json: JSONFields.list(emptyNodes.map(JSONFields.quoted)))
        fields.add("pendingPods", json: JSONFields.list(pending.map(\.json)))
        fields.add("notes", json: JSONFields.list((gaps + notes).map(JSONFields.quoted)))
        fields.add("gaps", json: JSONFields.list(gaps.map(JSONFields.quoted)))
        if let balanced {
            fields.add("imbalances", json: JSONFields.list(balanced.imbalances.map(\.tree.jsonText)))
            fields.add("balancingMoves", json: JSONFields.list(balanced.moves.map(\.tree.jsonText)))
        }
        if let remedied { fields.add("withRemedies", json: remedied.summary.tree.jsonText) }
        return fields.object
    }
}

extension Advice.Forecast {
    /// Lower is better. Where the plans save the same, it counts whether the saving lasts.
    fileprivate var rank: [Double] {
        let after: MartletSchedulingV1.ClusterUse = plan.summary.after
        return [
            Double(plan.summary.unschedulable), Double(after.cost) ?? 0, Double(after.nodesInUse),
            Double(after.gpusOfNodesInUse), Double(fresh.summary.after.workloadsOnOneNode),
            Double(fresh.summary.after.nodesInUse), Double(plan.summary.moved),
        ]
    }

    fileprivate var json: String {
        var withoutPods: Advice.Simulation = fresh
        withoutPods.pods = []
        var fields = JSONFields()
        fields.add("strategy", strategy)
        fields.add("nodesInUse", plan.summary.after.nodesInUse)
        fields.add("evictions", plan.summary.moved)
        fields.add("plan", json: plan.tree.jsonText)
        fields.add("fromScratch", json: withoutPods.tree.jsonText)
        return fields.object
    }
}

extension Advice.PendingPods {
    fileprivate var json: String {
        var fields = JSONFields()
        fields.add("pods", json: JSONFields.list(names.map { JSONFields.quoted("\($0)") }))
        fields.add("reason", reason)
        fields.add("smallestChange", smallestChange)
        fields.add("node", node)
        // No move makes room for a pending pod.
        fields.add("evictions", 0)
        return fields.object
    }
}

extension MartletSchedulingV1.PodPlacementStatus {
    /// Why no node is feasible, in the scheduler's format.
    var obstacles: String {
        guard message.isEmpty else { return message }
        let counts: [String: Int] = Dictionary(nodes.flatMap(\.failed).map { ($0.reason, 1) }, uniquingKeysWith: +)
        let reasons: [String] = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map {
            "\($0.value) \($0.key)"
        }
        return "0/\(totalNodes) nodes are available: \(reasons.joined(separator: ", "))."
    }
}
