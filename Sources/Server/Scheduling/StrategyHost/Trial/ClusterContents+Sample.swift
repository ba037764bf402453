internal import SchedulerEngine

extension ClusterContents {
    /// Largest number of the cluster's own pods that a trial schedules.
    private static var sampleMax: Int { 200 }

    /// What distinguishes pods in a sample.
    private struct Kind: Hashable {
        var requests: PodRequests
        var demand: NodeDemand
        var rules: InterPodRules
        var claimCount: Int
    }

    /// Returns the cluster with one pod of each kind waiting for a node, and no other pod waiting.
    ///
    /// A small pod that may run anywhere is added, and one for each extended resource, so that a strategy meets all
    /// nodes even if the cluster has no pods yet.
    func withSampleWaiting() -> ClusterContents {
        var cluster = self
        var kinds: Set<Kind> = []
        var sample: [PodDescription] = []
        cluster.pods = []
        for pod in pods.filter({ $0.nodeName == nil }) + pods.filter({ $0.nodeName != nil }) {
            let kind = Kind(
                requests: pod.requests, demand: pod.demand, rules: pod.interPodRules,
                claimCount: pod.deviceClaims?.claims.count ?? 0)
            if sample.count < Self.sampleMax, !pod.isTiedToNode, kinds.insert(kind).inserted {
                sample.append(cluster.release(pod))
            } else if pod.nodeName != nil {
                cluster.pods.append(pod)
            }
        }
        cluster.pods += probes + sample
        return cluster
    }

    /// Frees a pod's devices, and returns it as one that waits for the default scheduler.
    private mutating func release(_ pod: PodDescription) -> PodDescription {
        for name in pod.deviceClaims?.claims.compactMap(\.name) ?? [] {
            devices.claims[PodName(pod.name.namespace, name)]?.allocation = nil
        }
        var waiting = pod.successor
        waiting.schedulerName = SchedulerProfile.defaultName
        waiting.isGated = false
        waiting.needsExtenders = false
        waiting.mayPreempt = false
        return waiting
    }

    private var probes: [PodDescription] {
        let resources = Set(nodes.flatMap { $0.allocatable.extended.map(\.name) }).sorted().prefix(Self.sampleMax)
        return ([[]] + resources.map { [ExtendedAmount($0, 1)] }).enumerated().map { number, extended in
            // No real pod has an empty namespace.
            PodDescription(
                name: PodName("", "trial-\(number)"), uid: "trial-\(number)", mayPreempt: false,
                demand: NodeDemand(tolerations: [Toleration(operator: .exists)]),
                requests: PodRequests(containers: [ContainerRequests(ResourceAmounts(milliCPU: 1, extended: extended))])
            )
        }
    }
}
