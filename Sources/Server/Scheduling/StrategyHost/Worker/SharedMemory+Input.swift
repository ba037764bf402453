internal import CSchedulerABI
internal import Glibc

// Copies the C structs of a call with all their arrays, and restores their pointers in the other process.

extension SharedMemory {
    /// Writes a call.
    ///
    /// - Parameters:
    ///   - call: Points to the engine's memory.
    ///   - outputBytes: Size of the array for the result.
    /// - Returns: The offset of the output, or nil if the cluster is too large.
    func write(_ call: Call, outputBytes: Int) -> Int? {
        clear()
        var call = call
        guard let output = reserve(bytes: outputBytes) else { return nil }
        call.data = output
        unsafe Relocation(memory: self, isCopying: true).move(&call)
        self.call = call
        return isFull ? nil : output
    }

    /// Returns the call that the server has written, with valid pointers. Call it once.
    func readCall() -> Call {
        var call = self.call
        unsafe Relocation(memory: self, isCopying: false).move(&call)
        return call
    }
}

/// The lengths of arrays that pods share with the nodes.
private struct Sizes {
    var stride = 0
    var rows = 0
    var drivers = 0
}

/// Visits each pointer of a call. The server copies what it points to and replaces it by an offset. The worker
/// replaces the offset by an address.
@unsafe private struct Relocation {
    let memory: SharedMemory
    let isCopying: Bool

    func move(_ call: inout SharedMemory.Call) {
        var sizes = Sizes()
        let podCount = call.podCount
        unsafe array(&call.nodes, 1) { sizes = unsafe move(&$0) }
        // The pods of a window share their arrays over nodes.
        var first: martlet_pod?
        unsafe array(&call.pods, podCount) { pointer in
            unsafe array(&pointer, 1) { pod in
                unsafe move(&pod, sizes, sharing: first)
                unsafe first = unsafe first ?? pod
            }
        }
    }

    private func move(_ nodes: inout martlet_nodes) -> Sizes {
        var sizes = unsafe Sizes(stride: Int(nodes.node_stride), rows: Int(nodes.resource_count))
        let stride = sizes.stride
        let nodeCount = unsafe Int(nodes.node_count)
        let labelCount = unsafe Int(nodes.label_count)
        unsafe strings(&nodes.resource_names, sizes.rows)
        unsafe array(&nodes.allocatable, sizes.rows * stride)
        unsafe array(&nodes.requested, sizes.rows * stride)
        unsafe array(&nodes.scoring_requested, 2 * stride)
        unsafe array(&nodes.zone_of_node, stride)
        unsafe array(&nodes.tied_pods, stride)
        unsafe array(&nodes.devices, 1) { devices in
            sizes.drivers = unsafe Int(devices.driver_count)
            let count = unsafe isCopying ? Int(devices.first_of_node[nodeCount]) : 0
            unsafe strings(&devices.driver_names, sizes.drivers)
            unsafe array(&devices.first_of_node, nodeCount + 1)
            unsafe array(&devices.driver, count)
            unsafe array(&devices.free, count)
        }
        unsafe array(&nodes.mix, 1) { mix in
            let rows = unsafe Int(mix.row_count)
            let shapes = unsafe Int(mix.shape_count)
            unsafe array(&mix.allocatable, rows)
            unsafe array(&mix.largest, rows)
            unsafe array(&mix.requested, rows)
            unsafe array(&mix.pods, shapes)
            unsafe array(&mix.requests, shapes * rows)
            unsafe array(&mix.device_counts, shapes * rows)
        }
        unsafe array(&nodes.labels, labelCount) { pointer in
            unsafe array(&pointer, 1) { label in
                let count = unsafe Int(label.value_count)
                unsafe strings(&label.values, count)
                unsafe array(&label.numbers, count)
                unsafe array(&label.value_of_node, stride)
            }
        }
        return sizes
    }

    private func move(_ pod: inout martlet_pod, _ sizes: Sizes, sharing first: martlet_pod?) {
        let stride = sizes.stride
        let spreadCount = unsafe Int(pod.spread_count)
        let labelCount = unsafe Int(pod.label_count)
        unsafe array(&pod.requests, sizes.rows)
        unsafe array(&pod.scoring_requests, 2)
        if let first = unsafe first {
            unsafe pod.feasible = first.feasible
            unsafe pod.notes = first.notes
            return
        }
        var notes = unsafe UnsafePointer(pod.notes)
        unsafe array(&notes, stride)
        unsafe pod.notes = unsafe UnsafeMutablePointer(mutating: notes)
        unsafe array(&pod.feasible, stride)
        unsafe array(&pod.spreads, spreadCount) { pointer in
            unsafe array(&pointer, 1) { spread in
                let domains = unsafe spread.domain_of_node == nil ? stride : Int(spread.domain_count)
                unsafe array(&spread.pods_in_domain, domains)
                unsafe array(&spread.domain_of_node, stride)
            }
        }
        unsafe array(&pod.preferred_affinity, stride)
        unsafe array(&pod.avoided_taints, stride)
        unsafe array(&pod.owner_pods, stride)
        unsafe array(&pod.group_pods, stride)
        unsafe array(&pod.spread_scores, stride)
        unsafe array(&pod.pod_affinity_scores, stride)
        unsafe array(&pod.node_affinity_scores, stride)
        unsafe array(&pod.taint_scores, stride)
        unsafe array(&pod.device_scores, stride)
        unsafe array(&pod.host_scores, stride)
        unsafe array(&pod.device_counts, sizes.drivers * stride)
        unsafe array(&pod.device_shares, sizes.drivers * stride)
        unsafe array(&pod.labels, labelCount) { pointer in
            unsafe array(&pointer, 1) { label in
                unsafe string(&label.value)
                unsafe array(&label.pods_on_node, stride)
            }
        }
    }

    private func strings(_ field: inout UnsafePointer<UnsafePointer<CChar>?>?, _ count: Int) {
        unsafe array(&field, count) { unsafe string(&$0) }
    }

    private func string(_ field: inout UnsafePointer<CChar>?) {
        let count = unsafe isCopying ? field.map { unsafe strlen($0) + 1 } ?? 0 : 0
        unsafe array(&field, count)
    }

    /// - Parameter element: Moves the pointers within each element.
    private func array<Element>(
        _ field: inout UnsafePointer<Element>?, _ count: Int, _ element: (inout Element) -> Void
    ) {
        guard let moved = unsafe array(&field, count) else { return }
        for index in 0..<count { unsafe element(&moved[index]) }
    }

    /// - Returns: The array in the shared memory; nil if there is none, or the memory is full.
    @discardableResult
    private func array<Element>(_ field: inout UnsafePointer<Element>?, _ count: Int) -> UnsafeMutablePointer<Element>?
    {
        guard let old = unsafe field else { return nil }
        guard unsafe isCopying else {
            let located: UnsafeMutablePointer<Element> = unsafe memory.array(at: Int(bitPattern: old))
            unsafe field = UnsafePointer(located)
            return unsafe located
        }
        guard let copy = unsafe memory.copy(old, count) else { return nil }
        unsafe field = UnsafePointer(bitPattern: memory.offset(of: copy))
        return unsafe copy
    }
}
