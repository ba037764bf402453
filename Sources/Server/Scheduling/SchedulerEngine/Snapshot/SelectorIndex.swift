/// The selectors of Services or of disruption budgets, which are found by a pod's labels.
struct SelectorIndex {
    private struct Key: Hashable {
        var namespace: String
        /// One that all selected pods have; nil if there is none.
        var label: Label?
    }

    private var selectors: [PodName: LabelSelector] = [:]
    private var names: [Key: Set<PodName>] = [:]

    /// Nil if the object does not exist, or selects no pods.
    subscript(name: PodName) -> LabelSelector? {
        get { selectors[name] }
        set {
            if let old = selectors[name] {
                names.remove(name, from: Key(namespace: name.namespace, label: old.requiredLabel))
            }
            selectors[name] = newValue
            guard let newValue else { return }
            names[Key(namespace: name.namespace, label: newValue.requiredLabel), default: []].insert(name)
        }
    }

    /// Returns the selectors that accept a pod, in the order of their names.
    func matching(_ labels: Labels, in namespace: String) -> [(name: PodName, selector: LabelSelector)] {
        guard !selectors.isEmpty else { return [] }
        var found: [(name: PodName, selector: LabelSelector)] = []
        for label in labels.sorted + [nil] {
            for name in names[Key(namespace: namespace, label: label)] ?? [] {
                if let selector = selectors[name], selector.accepts(labels) { found.append((name, selector)) }
            }
        }
        return found.sorted { $0.name.name < $1.name.name }
    }
}

extension LabelSelector {
    /// A label that everything has which the selector accepts; nil if there is none.
    var requiredLabel: Label? {
        requirements.first { $0.operator == .in && $0.values.count == 1 }.map { Label($0.key, $0.values[0]) }
    }
}
