/// Moves pods between the nodes of a simulation's engine, and can take the moves back.
struct TrialMoves {
    /// A pod that was taken from its node.
    struct Step {
        let pod: PodEntry
        let from: Int
        /// Its claims for devices as they were.
        fileprivate let claims: [(name: PodName, claim: DeviceClaimDescription)]
    }

    /// Since the last ``commit()``, oldest first.
    private(set) var steps: [Step] = []
    /// Returns the pod that replaces one with volumes.
    private let successor: (PodDescription) -> PodDescription

    init(successor: @escaping (PodDescription) -> PodDescription) { self.successor = successor }

    /// Takes a pod from its node, and turns it into its replacement. It is in no queue afterwards.
    mutating func lift(_ pod: PodEntry, in engine: inout SchedulerEngine) {
        guard case .placed(let node) = pod.state else { preconditionFailure("a pod without a node is moved") }
        let old: PodDescription = pod.description
        engine.detach(pod)
        pod.assumedNode = nil
        if old.nodeName != nil { pod.observe(old.successor) }
        if old.nodeName != nil, !old.volumes.claims.isEmpty {
            let volumes: NodeDemand = successor(old).demand
            engine.change(pod) { new in
                new.demand.volumes = volumes.volumes
                new.demand.obstacle = volumes.obstacle
            }
        }
        let claims = old.needsDevices ? engine.releaseDevices(of: old, now: .zero) : []
        engine.reclassify(pod)
        steps.append(Step(pod: pod, from: node, claims: claims))
    }

    /// Puts a pod that has no node on one where it fits.
    func place(_ pod: PodEntry, on node: Int, in engine: inout SchedulerEngine) {
        engine.assume(pod, on: node)
        guard !pod.placedClaims.isEmpty else { return }
        engine.settle(engine.placement(of: pod))
        pod.placedClaims = []
    }

    /// Puts pods back until only `count` steps are left.
    mutating func undo(to count: Int = 0, in engine: inout SchedulerEngine) {
        while steps.count > count, let step = steps.popLast() {
            engine.detach(step.pod)
            step.pod.assumedNode = engine.nodeName(at: step.from)
            if step.pod.description.needsDevices { _ = engine.releaseDevices(of: step.pod.description, now: .zero) }
            for old in step.claims { engine.update(deviceClaim: old.claim, named: old.name, now: .zero) }
            engine.add(step.pod, to: step.from)
        }
    }

    /// Returns the steps, which cannot be taken back afterwards.
    mutating func commit() -> [Step] {
        defer { steps = [] }
        return steps
    }
}
