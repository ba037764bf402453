/// Knows which other targets a planned move may get.
///
/// The moves after it were checked with the pod on its first target. They stay valid if the new target is in the same
/// domains for every required rule that concerns the pod.
struct TargetChanges {
    /// The classes with such rules, by each namespace whose pods they may concern; by nil if that may be any.
    private var classesWithRules: [String?: [PodClass]] = [:]
    /// Holds each class, so that its identifier is not used again.
    private var known: [ObjectIdentifier: (podClass: PodClass, keys: Set<String>)] = [:]

    init(_ classes: some Sequence<PodClass>) {
        for podClass in classes where !Self.topologyKeys(of: podClass.rules, isOwn: false).isEmpty {
            let terms: [PodAffinityTerm] = podClass.rules.affinity + podClass.rules.antiAffinity
            if terms.contains(where: { $0.namespaceSelector != nil }) {
                classesWithRules[nil, default: []].append(podClass)
                continue
            }
            var namespaces: Set<String> = [podClass.key.namespace]
            for term in terms { namespaces.formUnion(term.namespaces) }
            for namespace in namespaces { classesWithRules[namespace, default: []].append(podClass) }
        }
    }

    /// The node labels whose values the new target must share with the old one.
    mutating func sharedLabels(for pod: PodEntry, _ interPod: borrowing InterPodIndex) -> Set<String> {
        if let entry = known[ObjectIdentifier(pod.podClass)] { return entry.keys }
        var keys: Set<String> = Self.topologyKeys(of: pod.podClass.rules, isOwn: true)
        let description: PodDescription = pod.description
        let local: [PodClass] = classesWithRules[description.name.namespace] ?? []
        for other in local + classesWithRules[nil, default: []] where interPod.concerns(description, other) {
            keys.formUnion(Self.topologyKeys(of: other.rules, isOwn: other.key.owner == description.owner))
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
