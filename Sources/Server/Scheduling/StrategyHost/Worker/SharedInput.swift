internal import CSchedulerABI
internal import Glibc
internal import SchedulerEngine

/// Copies the C structs of a call with all their arrays to shared memory, with pointers for the strategy's process.
///
/// The arrays of the nodes stay there between calls, and only changed nodes are written again.
@safe final class SharedInput {
    private static let alignment = 64
    private static let limitRows = 3

    /// The nodes as they were written.
    @safe private struct Resident {
        var nodes: martlet_nodes
        var changes: NodeChanges?
        var appliedCount: Int
        /// The offset after their arrays.
        var end: Int
    }

    /// The lengths of arrays that pods share with the nodes.
    private struct Sizes {
        var nodes = 0
        var stride = 0
        var rows = 0
        var drivers = 0
    }

    private let memory: SharedMemory
    /// Where the strategy's process claims to have the memory. Only added to offsets, and subtracted again.
    private let remoteBase: Int
    private var resident: Resident?
    private var sizes = Sizes()
    private var used = SharedMemory.arraysStart
    private var isFull = false
    /// The offset of the notes in the last call.
    private(set) var notes = SharedMemory.arraysStart

    init(_ memory: SharedMemory, remoteBase: Int) {
        self.memory = memory
        self.remoteBase = remoteBase
    }

    /// Writes a call whose pointers are those of the engine.
    ///
    /// - Parameter outputBytes: Size of the array for the result.
    /// - Returns: The offset of that array, or nil if the cluster is too large.
    func write(_ source: SharedMemory.Call, changes: NodeChanges?, outputBytes: Int) -> Int? {
        guard let nodes = unsafe source.nodes?.pointee else { return nil }
        isFull = false
        sizes = unsafe Sizes(
            nodes: Int(nodes.node_count), stride: Int(nodes.node_stride), rows: Int(nodes.resource_count),
            drivers: Int(nodes.devices?.pointee.driver_count ?? 0))
        var written = unsafe update(nodes, changes) ?? replace(nodes, changes)
        unsafe written.zone_count = nodes.zone_count
        unsafe written.devices = nodes.devices
        unsafe array(&written.devices, 1) { unsafe move(&$0) }
        var call = source
        unsafe array(&call.nodes, 1) { unsafe $0 = written }
        notes = reserve(bytes: sizes.stride * MemoryLayout<Int32>.stride) ?? notes
        // Filters and scores alternate, and should find the other arrays at the same offsets.
        call.data = reserve(bytes: max(outputBytes, sizes.stride * MemoryLayout<Int32>.stride)) ?? call.data
        // The pods of a window share their arrays over nodes.
        var first: martlet_pod?
        unsafe array(&call.pods, source.podCount) { pointer in
            unsafe array(&pointer, 1) { pod in
                unsafe move(&pod, sharing: first)
                unsafe first = unsafe first ?? pod
            }
        }
        unsafe array(&call.dirty, source.dirtyCount)
        guard !isFull else {
            resident = nil
            return nil
        }
        memory.call = call
        return call.data
    }

    // MARK: Nodes

    /// Writes the changed nodes. Returns nil if all must be written.
    private func update(_ nodes: martlet_nodes, _ changes: NodeChanges?) -> martlet_nodes? {
        guard let changes, let known = resident, known.changes === changes else { return nil }
        let changed = changes.nodes[known.appliedCount...]
        func column<Element>(_ source: UnsafePointer<Element>?, _ remote: UnsafePointer<Element>?, rows: Int) {
            guard let source = unsafe source else { return }
            let target: UnsafeMutablePointer<Element> = unsafe memory.array(at: Int(bitPattern: remote) &- remoteBase)
            for row in 0..<rows {
                for node in changed { unsafe target[row * sizes.stride + node] = source[row * sizes.stride + node] }
            }
        }
        unsafe column(nodes.allocatable, known.nodes.allocatable, rows: sizes.rows)
        unsafe column(nodes.requested, known.nodes.requested, rows: sizes.rows)
        unsafe column(nodes.scoring_requested, known.nodes.scoring_requested, rows: 2)
        unsafe column(nodes.used, known.nodes.used, rows: 2)
        unsafe column(nodes.limits, known.nodes.limits, rows: Self.limitRows)
        unsafe column(nodes.zone_of_node, known.nodes.zone_of_node, rows: 1)
        unsafe column(nodes.tied_pods, known.nodes.tied_pods, rows: 1)
        resident?.appliedCount = changes.nodes.count
        used = known.end
        return unsafe known.nodes
    }

