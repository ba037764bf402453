internal import CSchedulerABI
internal import Glibc
internal import SchedulerEngine

// Copies the C structs of a call with all their arrays, and restores their pointers in the other process.

extension SharedMemory {
    /// Writes the input of a call.
    ///
    /// - Parameter elementBytes: Size of one element of the output, an array over nodes.
    /// - Returns: The offset of the output, or nil if the cluster is too large.
    func write(_ function: Call.Function, about input: StrategyInput, elementBytes: Int) -> Int? {
        clear()
        var call = Call()
        call.function = function.rawValue
        call.dataCount = input.nodeCount
        let nodes = unsafe input.nodes.pointee
        let (stride, rows) = unsafe (Int(nodes.node_stride), Int(nodes.resource_count))
        unsafe call.nodes = copied(nodes, stride: stride, rows: rows)
        unsafe call.pod = copied(input.pod.pointee, stride: stride, rows: rows)
        guard let notes = reserve(bytes: stride * MemoryLayout<Int32>.stride),
            let output = reserve(bytes: stride * elementBytes), !isFull
        else { return nil }
        unsafe call.pod.notes = UnsafeMutablePointer(bitPattern: notes)
        call.data = output
        self.call = call
        return output
    }

    @unsafe private func copied(_ original: martlet_nodes, stride: Int, rows: Int) -> martlet_nodes {
        var nodes = unsafe original
        let names = unsafe (0..<rows).map { row in
            let name = unsafe original.resource_names[row]
            return unsafe copy(name, name.map { unsafe strlen($0) + 1 } ?? 0)
        }
        unsafe nodes.resource_names = unsafe names.withUnsafeBufferPointer { unsafe copy($0.baseAddress, rows) }
        unsafe nodes.allocatable = unsafe copy(original.allocatable, rows * stride)
        unsafe nodes.requested = unsafe copy(original.requested, rows * stride)
        unsafe nodes.scoring_requested = unsafe copy(original.scoring_requested, 2 * stride)
        unsafe nodes.zone_of_node = unsafe copy(original.zone_of_node, stride)
        unsafe nodes.tied_pods = unsafe copy(original.tied_pods, stride)
        return unsafe nodes
    }

    @unsafe private func copied(_ original: martlet_pod, stride: Int, rows: Int) -> martlet_pod {
        var pod = unsafe original
        unsafe pod.requests = unsafe copy(original.requests, rows)
        unsafe pod.scoring_requests = unsafe copy(original.scoring_requests, 2)
        unsafe pod.feasible = unsafe copy(original.feasible, stride)
        let spreads = unsafe (0..<Int(original.spread_count)).map { index in
            guard var spread = unsafe original.spreads[index]?.pointee else {
                return unsafe nil as UnsafePointer<martlet_spread>?
            }
            let domains = unsafe spread.domain_of_node == nil ? stride : Int(spread.domain_count)
            unsafe spread.pods_in_domain = unsafe copy(spread.pods_in_domain, domains)
            unsafe spread.domain_of_node = unsafe copy(spread.domain_of_node, stride)
            return unsafe copy(&spread, 1)
        }
        unsafe pod.spreads =
            spreads.isEmpty
            ? nil : unsafe spreads.withUnsafeBufferPointer { unsafe copy($0.baseAddress, spreads.count) }
        unsafe pod.preferred_affinity = unsafe copy(original.preferred_affinity, stride)
        unsafe pod.avoided_taints = unsafe copy(original.avoided_taints, stride)
        unsafe pod.owner_pods = unsafe copy(original.owner_pods, stride)
        unsafe pod.group_pods = unsafe copy(original.group_pods, stride)
        return unsafe pod
    }

    /// Calls `body` with the input that the server has written.
    func withInput<Result>(_ body: (StrategyInput) -> Result) -> Result {
        let call = self.call
        var nodes = unsafe call.nodes
        var pod = unsafe call.pod
        unsafe nodes.resource_names = unsafe located(nodes.resource_names)
        for row in 0..<Int(unsafe nodes.resource_count) {
            let name = unsafe UnsafeMutablePointer(mutating: nodes.resource_names) + row
            unsafe name.pointee = unsafe located(name.pointee)
        }
        unsafe nodes.allocatable = unsafe located(nodes.allocatable)
        unsafe nodes.requested = unsafe located(nodes.requested)
        unsafe nodes.scoring_requested = unsafe located(nodes.scoring_requested)
        unsafe nodes.zone_of_node = unsafe located(nodes.zone_of_node)
        unsafe nodes.tied_pods = unsafe located(nodes.tied_pods)
        unsafe pod.requests = unsafe located(pod.requests)
        unsafe pod.scoring_requests = unsafe located(pod.scoring_requests)
        unsafe pod.feasible = unsafe located(pod.feasible)
        unsafe pod.spreads = unsafe located(pod.spreads)
        for index in 0..<Int(unsafe pod.spread_count) {
            let pointer = unsafe UnsafeMutablePointer(mutating: pod.spreads) + index
            guard let spread = unsafe located(pointer.pointee) else { continue }
            let written = unsafe UnsafeMutablePointer(mutating: spread)
            unsafe written.pointee.pods_in_domain = unsafe located(spread.pointee.pods_in_domain)
            unsafe written.pointee.domain_of_node = unsafe located(spread.pointee.domain_of_node)
            unsafe pointer.pointee = unsafe spread
        }
        unsafe pod.preferred_affinity = unsafe located(pod.preferred_affinity)
        unsafe pod.avoided_taints = unsafe located(pod.avoided_taints)
        unsafe pod.owner_pods = unsafe located(pod.owner_pods)
        unsafe pod.group_pods = unsafe located(pod.group_pods)
        unsafe pod.notes = unsafe array(at: Int(bitPattern: pod.notes))
        return unsafe withUnsafePointer(to: &nodes) { nodes in
            unsafe withUnsafePointer(to: &pod) { pod in
                unsafe body(
                    StrategyInput(nodes: nodes, pod: pod, nodeCount: call.dataCount, scores: array(at: call.data)))
            }
        }
    }
}
