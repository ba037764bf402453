import APIClient
import Kubernetes
import Wire

/// A daemon set, its pods and the nodes as they were observed.
struct ObservedDaemonSet: Sendable {
    let set: AppsV1.DaemonSet
    let nodes: [DaemonNode]
    /// Name of the revision of the set's template.
    let hash: String
    let now: Timestamp
    /// Nodes whose failed pods must not be deleted yet, with the remaining time. Without it, a node that rejects pods
    /// would receive new ones endlessly.
    var pauses: [String: Duration] = [:]
    /// Pods by the node that they are bound to or created for; on each node the oldest first.
    let podsByNode: [String: [PodDigest]]
    private let podSpec: CoreV1.PodSpec
    private let fits: [String: Fit]

    private struct Fit {
        /// The node should run a pod.
        var runs = false
        /// An existing pod may continue to run.
        var stays = false

        init() {}

        init(_ spec: CoreV1.PodSpec, _ tolerations: Tolerations, _ node: DaemonNode) {
            guard spec.matchesLabels(of: node) else { return }
            runs = tolerations.tolerate(node.taints, ["NoSchedule", "NoExecute"])
            stays = runs || tolerations.tolerate(node.taints, ["NoExecute"])
        }
    }

    /// Maximum number of pods created or deleted in one round.
    static let burstMax = 250

    init(
        _ set: AppsV1.DaemonSet, nodes: [DaemonNode], pods: [PodDigest], hash: String, now: Timestamp
    ) {
        (self.set, self.nodes, self.hash, self.now) = (set, nodes, hash, now)
        let podSpec = set.podSpec
        self.podSpec = podSpec
        let tolerations = Tolerations(podSpec.tolerations)
        let selection = podSpec.nodeSelection
        let matched = Budget.spend(steps: nodes.count * selection.stepsToMatchNode) ? nodes : []
        fits = Dictionary(matched.map { ($0.name, Fit(selection, tolerations, $0)) }) { first, _ in first }
        // A pod that has ended and is being deleted is only waiting for its finalizers.
        let alive = pods.filter { !($0.hasEnded && $0.isBeingDeleted) && $0.node != nil }
        podsByNode = Dictionary(grouping: alive) { $0.node ?? "" }.mapValues { $0.sorted(by: Self.isBefore) }
    }

    private static func isBefore(_ a: PodDigest, _ b: PodDigest) -> Bool {
        if a.isBound != b.isBound { return a.isBound }
        return a.created == b.created ? a.name < b.name : a.created < b.created
    }

    /// Pods to create and to delete.
    private struct Plan {
        /// Nodes that need a pod.
        var nodes: [String] = []
        var deletions: [PodDigest] = []
        var notes: [EventNote] = []
        var isEmpty: Bool { nodes.isEmpty && deletions.isEmpty }
    }

    /// Creates a pod on each eligible node without one. When all nodes have a pod, replaces those with an old template.
    func plan() -> [Write] {
        var plan = Plan()
        for node in nodes { settle(node, &plan) }
        let known = Set(nodes.map(\.name))
        for (node, pods) in podsByNode where !known.contains(node) {
            // The scheduler cannot place these pods, and no other component deletes them.
            plan.deletions += pods.filter { !$0.isBound && !$0.isBeingDeleted }
        }
        if plan.isEmpty, set.spec.updateStrategy.type != "OnDelete" {
            if limits.surge == 0 { replaceInPlace(&plan) } else { surge(&plan) }
        }
        let creations = plan.nodes.prefix(Self.burstMax).map { node in
            Write.deferred { [set, hash, podSpec] in
                .create(set.pod(for: node, hash: hash, podSpec).tree, .podCreation(by: set.tree))
            }
        }
        let deletions = plan.deletions.prefix(Self.burstMax).map { pod in
            Write.delete(pod.tree, DeleteOptions(), .podDeletion(by: set.tree))
        }
        let writes = [creations, deletions].filter { !$0.isEmpty }.map { Write.together($0) }
        return plan.notes.map { Write.announce($0) } + writes
    }

    // MARK: One pod a node

    private func fit(_ node: DaemonNode) -> Fit { fits[node.name] ?? Fit() }

    private func settle(_ node: DaemonNode, _ plan: inout Plan) {
        let fit = fit(node)
        guard let pods = podsByNode[node.name] else {
            if fit.runs { plan.nodes.append(node.name) }
            return
        }
        let present = pods.filter { !$0.isBeingDeleted }
        guard fit.stays else { return plan.deletions += present }
        for pod in present where pod.hasEnded {
            if pod.phase == "Failed", pauses[node.name] != nil { continue }
            plan.deletions.append(pod)
            plan.notes.append(note(of: pod, on: node.name))
        }
        let running = present.filter { !$0.hasEnded }
        guard allowsSurge else { return plan.deletions += running.dropFirst() }
        if running.isEmpty, fit.runs { plan.nodes.append(node.name) }
        if running.count > 1 { keepPair(running, &plan) }
    }

    /// For a node that may run two pods: keeps the oldest with the new template. Also keeps the oldest with an old
    /// template while that one is ready and the new one is not yet available.
    private func keepPair(_ running: [PodDigest], _ plan: inout Plan) {
        let isNew = { (pod: PodDigest) in pod.labels[DaemonPodLabel.hash] == hash }
        let (new, old) = (running.filter(isNew), running.filter { !isNew($0) })
        plan.deletions += new.dropFirst() + old.dropFirst()
        guard let newest = new.first, let oldest = old.first else { return }
        if !oldest.isReady || isAvailable(newest) { plan.deletions.append(oldest) }
    }

