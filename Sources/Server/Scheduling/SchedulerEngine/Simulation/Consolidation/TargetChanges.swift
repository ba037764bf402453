/// Knows which other targets a planned move may get.
///
/// The moves after it were checked with the pod on its first target. They stay valid if the new target is in the same
/// domains for every required rule that concerns the pod.
struct TargetChanges {
    private let classesWithRules: [PodClass]
    /// Holds each class, so that its identifier is not used again.
    private var known: [ObjectIdentifier: (podClass: PodClass, keys: Set<String>)] = [:]

    init(_ classes: some Sequence<PodClass>) {
        classesWithRules = classes.filter { !Self.topologyKeys(of: $0.rules, isOwn: false).isEmpty }
    }

    /// The node labels whose values the new target must share with the old one.
    mutating func sharedLabels(for pod: PodEntry, _ interPod: borrowing InterPodIndex) -> Set<String> {
        if let entry = known[ObjectIdentifier(pod.podClass)] { return entry.keys }
        var keys: Set<String> = Self.topologyKeys(of: pod.podClass.rules, isOwn: true)
        for other in classesWithRules where interPod.concerns(pod.description, other) {
            keys.formUnion(Self.topologyKeys(of: other.rules, isOwn: other.key.owner == pod.description.owner))
        }
        known[ObjectIdentifier(pod.podClass)] = (pod.podClass, keys)
        return keys
    }

    /// Targets only gain pods. So if pods are kept apart on the hosts at the end of a plan, they are at every step.
    ///
    /// - Parameter isOwn: Whether these are the rules of the moved pod's workload.
    private static func topologyKeys(of rules: InterPodRules, isOwn: Bool) -> Set<String> {
        let host: String = NodeDescription.hostnameLabel
        let apart: [String] = rules.antiAffinity.map(\.topologyKey).filter { $0 != host }
        let spread: [String] = rules.spread.map(\.topologyKey).filter { $0 != host || !isOwn }
        return Set(rules.affinity.map(\.topologyKey) + apart + spread)
    }
}
