internal import CSchedulerABI

/// The labels or the annotations of nodes that a strategy has selected.
@safe final class NodeLabelInput {
    private struct Values {
        let texts: CStrings
        let numbers: CArray<Double>
        let ofNode: Column<Int32>
        let count: Int
    }

    private let keys: [String]
    /// Position in ``NodeTable/descriptionChanges``.
    private let position: UInt64
    private let values: [Values]
    let labels: CPointers<martlet_node_label>

    init(_ keys: [String], in source: (NodeDescription) -> Labels, _ table: borrowing NodeTable) {
        self.keys = keys
        position = table.descriptionChanges.position
        values = keys.map { Self.values(of: $0, in: source, table) }
        unsafe labels = CPointers(
            values.map {
                unsafe martlet_node_label(
                    size: UInt32(MemoryLayout<martlet_node_label>.size), value_count: UInt32($0.count),
                    values: $0.texts.base, numbers: $0.numbers.base, value_of_node: $0.ofNode.base)
            })
    }

    func isCurrent(_ keys: [String], _ table: borrowing NodeTable) -> Bool {
        position == table.descriptionChanges.position && keys == self.keys
    }

    private static func values(of key: String, in source: (NodeDescription) -> Labels, _ table: borrowing NodeTable)
        -> Values
    {
        var texts: [String] = []
        var indices: [String: Int32] = [:]
        let ofNode = Column<Int32>(count: table.stride)
        for node in 0..<table.slotCount {
            guard let description = table.nodes[node]?.description, let text = source(description)[key] else {
                ofNode[node] = -1
                continue
            }
            ofNode[node] = indices[text] ?? Int32(texts.count)
            if indices.updateValue(ofNode[node], forKey: text) == nil { texts.append(text) }
        }
        let numbers = texts.map { Double($0).flatMap { $0.isFinite ? $0 : nil } ?? .nan }
        return Values(texts: CStrings(texts), numbers: CArray(numbers), ofNode: ofNode, count: texts.count)
    }
}

/// The pod labels that a strategy has selected, for one class.
@safe final class PodLabelInput {
    private let values: [(text: CArray<CChar>, counter: PodCounter)?]
    let labels: CPointers<martlet_pod_label>

    /// - Parameter counted: Returns the pods that are counted, of those that a selector matches.
    init(
        _ keys: [String], of pod: PodClass, _ table: borrowing NodeTable, _ counters: inout PodCounters,
        counted: (LabelSelector) -> PodCounter.Key
    ) {
        values = keys.map { key in
            guard let value = pod.key.labels[key] else { return nil }
            let selector = LabelSelector([LabelRequirement(key, .in, [value])])
            let counter = counters.counter(counted(selector), table)
            return (CArray(Array(value.utf8CString)), counter)
        }
        unsafe labels = CPointers(
            values.map {
                unsafe martlet_pod_label(
                    size: UInt32(MemoryLayout<martlet_pod_label>.size), reserved: 0, value: $0?.text.base,
                    pods_on_node: $0?.counter.onNode.base)
            })
    }
}
