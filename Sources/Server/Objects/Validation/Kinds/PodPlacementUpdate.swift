internal import Kubernetes
internal import Wire

/// A pod that is still held back by gates may be sent to fewer nodes than before.
enum PodPlacementUpdate {
    /// Reports what would send the pod to more nodes, and puts back into `new` what may change.
    static func allow(_ new: inout CoreV1.PodSpec, _ old: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        if new.nodeSelector != old.nodeSelector {
            let selector = new.nodeSelector
            if old.nodeSelector.contains(where: { selector[$0.key] != $0.value }) {
                errors.invalid(
                    "nodeSelector", JSONValue(new.nodeSelector.value),
                    "only additions to spec.nodeSelector are allowed (no mutations or deletions)")
            }
            new.nodeSelector = old.nodeSelector
        }
        let (now, before) = (new.affinity?.nodeAffinity, old.affinity?.nodeAffinity)
        if now == before { return }
        errors.at("affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution") { errors in
            terms(
                now?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [],
                before?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [], &errors)
        }
        var affinity = new.affinity ?? CoreV1.Affinity()
        affinity.nodeAffinity = before
        new.affinity = affinity.tree.isEmpty && old.affinity == nil ? nil : affinity
    }

    private static func terms(
        _ new: [CoreV1.NodeSelectorTerm], _ old: [CoreV1.NodeSelectorTerm], _ errors: inout ErrorCollector
    ) {
        if old.isEmpty { return }
        guard new.count == old.count else {
            return errors.invalid(
                "nodeSelectorTerms", JSONValue(new.value),
                "no additions/deletions to non-empty NodeSelectorTerms list are allowed")
        }
        for (index, (new, old)) in zip(new, old).enumerated() where !hasOnlyAdditions(new, old) {
            errors.invalid(
                "nodeSelectorTerms[\(index)]", JSONValue(new.value),
                "only additions are allowed (no mutations or deletions)")
        }
    }

    /// An empty term matches no node, so that an addition to it would let some in.
    private static func hasOnlyAdditions(_ new: CoreV1.NodeSelectorTerm, _ old: CoreV1.NodeSelectorTerm) -> Bool {
        if old.tree.isEmpty { return new.tree.isEmpty }
        return new.matchExpressions.starts(with: old.matchExpressions)
            && new.matchFields.starts(with: old.matchFields)
    }
}
