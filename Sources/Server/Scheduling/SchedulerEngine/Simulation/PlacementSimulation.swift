/// Places pods in a copy of a cluster, without writing anything.
///
///     var simulation = PlacementSimulation(of: contents, strategy: strategy)
///     simulation.drain("node-1")
///     let outcomes = simulation.run()
public struct PlacementSimulation: ~Copyable {
    /// What happens to a pod that looks for a node.
    public struct Outcome: Equatable, Sendable {
        public var pod: PodName
        /// The node that it leaves; nil for a pod that had none.
        public var from: String?
        /// The node that it gets; nil if it fits nowhere.
        public var node: String?
        /// Why it has no node.
        public var message = ""
    }

    private var engine: SchedulerEngine
    private let facts: PlanFacts
    private var outcomes: [PodName: Outcome] = [:]
    /// The pods in `outcomes`, in the order in which they began to look for a node.
    private var order: [PodName] = []
    /// The use of the cluster before any change.
    public let useBefore: ClusterUse

    /// - Parameter strategy: Used for this simulation only.
    public init(of cluster: ClusterContents, strategy: any SchedulingStrategy) {
        var engine = SchedulerEngine(
            .init(profiles: cluster.profiles, deviceSelectors: cluster.devices.selectors), strategy: strategy)
        engine.clusterInputs.usage = cluster.usage
        engine.endpoints = cluster.endpoints
        for node in cluster.nodes { engine.upsert(node) }
        for (name, volumes) in cluster.nodeVolumes { engine.update(volumes, ofNode: name) }
        for (name, volume) in cluster.freeVolumes { engine.update(freeVolume: volume, named: name) }
        for (name, labels) in cluster.namespaces { engine.update(namespace: name, labels: labels) }
        for (name, selector) in cluster.services { engine.update(service: name, selector: selector) }
        for (name, budget) in cluster.budgets { engine.update(budget, named: name) }
        for (name, deviceClass) in cluster.devices.classes {
            engine.update(deviceClass: deviceClass, named: name, now: .zero)
        }
        for (name, slice) in cluster.devices.slices { engine.update(slice: slice, named: name) }
        for (name, claim) in cluster.devices.claims { engine.update(deviceClaim: claim, named: name, now: .zero) }
        for pod in cluster.pods where pod.nodeName != nil { engine.upsert(pod, now: .zero) }
        engine.estimateUsage()
        useBefore = engine.use
        facts = PlanFacts(cluster)
        self.engine = engine
        for pod in cluster.pods where pod.nodeName == nil { add(pod) }
    }

    /// Adds a pod that looks for a node.
    public mutating func add(_ pod: PodDescription, from node: String? = nil) {
        if outcomes[pod.name] == nil { order.append(pod.name) }
        let reason = pod.isGated ? "the pod has scheduling gates" : "the pod is not placed by this scheduler"
        outcomes[pod.name] = Outcome(pod: pod.name, from: outcomes[pod.name]?.from ?? node, message: reason)
        engine.upsert(pod, now: .zero)
    }

    public mutating func add(_ node: NodeDescription) { engine.upsert(node) }

    /// Adds a claim for devices.
    public mutating func add(_ claim: DeviceClaimDescription, named name: PodName) {
        engine.update(deviceClaim: claim, named: name, now: .zero)
    }

    /// Cordons a node. Its pods are replaced, except those that tolerate that or can run nowhere else.
    ///
    /// - Parameter successor: Returns the pod that replaces one.
    public mutating func drain(_ node: NodeDescription, successor: (PodDescription) -> PodDescription) {
        var cordoned = node
        cordoned.isUnschedulable = true
        engine.upsert(cordoned)
        for pod in engine.pods(on: node.name) where !pod.isTiedToNode {
            remove(pod)
            replace(pod, from: node.name, successor)
        }
    }

    /// Places all running pods anew, except those that can run nowhere else and those of other schedulers.
    public mutating func replaceAll(successor: (PodDescription) -> PodDescription) {
        let running = engine.contents.pods.filter {
            $0.nodeName != nil && !$0.isTiedToNode && engine.configuration.profiles[$0.schedulerName] != nil
        }
        for pod in running { remove(pod) }
        for pod in running where !pod.isBeingDeleted { add(successor(pod), from: pod.nodeName) }
    }

    /// Removes a pod that a controller replaces. Its devices are free then.
    private mutating func remove(_ pod: PodDescription) {
        engine.remove(pod: pod.name)
        _ = engine.releaseDevices(of: pod, now: .zero)
    }

    private mutating func replace(
        _ pod: PodDescription, from node: String?, _ successor: (PodDescription) -> PodDescription
    ) {
        guard !pod.isBeingDeleted else { return }
        guard pod.owner != nil else {
            if outcomes[pod.name] == nil { order.append(pod.name) }
            outcomes[pod.name] = Outcome(
                pod: pod.name, from: node, message: "the pod has no controller that would replace it")
            return
        }
        add(successor(pod), from: node)
    }

    /// Places the waiting pods. More important ones make room for themselves, as in a real cluster.
    ///
    /// - Returns: An outcome for each pod that looked for a node.
    public mutating func run() -> [Outcome] {
        engine.queue.endTurns()
        // Each pod may be tried again after others made room or went.
        var attemptsLeft = 10 * order.count + 1000
        decisions: while attemptsLeft > 0 {
            attemptsLeft -= 1
            switch engine.next(now: .zero) {
            // Each pod is placed for itself.
            case .idle, .group: break decisions
            case .bind(let placement):
                outcomes[placement.pod]?.node = placement.node
                outcomes[placement.pod]?.message = ""
                engine.settle(placement)
            case .reject(let rejection):
                outcomes[rejection.pod]?.message = rejection.message
                for victim in rejection.preemption?.victims ?? [] {
                    guard let pod = engine.pod(named: victim.name) else { continue }
                    let node = pod.nodeName ?? rejection.preemption?.node
                    remove(pod)
                    outcomes[victim.name]?.node = nil
                    replace(pod, from: node, \.successor)
                }
            }
        }
        return currentOutcomes
    }

    /// Plans moves. The copy of the cluster is then as it would be after them.
    ///
    /// - Parameter prices: By the name of the node. If all nodes in use have one, the plan minimizes their sum.
    /// - Returns: Also the new outcome of each pod that looked for a node.
    public mutating func consolidate(
        _ limits: ConsolidationLimits, prices: [String: Double] = [:],
        successor: @escaping (PodDescription) -> PodDescription = \.successor
    ) -> (plan: ConsolidationPlan, outcomes: [Outcome]) {
        var planner = ConsolidationPlanner(
            exchange(&engine, with: SchedulerEngine()), limits: limits, prices: prices, facts: facts,
            successor: successor)
        planner.run()
        swap(&engine, &planner.engine)
        return (planner.plan, currentOutcomes)
    }

    private var currentOutcomes: [Outcome] {
        order.compactMap { name in
            var outcome = outcomes[name]
            if outcome?.node == nil, let reason = engine.pod(named: name)?.waitsForClaims { outcome?.message = reason }
            return outcome
        }
    }

    public var use: ClusterUse { engine.use }
}
