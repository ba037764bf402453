import Kubernetes
import Wire

/// The fields of a node that decide whether daemon pods run on it.
struct DaemonNode: Hashable, Sendable {
    var name: String
    var labels: [String: String] = [:]
    var taints: [CoreV1.Taint] = []

    init(_ node: CoreV1.Node) {
        (name, labels, taints) = (node.metadata.name, node.metadata.labels, node.spec.taints)
    }
}

extension CoreV1.PodSpec {
    /// Returns whether the node has the labels that the pod requires.
    func matchesLabels(of node: DaemonNode) -> Bool {
        guard nodeName.isEmpty || nodeName == node.name,
            nodeSelector.allSatisfy({ node.labels[$0.key] == $0.value })
        else { return false }
        let required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
        return required?.nodeSelectorTerms.contains { $0.matches(node) } ?? true
    }

    /// The same for simulated nodes, which admit pods by this rule.
    package func matchesLabels(of node: CoreV1.Node) -> Bool { matchesLabels(of: DaemonNode(node)) }

    /// Only the fields that ``matchesLabels(of:)`` reads, so that its cost does not depend on the others.
    var nodeSelection: CoreV1.PodSpec {
        var selection = CoreV1.PodSpec()
        selection.nodeName = nodeName
        selection.nodeSelector = nodeSelector
        selection.affinity = affinity?.nodeAffinity.map { wanted in CoreV1.Affinity { $0.nodeAffinity = wanted } }
        return selection
    }

    /// What a reconcile spends to match a ``nodeSelection`` with one node.
    var stepsToMatchNode: Int { ObjectCodec.bytes(tree).count / 32 }
}

extension CoreV1.NodeSelectorTerm {
    /// A term without conditions matches no node.
    fileprivate func matches(_ node: DaemonNode) -> Bool {
        if matchExpressions.isEmpty, matchFields.isEmpty { return false }
        return matchExpressions.allSatisfy { $0.accepts(node.labels[$0.key]) }
            && matchFields.allSatisfy { $0.accepts($0.key == "metadata.name" ? node.name : nil) }
    }
}

extension CoreV1.NodeSelectorRequirement {
    fileprivate func accepts(_ value: String?) -> Bool {
        switch `operator` {
        case "In": value.map(values.contains) ?? false
        case "NotIn": value.map { !values.contains($0) } ?? true
        case "Exists": value != nil
        case "DoesNotExist": value == nil
        case "Gt": compares(value, by: >)
        case "Lt": compares(value, by: <)
        default: false
        }
    }

    private func compares(_ value: String?, by isOrdered: (Int, Int) -> Bool) -> Bool {
        guard values.count == 1, let bound = Int(values[0]), let number = value.flatMap({ Int($0) }) else {
            return false
        }
        return isOrdered(number, bound)
    }
}