    private func replace(_ source: martlet_nodes, _ changes: NodeChanges?) -> martlet_nodes {
        used = SharedMemory.arraysStart
        var nodes = unsafe source
        let stride = sizes.stride
        unsafe strings(&nodes.resource_names, sizes.rows)
        unsafe array(&nodes.allocatable, sizes.rows * stride)
        unsafe array(&nodes.requested, sizes.rows * stride)
        unsafe array(&nodes.scoring_requested, 2 * stride)
        unsafe array(&nodes.used, 2 * stride)
        unsafe array(&nodes.zone_of_node, stride)
        unsafe array(&nodes.tied_pods, stride)
        unsafe array(&nodes.limits, Self.limitRows * stride)
        unsafe labels(&nodes.labels, Int(source.label_count))
        unsafe labels(&nodes.annotations, Int(source.annotation_count))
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
        resident = unsafe Resident(nodes: nodes, changes: changes, appliedCount: changes?.nodes.count ?? 0, end: used)
        return unsafe nodes
    }

    private func labels(_ field: inout UnsafePointer<UnsafePointer<martlet_node_label>?>?, _ count: Int) {
        unsafe array(&field, count) { pointer in
            unsafe array(&pointer, 1) { label in
                let valueCount = unsafe Int(label.value_count)
                unsafe strings(&label.values, valueCount)
                unsafe array(&label.numbers, valueCount)
                unsafe array(&label.value_of_node, sizes.stride)
            }
        }
    }

    private func move(_ devices: inout martlet_devices) {
        let count = unsafe Int(devices.first_of_node[sizes.nodes])
        unsafe strings(&devices.driver_names, sizes.drivers)
        unsafe array(&devices.first_of_node, sizes.nodes + 1)
        unsafe array(&devices.driver, count)
        unsafe array(&devices.free, count)
    }

    // MARK: Pods

    private func move(_ pod: inout martlet_pod, sharing first: martlet_pod?) {
        let stride = sizes.stride
        let spreadCount = unsafe Int(pod.spread_count)
        let labelCount = unsafe Int(pod.label_count)
        let clusterLabelCount = unsafe Int(pod.cluster_label_count)
        let annotationCount = unsafe Int(pod.annotation_count)
        unsafe array(&pod.requests, sizes.rows)
        unsafe array(&pod.scoring_requests, 2)
        unsafe array(&pod.expected_usage, 2)
        if let first = unsafe first {
            unsafe pod.feasible = first.feasible
            unsafe pod.notes = first.notes
            return
        }
        if !isFull { unsafe memory.write(pod.notes, bytes: stride * MemoryLayout<Int32>.stride, at: notes) }
        unsafe pod.notes = UnsafeMutablePointer(bitPattern: remoteBase &+ notes)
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
        unsafe array(&pod.limits, Self.limitRows)
        unsafe labels(&pod.labels, labelCount)
        unsafe labels(&pod.cluster_labels, clusterLabelCount)
        unsafe strings(&pod.annotations, annotationCount)
    }

    private func labels(_ field: inout UnsafePointer<UnsafePointer<martlet_pod_label>?>?, _ count: Int) {
        unsafe array(&field, count) { pointer in
            unsafe array(&pointer, 1) { label in
                unsafe string(&label.value)
                unsafe array(&label.pods_on_node, sizes.stride)
            }
        }
    }

    // MARK: Arrays

    private func strings(_ field: inout UnsafePointer<UnsafePointer<CChar>?>?, _ count: Int) {
        unsafe array(&field, count) { unsafe string(&$0) }
    }

    private func string(_ field: inout UnsafePointer<CChar>?) {
        let count = unsafe field.map { unsafe strlen($0) + 1 } ?? 0
        unsafe array(&field, count)
    }

    /// - Parameter move: Replaces the pointers within a private copy of each element.
    private func array<Element>(_ field: inout UnsafePointer<Element>?, _ count: Int, _ move: (inout Element) -> Void) {
        guard let source = unsafe field, let offset = reserve(bytes: count * MemoryLayout<Element>.stride) else {
            return
        }
        let target: UnsafeMutablePointer<Element> = unsafe memory.array(at: offset)
        for index in 0..<count {
            var element = unsafe source[index]
            move(&element)
            unsafe (target + index).initialize(to: element)
        }
        unsafe field = UnsafePointer(bitPattern: remoteBase &+ offset)
    }

    /// Copies an array, and replaces the pointer to it.
    private func array<Element>(_ field: inout UnsafePointer<Element>?, _ count: Int) {
        let bytes = count * MemoryLayout<Element>.stride
        guard let source = unsafe field, let offset = reserve(bytes: bytes) else { return }
        unsafe memory.write(source, bytes: bytes, at: offset)
        unsafe field = UnsafePointer(bitPattern: remoteBase &+ offset)
    }

    /// Returns the offset of a new array, or nil if the memory is full.
    private func reserve(bytes: Int) -> Int? {
        let start = (used + Self.alignment - 1) / Self.alignment * Self.alignment
        guard bytes <= SharedMemory.bytesMax - start else {
            isFull = true
            return nil
        }
        used = start + bytes
        return start
    }
}
