/// The input of filters for a node: its pods, or these without some and with others.
struct NodeTrial {
    let node: Int
    /// Pods of the node that count as gone.
    private(set) var removed: [PodEntry] = []
    /// Pods that count although they are not on the node.
    private(set) var added: [PodEntry] = []
    private var freed = ResourceAmounts()

    init(_ node: Int) { self.node = node }

    init(_ node: Int, without pods: [PodEntry]) {
        self.node = node
        for pod in pods { remove(pod) }
    }

    func adding(_ pods: [PodEntry]) -> NodeTrial {
        var trial: NodeTrial = self
        for pod in pods { trial.add(pod) }
        return trial
    }

    var isUnchanged: Bool { removed.isEmpty && added.isEmpty }

    mutating func remove(_ pod: PodEntry) {
        removed.append(pod)
        release(pod)
    }

    /// Takes back ``remove(_:)``.
    mutating func restore(_ pod: PodEntry) {
        removed.removeAll { $0 === pod }
        occupy(pod)
    }

    mutating func add(_ pod: PodEntry) {
        added.append(pod)
        occupy(pod)
    }

    private mutating func release(_ pod: PodEntry) {
        freed.add(pod.description.requests.exact)
        freed.pods += 1
    }

    private mutating func occupy(_ pod: PodEntry) {
        freed.subtract(pod.description.requests.exact)
        freed.pods -= 1
    }

    /// What the changes leave free in addition to ``NodeTable/free(_:_:)``; may be negative.
    func freed(in table: borrowing NodeTable) -> ResourceAmounts {
        guard !isUnchanged, table.saturatedNodes.contains(node) else { return freed }
        var difference: ResourceAmounts = ResourceAmounts()
        for pod in table.nodes[node]?.pods ?? [] { difference.add(pod.description.requests.exact) }
        var remaining: ResourceAmounts = ResourceAmounts()
        _ = contains(in: table) { pod in
            remaining.add(pod.requests.exact)
            return false
        }
        difference.subtract(remaining)
        difference.pods = freed.pods
        return difference
    }

    /// Calls `body` with the pods that count, until it returns true.
    func contains(in table: borrowing NodeTable, where body: (PodDescription) -> Bool) -> Bool {
        let pods = table.nodes[node]?.pods ?? []
        if removed.isEmpty {
            if pods.contains(where: { body($0.description) }) { return true }
        } else {
            let gone = Set(removed.map { ObjectIdentifier($0) })
            if pods.contains(where: { !gone.contains(ObjectIdentifier($0)) && body($0.description) }) { return true }
        }
        return added.contains { body($0.description) }
    }

    /// The change of a number that is a sum over the node's pods.
    func difference(_ count: (PodDescription) -> Int) -> Int {
        if isUnchanged { return 0 }
        return added.reduce(0) { $0 + count($1.description) } - removed.reduce(0) { $0 + count($1.description) }
    }
}
