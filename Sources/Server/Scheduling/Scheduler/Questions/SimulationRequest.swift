import APIErrors
import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// The spec of a SchedulingSimulation, after its pods were checked.
struct SimulationRequest: Sendable {
    /// Largest number of pods or nodes that a simulation adds.
    static let countMax = 10_000

    var pods: [PodWithClaims] = []
    var drain: [String] = []
    var nodes: [MartletSchedulingV1.SimulatedNodes] = []
    var strategy = ""
    var config: [UInt8]?
    var replacesRunning = false
    /// nil if no plan is wanted.
    var consolidation: ConsolidationLimits?

    /// For a plan with the strategy in use.
    init(_ limits: ConsolidationLimits) { consolidation = limits }

    /// - Parameter templates: A checked pod for each element of spec.pods.
    /// - Throws: 422 for an invalid spec.
    init(_ spec: MartletSchedulingV1.SchedulingSimulationSpec, templates: [CoreV1.Pod]) throws(APIError) {
        (drain, nodes, strategy, config) = (spec.drain, spec.nodes, spec.strategy, spec.config?.bytes)
        let isOnlyStrategy = spec.pods.isEmpty && spec.drain.isEmpty && spec.nodes.isEmpty && !spec.strategy.isEmpty
        replacesRunning = spec.replaceRunning ?? (isOnlyStrategy && spec.consolidate == nil)
        consolidation = try Self.limits(of: spec)
        for (index, (group, template)) in zip(spec.pods, templates).enumerated() {
            let count = try Self.count(group.count, "spec.pods[\(index)].count", left: Self.countMax - pods.count)
            let details = PodDetails(template)
            for number in 0..<count {
                var pod = PodWithClaims(template)
                pod.pod.details = details
                pod.pod.name = PodName(template.metadata.namespace, "\(group.baseName(index))-\(number)")
                pod.pod.uid = "simulated-\(index)-\(number)"
                // As replicas of one workload, they are kept apart.
                (pod.pod.owner, pod.pod.isReplica) = ("simulated-\(index)", true)
                pods.append(pod)
            }
        }
    }

    private static func limits(
        of spec: MartletSchedulingV1.SchedulingSimulationSpec
    ) throws(APIError) -> ConsolidationLimits? {
        guard let limits = spec.consolidate else { return nil }
        let others: KeyValuePairs<String, Bool> = [
            "pods": !spec.pods.isEmpty, "drain": !spec.drain.isEmpty, "nodes": !spec.nodes.isEmpty,
            "replaceRunning": spec.replaceRunning == true,
        ]
        if let other = others.first(where: \.value) {
            throw .invalid("spec.consolidate", "\"object\"", "cannot be combined with spec.\(other.key)")
        }
        _ = try count(limits.maxEvictions, "spec.consolidate.maxEvictions", left: .max)
        _ = try count(limits.maxEvictionsPerNode, "spec.consolidate.maxEvictionsPerNode", left: .max)
        var result = ConsolidationLimits(
            evictionsMax: limits.maxEvictions, evictionsPerNodeMax: limits.maxEvictionsPerNode)
        result.options = try PlanOptions(limits.options, at: "spec.consolidate.options")
        return result
    }

    private static func count(_ count: Int?, _ field: String, left: Int) throws(APIError) -> Int {
        let count = count ?? 1
        guard count >= 0 else {
            throw .invalid(field, "\(count)", "must be greater than or equal to 0")
        }
        guard count <= left else { throw .invalid(field, "\(count)", "a simulation adds at most \(countMax)") }
        return count
    }

    /// The nodes that are added.
    func addedNodes(_ known: [String: NodeDescription]) throws(APIError) -> [NodeDescription] {
        var added: [NodeDescription] = []
        for (index, group) in nodes.enumerated() {
            guard let model = known[group.like] else { throw .notFound("spec.nodes[\(index)].like", group.like) }
            let count = try Self.count(group.count, "spec.nodes[\(index)].count", left: Self.countMax - added.count)
            for number in 0..<count {
                var node = model
                node.name = "\(model.name)-added-\(index)-\(number)"
                let own = [(key: NodeDescription.hostnameLabel, value: node.name)]
                node.labels = Labels(
                    model.labels.sorted.map { (key: $0.key, value: $0.value) } + own
                        + group.labels.map { (key: $0.key, value: $0.value) })
                node.isUnschedulable = false
                node.taints.removeAll { $0.key == "node.kubernetes.io/unschedulable" }
                added.append(node)
            }
        }
        return added
    }
}

extension MartletSchedulingV1.SimulatedPods {
    fileprivate func baseName(_ index: Int) -> String {
        template.metadata.name.isEmpty ? "simulated-\(index)" : template.metadata.name
    }
}

extension APIError {
    /// 422 for a field of a simulation.
    static func invalid(_ field: String, _ value: String, _ problem: String) -> APIError {
        .invalid(
            GroupKind(group: "scheduling.martlet.dev", kind: "SchedulingSimulation"), "",
            causes: [
                Cause(reason: "FieldValueInvalid", message: "Invalid value: \(value): \(problem)", field: field)
            ])
    }

    static func notFound(_ field: String, _ node: String) -> APIError {
        invalid(field, "\"\(node)\"", "there is no such node")
    }

    static func unusableStrategy(_ refusal: PluginRefusal) -> APIError {
        invalid("spec.strategy", "\"\(refusal.id)\"", refusal.reason)
    }
}