    private func note(of pod: PodDigest, on node: String) -> EventNote {
        let name = "daemon pod \(set.metadata.namespace)/\(pod.name) on node \(node)"
        let regarding = CoreV1.ObjectReference(to: set.tree)
        return pod.phase == "Failed"
            ? EventNote(.warning, about: regarding, "FailedDaemonPod", "Found failed \(name), will try to kill it")
            : EventNote(
                .normal, about: regarding, "SucceededDaemonPod", "Found succeeded \(name), will try to delete it")
    }

    // MARK: Rolling updates

    private var allowsSurge: Bool {
        let strategy = set.spec.updateStrategy
        return strategy.type == "RollingUpdate" && share(strategy.rollingUpdate?.maxSurge, of: 1) > 0
    }

    /// How many pods may be added and be unavailable during an update. At least one is not zero.
    private var limits: (surge: Int, unavailable: Int) {
        let wanted = nodes.count { fit($0).runs }
        let rolling = set.spec.updateStrategy.rollingUpdate
        let surge = share(rolling?.maxSurge, of: wanted)
        let unavailable = share(rolling?.maxUnavailable, of: wanted)
        return (surge, surge == 0 ? max(1, unavailable) : unavailable)
    }

    /// The API has validated that the value is a number or a percentage.
    private func share(_ value: IntOrString?, of total: Int) -> Int {
        do throws(IntOrStringError) { return try value?.scaled(to: total, roundingUp: true) ?? 0 } catch { return 0 }
    }

    /// The pods of a node that are not being deleted, by template; nil if several have the same one.
    private func pair(_ node: String) -> (new: PodDigest?, old: PodDigest?)? {
        let present = (podsByNode[node] ?? []).filter { !$0.isBeingDeleted }
        let new = present.filter { set.isUpdated($0, hash: hash) }
        let old = present.filter { !set.isUpdated($0, hash: hash) }
        return new.count > 1 || old.count > 1 ? nil : (new.first, old.first)
    }

    /// Nodes that have or should have a pod, sorted by name.
    private var nodesInUse: [DaemonNode] {
        nodes.filter { podsByNode[$0.name] != nil || fit($0).runs }.sorted { $0.name < $1.name }
    }

    /// Deletes old pods that are unavailable, and as many others as `maxUnavailable` permits.
    private func replaceInPlace(_ plan: inout Plan) {
        var unavailable = 0
        var candidates: [PodDigest] = []
        for node in nodesInUse {
            switch pair(node.name) {
            case (nil, let old?)? where isAvailable(old): candidates.append(old)
            case (nil, let old?)?:
                plan.deletions.append(old)
                unavailable += 1
            case (let new?, nil)? where isAvailable(new): break
            default: unavailable += 1
            }
        }
        plan.deletions += candidates.prefix(max(0, limits.unavailable - unavailable))
    }

    /// Creates new pods beside old ones, up to `maxSurge`. Deletes an old one when the new one is available.
    private func surge(_ plan: inout Plan) {
        var (surging, available) = (0, 0)
        var candidates: [String] = []
        var misplaced: [PodDigest] = []
        for node in nodesInUse {
            guard let (new, old) = pair(node.name) else {
                surging += 1
                continue
            }
            if let shown = old ?? new, isAvailable(shown) { available += 1 }
            guard let old else { continue }
            if let new {
                if isAvailable(new) { plan.deletions.append(old) } else { surging += 1 }
            } else if fit(node).runs {
                if isAvailable(old) { candidates.append(node.name) } else { plan.nodes.append(node.name) }
            } else if isAvailable(old) {
                misplaced.append(old)
            } else {
                plan.deletions.append(old)
            }
        }
        // A pod on a node that is no longer eligible is deleted when enough others are available.
        let wanted = nodes.count { fit($0).runs }
        plan.deletions += misplaced.prefix(max(0, available - wanted))
        plan.nodes += candidates.prefix(max(0, limits.surge - surging))
    }

    private func isAvailable(_ pod: PodDigest) -> Bool {
        pod.isAvailable(minReadySeconds: set.spec.minReadySeconds, now: now)
    }
}

// MARK: Status

extension ObservedDaemonSet {
    /// Returns the status that matches the pods; no write if it is current.
    func report() -> Decision {
        var decision = Decision()
        let pauses =
            podsByNode.values.joined().compactMap {
                $0.timeUntilAvailable(minReadySeconds: set.spec.minReadySeconds, now: now)
            } + self.pauses.values
        if let pause = pauses.filter({ $0 > .zero }).min() { decision.requeue(after: pause) }
        var updated = set
        updated.status = status()
        if updated.status != set.status { decision.writes = [.updatePart(updated.tree, "status")] }
        return decision
    }

    private func status() -> AppsV1.DaemonSetStatus {
        var status = set.status
        status.observedGeneration = set.metadata.generation
        (status.desiredNumberScheduled, status.currentNumberScheduled, status.numberMisscheduled) = (0, 0, 0)
        (status.numberReady, status.numberAvailable, status.updatedNumberScheduled) = (0, 0, 0)
        for node in nodes {
            let first = podsByNode[node.name]?.first
            guard fit(node).runs else {
                if first != nil { status.numberMisscheduled += 1 }
                continue
            }
            status.desiredNumberScheduled += 1
            guard let pod = first else { continue }
            status.currentNumberScheduled += 1
            if pod.isReady { status.numberReady += 1 }
            if isAvailable(pod) { status.numberAvailable += 1 }
            if set.isUpdated(pod, hash: hash) { status.updatedNumberScheduled += 1 }
        }
        status.numberUnavailable = status.desiredNumberScheduled - status.numberAvailable
        return status
    }
}
