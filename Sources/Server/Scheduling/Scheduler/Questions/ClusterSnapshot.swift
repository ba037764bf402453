import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// The cluster at one moment. Simulations begin with it.
struct ClusterSnapshot: Sendable {
    var contents: ClusterContents
    var volumes: VolumeBindings
    /// What claims ask for that are made from templates, by namespace and name of the template.
    var claimTemplates: [PodName: DeviceClaimSpec] = [:]
    /// The strategy that decides at that moment.
    var strategy: RequestedStrategies
    var pricing = NodePricing()
    /// Why the usage of pods could not be read.
    var usageFailure: String?

    /// Returns what would happen.
    ///
    /// - Parameter strategy: Decides, and is used for this simulation only.
    /// - Throws: 422 if the request names something that does not exist, or the strategy fails.
    func simulate(
        _ request: SimulationRequest, with strategy: PluginHost
    ) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        let nodes = Dictionary(uniqueKeysWithValues: contents.nodes.map { ($0.name, $0) })
        var contents: ClusterContents = contents
        if request.consolidation != nil { contents.sortByName() }
        var simulation = PlacementSimulation(of: contents, strategy: strategy)
        let added: [NodeDescription] = try request.addedNodes(nodes)
        for node in added { simulation.add(node) }
        if request.replacesRunning { simulation.replaceAll { volumes.successor(of: $0) } }
        for (index, name) in request.drain.enumerated() {
            guard let node = nodes[name] else { throw .notFound("spec.drain[\(index)]", name) }
            simulation.drain(node) { volumes.successor(of: $0) }
        }
        for pod in request.pods {
            var new = volumes.described(asNew: pod)
            for claim in makeClaims(for: &new) { simulation.add(claim.description, named: claim.name) }
            simulation.add(new)
        }
        var outcomes: [PlacementSimulation.Outcome] = simulation.run()
        var pricing: NodePricing = pricing
        pricing.adoptLabel(ofConfig: request.config)
        pricing.adoptLabel(ofConfig: self.strategy.config)
        let prices: [String: Double] = pricing.prices(of: contents.nodes + added)
        var plan = ConsolidationPlan()
        if let limits = request.consolidation {
            (plan, outcomes) = simulation.consolidate(limits, prices: prices) { [volumes] in volumes.successor(of: $0) }
        }
        if let usageFailure, !plan.moves.isEmpty || request.consolidation?.options.balances == true {
            let message = "the plan uses only requests, because pod metrics cannot be read: \(usageFailure)"
            plan.risks.insert(PlanRisk(.unknownUsage, workload: "all workloads", message), at: 0)
        }
        if usageFailure == nil, request.consolidation?.options.balances == true, contents.usage == ClusterUsage() {
            let message = "overloaded nodes are not found, because there are no metrics; install metrics-server"
            plan.risks.insert(PlanRisk(.unknownUsage, workload: "all workloads", message), at: 0)
        }
        if let failure = strategy.failure { throw .unusableStrategy(failure) }
        return MartletSchedulingV1.SchedulingSimulationStatus(
            outcomes, plan: plan, before: simulation.useBefore, after: simulation.use, prices: prices)
    }

    /// Makes the claims for devices that a new pod would get from templates.
    private func makeClaims(
        for pod: inout PodDescription
    ) -> [(name: PodName, description: DeviceClaimDescription)] {
        var made: [(PodName, DeviceClaimDescription)] = []
        let claims = (pod.deviceClaims?.claims ?? []).map { claim in
            guard claim.name == nil, let template = claim.template,
                let spec = claimTemplates[PodName(pod.name.namespace, template)]
            else { return claim }
            let name = "\(pod.name.name)-\(claim.label)"
            made.append(
                (PodName(pod.name.namespace, name), DeviceClaimDescription(uid: name, owner: pod.uid, spec: spec)))
            return .init(label: claim.label, name: name, template: template)
        }
        pod.deviceClaims = PodDeviceClaims(claims)
        return made
    }
}

/// Loads the strategies of simulations.
struct SimulatedStrategies: Sendable {
    /// Time limit for one call of a strategy. No pod waits for a simulation.
    private static let callDurationMax = Duration.seconds(1)

    let plugins: PluginLoader
    let time: any TimeSource

    /// - Parameter calls: Shows other threads whether a strategy does not return.
    /// - Throws: 422 if the request names a strategy that cannot be used.
    func host(
        for request: SimulationRequest, _ snapshot: ClusterSnapshot, _ calls: StrategyCalls
    ) throws(APIError) -> PluginHost {
        let host = PluginHost(
            callDurationMax: Self.callDurationMax, recovers: false, calls: calls,
            clock: { [time] in time.uptime },
            wallSeconds: { [time] in time.now.seconds })
        let isNamed = !request.strategy.isEmpty
        let id = isNamed ? request.strategy : snapshot.strategy.strategy
        let needsFilter: Bool = !isNamed && snapshot.strategy.hasFilter
        host.fallBack(hasFilter: needsFilter)
        guard id != PluginHost.builtInID else { return host }
        do throws(PluginRefusal) {
            guard HungThreads.count < HungThreads.countMax else { throw .tooManySilent(id) }
            defer { calls.end() }
            let config = isNamed ? request.config : snapshot.strategy.config
            host.activate(
                try plugins.loadContained(id, config: config) { _ throws(PluginRefusal) in calls.begin(.active) })
        } catch {
            // As for the scheduler, the built-in strategy replaces one without a filter that the request does not name.
            if isNamed || needsFilter { throw .unusableStrategy(error) }
        }
        return host
    }
}
