internal import Kubernetes
internal import Wire

/// The fields `matchLabelKeys` and `mismatchLabelKeys`, whose keys refer to the pod's own labels.
enum LabelKeys {
    /// Holds for a pod that ``merge(into:_:)`` may change.
    static let areUsed: FieldCondition = .some(
        "spec",
        .has("topologySpreadConstraints.matchLabelKeys")
            || .any(
                ["podAffinity", "podAntiAffinity"].flatMap { kind in
                    [
                        "requiredDuringSchedulingIgnoredDuringExecution",
                        "preferredDuringSchedulingIgnoredDuringExecution.podAffinityTerm",
                    ]
                    .map { .some("affinity.\(kind).\($0)", .has("matchLabelKeys", "mismatchLabelKeys")) }
                })
    )

    /// Adds requirements with the values of a new pod's labels to the selectors, as schedulers expect.
    static func merge(into pod: inout CoreV1.Pod, _ features: Features) {
        let hasSpreading =
            pod.spec.tree[PodField.topologySpreadConstraints] != nil
            && features.has(.matchLabelKeysInPodTopologySpreadSelectorMerge)
        guard hasSpreading || pod.spec.tree[PodField.affinity] != nil else { return }
        let labels = pod.metadata.labels
        if hasSpreading {
            pod.spec.topologySpreadConstraints.updateEach { constraint in
                add(constraint.matchLabelKeys, "In", labels, to: &constraint.labelSelector)
            }
        }
        guard var affinity = pod.spec.affinity else { return }
        affinity.podAffinity = affinity.podAffinity.map { affinity in
            var affinity = affinity
            merge(into: &affinity.requiredDuringSchedulingIgnoredDuringExecution, labels)
            merge(into: &affinity.preferredDuringSchedulingIgnoredDuringExecution, labels)
            return affinity
        }
        affinity.podAntiAffinity = affinity.podAntiAffinity.map { affinity in
            var affinity = affinity
            merge(into: &affinity.requiredDuringSchedulingIgnoredDuringExecution, labels)
            merge(into: &affinity.preferredDuringSchedulingIgnoredDuringExecution, labels)
            return affinity
        }
        pod.spec.affinity = affinity
    }

    private static func merge(into terms: inout [CoreV1.WeightedPodAffinityTerm], _ labels: [String: String]) {
        for index in terms.indices {
            var term = [terms[index].podAffinityTerm]
            merge(into: &term, labels)
            terms[index].podAffinityTerm = term[0]
        }
    }

    private static func merge(into terms: inout [CoreV1.PodAffinityTerm], _ labels: [String: String]) {
        for index in terms.indices {
            let (same, other) = (terms[index].matchLabelKeys, terms[index].mismatchLabelKeys)
            if same.isEmpty, other.isEmpty { continue }
            add(same, "In", labels, to: &terms[index].labelSelector)
            add(other, "NotIn", labels, to: &terms[index].labelSelector)
        }
    }

    private static func add(
        _ keys: [String], _ relation: String, _ labels: [String: String],
        to selector: inout MetaV1.LabelSelector?
    ) {
        let added: [MetaV1.LabelSelectorRequirement] = keys.compactMap { key in
            guard let value = labels[key], Budget.spend(steps: 10, bytes: 512 + 4 * value.utf8.count) else {
                return nil
            }
            return MetaV1.LabelSelectorRequirement {
                $0.key = key
                $0.operator = relation
                $0.values = [value]
            }
        }
        if !added.isEmpty { selector?.matchExpressions += added }
    }

    /// Checks keys against the selector in the same object.
    static func check(
        _ same: [String], _ other: [String], _ selector: MetaV1.LabelSelector?, _ errors: inout ErrorCollector
    ) {
        if same.isEmpty, other.isEmpty { return }
        for (field, keys) in [("matchLabelKeys", same), ("mismatchLabelKeys", other)] where !keys.isEmpty {
            if selector == nil {
                errors.forbidden(field, "must not be specified when labelSelector is not set")
            } else {
                errors.each(field, of: keys) { $0.invalid(nil, $1, Syntax.qualifiedName($1)) }
            }
        }
        // One requirement for a key is valid, since the server adds it.
        var known = Set((selector?.matchLabels ?? [:]).keys)
        let indices = Dictionary(zip(same, same.indices)) { $1 }
        for requirement in selector?.matchExpressions ?? [] {
            if let index = indices[requirement.key], known.contains(requirement.key) {
                errors.invalid("[\(index)]", requirement.key, "exists in both matchLabelKeys and labelSelector")
            }
            known.insert(requirement.key)
        }
        let other = Set(other)
        errors.each("matchLabelKeys", of: same) { errors, key in
            if other.contains(key) {
                errors.invalid(nil, key, "exists in both matchLabelKeys and mismatchLabelKeys")
            }
        }
    }
}
