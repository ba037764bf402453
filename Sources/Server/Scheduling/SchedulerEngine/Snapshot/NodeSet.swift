/// A set of nodes that remembers their order.
struct NodeSet {
    private(set) var nodes: [UInt32] = []
    private let contains: Column<UInt8>

    init(count: Int) { contains = Column(count: count) }

    mutating func insert(_ node: Int) {
        guard contains[node] == 0 else { return }
        contains[node] = 1
        nodes.append(UInt32(node))
    }

    mutating func removeAll() {
        for node in nodes { contains[Int(node)] = 0 }
        nodes.removeAll(keepingCapacity: true)
    }
}
