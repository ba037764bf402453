// Extenders are servers that filter and score nodes. The engine stops at a pod that they manage, and continues with their
// advice. So they see one pod after another, as they do with kube-scheduler.

/// A pod about which extenders have to be asked.
public struct ExtenderQuery: Equatable, Sendable {
    public var pod: PodName
    public var uid: String
    /// The nodes that pass the engine's own filters.
    public var nodes: [String]
}

/// What extenders say about the nodes of a ``ExtenderQuery``.
public struct ExtenderAdvice: Equatable, Sendable {
    /// The nodes that pass, with what is added to their scores.
    public var scores: [String: SaturatingInt] = [:]
    /// Why the other nodes do not pass.
    public var reasons: [String: String] = [:]
    /// Why an extender that must be asked has not responded.
    public var failure: String?

    public init() {}
}

extension SchedulerEngine {
    /// Returns the step for a pod that extenders manage; nil if no node passes the engine's own filters.
    mutating func consult(about entry: PodEntry) -> SchedulingStep? {
        let nodes: Set<String> = feasibleNodes(for: entry.description.name)
        guard !nodes.isEmpty else { return nil }
        consultation = ExtenderQuery(pod: entry.description.name, uid: entry.description.uid, nodes: nodes.sorted())
        return .idle(until: nil)
    }

    /// Decides about the pod of ``consultation``. Returns nil if it no longer waits for a node.
    public mutating func finishConsultation(_ advice: ExtenderAdvice, now: Duration) -> SchedulingStep? {
        guard let asked = consultation.take(), let entry = pods[asked.pod], entry.description.uid == asked.uid,
            entry.nodeName == nil, !entry.description.isBeingDeleted
        else { return nil }
        adoptStrategy()
        // A change of the pod may have put it into the queue again.
        detach(entry)
        if advice.failure == nil, let node = bestNode(for: entry, advice) {
            assume(entry, on: node)
            return .bind(placement(of: entry))
        }
        // The engine does not see what changes an extender's mind, so the pod is retried after a backoff.
        entry.queuedAt = now
        entry.hasFailed = true
        attach(entry, now: now, because: .attemptFailure)
        let counts: [String: Int] = advice.reasons.values.reduce(into: [:]) { $0[$1, default: 0] += 1 }
        let reasons: String = counts.map { "\($1) \($0)" }.sorted().joined(separator: ", ")
        let hasStrategyFailed: Bool = advice.failure == nil && entry.podClass.cache?.hasStrategyFailed == true
        let failure: String? = hasStrategyFailed ? RejectionText.strategyFailed : advice.failure
        let message = "0/\(table.nodeCount) nodes are available\(reasons.isEmpty ? "" : ": \(reasons)")."
        return .reject(
            Rejection(
                pod: asked.pod, uid: asked.uid, message: failure ?? message, isError: failure != nil,
                schedulerName: entry.description.schedulerName))
    }

    private mutating func bestNode(for entry: PodEntry, _ advice: ExtenderAdvice) -> Int? {
        // Its decision is not compared, because it would lack the extenders' scores.
        _ = consultShadow(about: entry.podClass)
        let cache = evaluate(entry.podClass)
        guard cache.devices?.failure == nil, narrow(entry.podClass, cache, for: entry),
            let own = totals(entry.podClass, cache)
        else {
            return nil
        }
        // A strategy scores from 0 to 1,000,000, which counts as one of Kubernetes' scores from 0 to 100.
        let scale: Int128 = weights(for: entry.podClass) == nil ? 10_000 : 1
        var best: (node: Int, score: Int128)?
        for (name, added) in advice.scores {
            guard let node = table.indexByName[name], cache.feasible[node] != 0 else { continue }
            if name == entry.nominatedNode { return node }
            let score: Int128 = Int128(added.value) * scale + Int128(own[node])
            if best.map({ (score, $0.node) > ($0.score, node) }) ?? true { best = (node, score) }
        }
        return best?.node
    }
}
