internal import CSchedulerABI
internal import SchedulerEngine

/// A strategy that gets the calls of the active one. Its answers are compared with the decisions.
@safe final class ShadowStrategy {
    let hosted: HostedStrategy
    private var comparison: PluginHost.Shadow
    /// Its score of each node for the last pod, or nil for a node that is not feasible. Nil if a call has failed.
    private var totals: [Int32?]?
    /// The nodes that its filter accepts, aligned as the interface requires. Owns its memory.
    private var feasible: UnsafeMutableRawBufferPointer

    init(_ hosted: HostedStrategy, _ comparison: PluginHost.Shadow) {
        self.hosted = hosted
        self.comparison = comparison
        unsafe feasible = .allocate(byteCount: 64, alignment: 64)
    }

    deinit { unsafe feasible.deallocate() }

    var state: PluginHost.Shadow {
        guard let failed = hosted.failedCalls else { return comparison }
        var state: PluginHost.Shadow = comparison
        state.failedCalls += failed.count
        state.faultlessSinceSeconds = failed.lastAtSeconds
        return state
    }

    /// Call when another strategy decides.
    func restartComparison() {
        comparison.decisions = 0
        comparison.differences = 0
        comparison.otherNode = nil
    }

    /// Filters and scores the nodes. Returns whether it has written its scores.
    func observe(_ input: StrategyInput) -> Bool {
        totals = nil
        guard hosted.plugin.narrows else { return score(input) }
        guard var pod = unsafe filter(input) else { return false }
        guard unsafe pod.feasible_count > 0 else {
            totals = []
            return false
        }
        return unsafe withUnsafePointer(to: &pod) { pod in
            var narrowed = unsafe StrategyInput(
                nodes: input.nodes, pod: pod, nodeCount: input.nodeCount, scores: input.scores, changes: input.changes)
            narrowed.classDigest = input.classDigest
            return score(narrowed)
        }
    }

    /// Returns the pod with the nodes that the filter accepts, until the next call; nil if the call has failed.
    func filter(_ input: StrategyInput) -> martlet_pod? {
        var pod = unsafe input.pod.pointee
        let stride = unsafe Int(input.nodes.pointee.node_stride)
        if unsafe feasible.count < stride {
            unsafe feasible.deallocate()
            unsafe feasible = .allocate(byteCount: stride, alignment: 64)
        }
        guard
            let accepted = unsafe feasible.baseAddress?.initializeMemory(
                as: UInt8.self, from: pod.feasible, count: stride),
            unsafe hosted.narrow(input, accepted)
        else { return nil }
        var count: UInt32 = 0
        for node in 0..<input.nodeCount {
            let isFeasible: Bool = unsafe accepted[node] != 0 && pod.feasible[node] != 0
            unsafe accepted[node] = isFeasible ? 1 : 0
            count += isFeasible ? 1 : 0
        }
        unsafe pod.feasible = UnsafePointer(accepted)
        unsafe pod.feasible_count = count
        return unsafe pod
    }

    private func score(_ input: StrategyInput) -> Bool {
        guard hosted.score(input) else { return false }
        // The engine would add these if the shadow decided.
        let added: AddedRules? = hosted.plugin.weights == nil ? AddedRules(to: input, reads: hosted.plugin.reads) : nil
        totals = (0..<input.nodeCount).map { node -> Int32? in
            guard unsafe input.pod.pointee.feasible[node] != 0 else { return nil }
            let own: Int32 = unsafe input.scores[node]
            return own + (added?.score(of: node) ?? 0)
        }
        return true
    }

    /// Compares the answer about the last pod with the node that the pod has got.
    func compare(with node: Int) {
        comparison.otherNode = nil
        guard let totals = totals.take() else { return }
        var best: Int? = node < totals.count && totals[node] != nil ? node : nil
        var highest: Int32 = best.flatMap { totals[$0] } ?? -1
        for case (let other, let score?) in totals.enumerated() where score > highest {
            best = other
            highest = score
        }
        comparison.decisions += 1
        guard best != node else { return }
        comparison.differences += 1
        comparison.otherNode = best
    }
}
