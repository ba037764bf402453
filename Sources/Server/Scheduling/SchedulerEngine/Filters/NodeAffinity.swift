/// NodeAffinity: the node selector and the required node affinity.
extension NodeDemand {
    func matchesAffinity(of node: NodeDescription) -> Bool {
        if let domain, !domain.contains(node) { return false }
        for label in nodeSelector.sorted where node.labels[label.key] != label.value {
            return false
        }
        return required?.contains { $0.matches(node) } ?? true
    }

    /// Whether the node has the affinity that the pod's profile adds.
    func matchesProfile(of node: NodeDescription) -> Bool { profile.required?.contains { $0.matches(node) } ?? true }

    /// Sum of the weights of the preferred terms the node matches.
    func preference(for node: NodeDescription) -> Int32 {
        (preferred + profile.preferred).reduce(0) { $1.term.matches(node) ? $0 &+ $1.weight : $0 }
    }

    var hasPreferences: Bool { !preferred.isEmpty || !profile.preferred.isEmpty }

    /// The only possible nodes, if every required term names nodes; otherwise nil. Empty if the names within
    /// each term contradict each other.
    var nodeNames: Set<String>? {
        guard let required, !required.isEmpty, !profile.unusedFilters.contains(.nodeAffinity) else { return nil }
        var names: Set<String> = []
        for term in required {
            guard let named = term.nodeNames else { return nil }
            names.formUnion(named)
        }
        return names
    }
}
