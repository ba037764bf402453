import APIClient
import Kubernetes
import Wire

/// A node and its pods as they were observed.
struct ObservedNode: Sendable {
    var node: CoreV1.Node
    var health: NodeHealth
    /// Whether the node can get a taint that evicts its pods.
    var permission = ZoneDisruption.Permission.granted
    /// Pods on the node that were not yet marked since it is not ready.
    var pods: [CoreV1.Pod]
    var grace: Duration
    var now: Timestamp
    var uptime: Duration

    /// Sets the conditions of an unresponsive node, taints an unhealthy one, and marks its pods as not ready.
    func reconcile() -> Decision {
        let remainingGrace = health.remainingGrace(grace, uptime: uptime)
        var decision = Decision()
        if remainingGrace > .zero {
            decision.requeue(after: remainingGrace)
        } else if let unknown = markedSilent() {
            return Decision(writes: [.updatePart(unknown.tree, "status"), .announce(notReady)])
        }
        var tainted = node
        tainted.spec.taints = wantedTaints()
        for (key, value) in wantedLabels() where node.metadata.label(key) != value {
            tainted.metadata.labels[key] = value
        }
        if tainted != node { decision.writes.append(.update(tainted.tree)) }
        if marksPods { decision.writes += pods.filter(\.isReady).flatMap(markedUnready) }
        return decision
    }

    /// Whether the pods are marked as not ready. First, a silent node is.
    var marksPods: Bool {
        guard let ready = node.status.readyCondition, !ready.isTrue else { return false }
        return health.remainingGrace(grace, uptime: uptime) > .zero || markedSilent() == nil
    }

    private var notReady: EventNote {
        EventNote(
            .normal, about: CoreV1.ObjectReference(to: node.tree), "NodeNotReady",
            "Node \(node.metadata.name) status is now: NodeNotReady")
    }

    /// The node with its conditions set to `Unknown`; nil if they already are.
    private func markedSilent() -> CoreV1.Node? {
        var marked = node
        for type in ["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"] {
            let index = node.status.conditions.firstIndex { $0.type == type }
            guard let index else {
                marked.status.conditions.append(neverPosted(type))
                continue
            }
            var condition = node.status.conditions[index]
            guard condition.status != "Unknown" else { continue }
            condition.status = "Unknown"
            condition.reason = "NodeStatusUnknown"
            condition.message = "Kubelet stopped posting node status."
            condition.lastTransitionTime = now.wholeSeconds
            marked.status.conditions[index] = condition
        }
        return marked == node ? nil : marked
    }

    private func neverPosted(_ type: String) -> CoreV1.NodeCondition {
        CoreV1.NodeCondition {
            $0.type = type
            $0.status = "Unknown"
            $0.reason = "NodeStatusNeverUpdated"
            $0.message = "Kubelet never posted node status."
            $0.lastHeartbeatTime = node.metadata.creationTimestamp
            $0.lastTransitionTime = now.wholeSeconds
        }
    }

    private func markedUnready(_ pod: CoreV1.Pod) -> [Write] {
        guard let index = pod.status.conditions.firstIndex(where: { $0.type == "Ready" }) else {
            return []
        }
        var marked = pod
        marked.status.conditions[index].status = "False"
        marked.status.conditions[index].lastTransitionTime = now.wholeSeconds
        let note = EventNote(
            .warning, about: CoreV1.ObjectReference(to: pod.tree), "NodeNotReady",
            "Node is not ready")
        return [.updatePart(marked.tree, "status"), .announce(note)]
    }

    /// The labels that older clients know, with the values of the current ones.
    private func wantedLabels() -> [String: String] {
        var labels: [String: String] = [:]
        for name in ["os", "arch"] {
            labels["beta.kubernetes.io/\(name)"] = node.metadata.label("kubernetes.io/\(name)")
        }
        return labels
    }

    // MARK: Taints

    /// The desired taints of the node: those that its conditions require, and unchanged ones of other clients.
    private func wantedTaints() -> [CoreV1.Taint] {
        let wanted = conditionTaints()
        var taints = node.spec.taints.filter { taint in
            !isManaged(taint) || wanted.contains { $0.key == taint.key && $0.effect == taint.effect }
        }
        for taint in wanted
        where !taints.contains(where: { $0.key == taint.key && $0.effect == taint.effect }) {
            taints.append(taint)
        }
        return taints
    }

    /// Whether the controller adds and removes a taint. The same keys with other effects belong to others.
    private func isManaged(_ taint: CoreV1.Taint) -> Bool {
        switch Effect(rawValue: taint.effect) {
        case .noSchedule?: NodeTaint.managed.contains(taint.key)
        case .noExecute?: [NodeTaint.notReady, NodeTaint.unreachable].contains(taint.key)
        case nil: false
        }
    }

    /// The taint of a node that is not ready.
    private var readinessTaint: String? {
        switch node.status.readyCondition?.status {
        case "True", nil: nil
        case "False": NodeTaint.notReady
        default: NodeTaint.unreachable
        }
    }

    private var hasEvictionTaint: Bool { Self.hasEvictionTaint(node) }

    static func hasEvictionTaint(_ node: CoreV1.Node) -> Bool {
        node.spec.taints.contains {
            $0.effect == Effect.noExecute.rawValue && [NodeTaint.notReady, NodeTaint.unreachable].contains($0.key)
        }
    }

    /// Whether the node is not ready, and its pods are not evicted.
    var needsEvictionTaint: Bool { readinessTaint != nil && !hasEvictionTaint }

    var getsEvictionTaint: Bool {
        switch permission {
        case .revoked: false
        case .withheld: hasEvictionTaint
        case .granted: true
        }
    }

    private func conditionTaints() -> [CoreV1.Taint] {
        var taints: [CoreV1.Taint] = []
        if let key = readinessTaint {
            taints.append(taint(key, .noSchedule))
            if getsEvictionTaint { taints.append(taint(key, .noExecute)) }
        }
        let holding = node.status.conditions.filter(\.isTrue).map(\.type)
        for (type, key) in NodeTaint.ofConditions where holding.contains(type) {
            taints.append(taint(key, .noSchedule))
        }
        if node.spec.unschedulable { taints.append(taint(NodeTaint.unschedulable, .noSchedule)) }
        return taints
    }

    private enum Effect: String {
        case noSchedule = "NoSchedule"
        case noExecute = "NoExecute"
    }

    private func taint(_ key: String, _ effect: Effect) -> CoreV1.Taint {
        CoreV1.Taint {
            $0.key = key
            $0.effect = effect.rawValue
            $0.timeAdded = now.wholeSeconds
        }
    }
}

enum NodeTaint {
    static let notReady = "node.kubernetes.io/not-ready"
    static let unreachable = "node.kubernetes.io/unreachable"
    static let unschedulable = "node.kubernetes.io/unschedulable"
    /// Taints for conditions other than Ready.
    static let ofConditions = [
        ("MemoryPressure", "node.kubernetes.io/memory-pressure"),
        ("DiskPressure", "node.kubernetes.io/disk-pressure"),
        ("PIDPressure", "node.kubernetes.io/pid-pressure"),
        ("NetworkUnavailable", "node.kubernetes.io/network-unavailable"),
    ]
    static let managed = Set([notReady, unreachable, unschedulable] + ofConditions.map(\.1))
}
