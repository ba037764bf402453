import Caching

/// Counts the matching pods on each node, and in the domains of the topologies in use.
final class PodCounter {
    enum Key: Hashable {
        /// Pods of one controller, except terminating ones.
        case owner(String, namespace: String)
        /// Pods with matching labels, except terminating ones, which Kubernetes does not count for spreading.
        case spread(LabelSelector, namespace: String)
        /// Pods that all of these selections match.
        case selected([PodSelection])
    }

    private struct Sums {
        let topology: Topology
        var version: UInt64
        var pods: [Int32]
    }

    let key: Key
    /// Number of matching pods.
    private(set) var total: Int32 = 0
    fileprivate(set) var onNode: Column<Int32>
    /// The nodes with matching pods, in no order.
    private var nodes: [Int32] = []
    fileprivate let handle: PodCounters.Handle
    private var sums: [Sums] = []

    fileprivate init(_ key: Key, _ handle: PodCounters.Handle, stride: Int) {
        self.key = key
        self.handle = handle
        onNode = Column(count: stride)
    }

    func counts(_ pod: PodDescription) -> Bool {
        let namespace = pod.name.namespace
        return switch key {
        case .owner(let owner, namespace: namespace): !pod.isBeingDeleted && pod.owner == owner
        case .spread(let selector, namespace: namespace): !pod.isBeingDeleted && selector.accepts(pod.labels)
        case .owner, .spread: false
        case .selected(let selections):
            selections.allSatisfy { $0.accepts(namespace: namespace, pod.labels) }
        }
    }

    /// Whether the pods of a class count, apart from terminating ones.
    fileprivate func counts(_ podClass: PodClass) -> Bool {
        let pod = podClass.key
        return switch key {
        case .owner(let owner, let namespace): pod.namespace == namespace && pod.owner == owner
        case .spread(let selector, let namespace): pod.namespace == namespace && selector.accepts(pod.labels)
        case .selected(let selections):
            selections.allSatisfy { $0.accepts(namespace: pod.namespace, pod.labels) }
        }
    }

    fileprivate var countsTerminating: Bool {
        if case .selected = key { true } else { false }
    }

    /// The smallest number of matching pods on a node, if there are so many nodes.
    func leastOnNode(amongNodes nodeCount: Int) -> Int32 {
        nodes.count < nodeCount ? 0 : nodes.reduce(.max) { min($0, onNode[Int($1)]) }
    }

    /// Returns the number of matching pods in each domain. Keeps it up to date from then on.
    func inDomains(of topology: Topology) -> [Int32] {
        if let index = sums.firstIndex(where: { $0.topology === topology }) {
            if sums[index].version == topology.version { return sums[index].pods }
            sums.remove(at: index)
        }
        let pods = sum(in: topology, where: nil)
        if sums.count >= Topologies.topologiesMax { sums.removeFirst() }
        sums.append(Sums(topology: topology, version: topology.version, pods: pods))
        return pods
    }

    /// Counts only the pods on nodes with a 1 in `counts`, if it is not nil.
    func inDomains(of topology: Topology, where counts: Column<UInt8>?) -> [Int32] {
        guard let counts else { return inDomains(of: topology) }
        return sum(in: topology, where: counts)
    }

    private func sum(in topology: Topology, where counts: Column<UInt8>?) -> [Int32] {
        var pods = [Int32](repeating: 0, count: topology.domainCount)
        for node in nodes.lazy.map(Int.init) where node < topology.domainOfNode.count && counts?[node] != 0 {
            pods[topology.domain(of: node)] += onNode[node]
        }
        return pods
    }

    /// Ignores a node beyond the array. The next query resizes the array and counts again.
    fileprivate func count(_ node: Int, _ difference: Int32) {
        guard node < onNode.count, difference != 0 else { return }
        let before = onNode[node]
        onNode[node] = before &+ difference
        if before == 0 {
            nodes.append(Int32(node))
        } else if onNode[node] == 0, let index = nodes.firstIndex(of: Int32(node)) {
            nodes.swapAt(index, nodes.count - 1)
            nodes.removeLast()
        }
        total += difference
        for index in sums.indices {
            let topology = sums[index].topology
            // A topology that has changed since counts again at the next query.
            guard sums[index].version == topology.version, node < topology.domainOfNode.count else { continue }
            sums[index].pods[topology.domain(of: node)] += difference
        }
    }

    fileprivate func reset(stride: Int) {
        if onNode.count == stride { onNode.fill(with: 0) } else { onNode = Column(count: stride) }
        (total, sums, nodes) = (0, [], [])
    }

    fileprivate func clear(_ node: Int) {
        if node < onNode.count, onNode[node] != 0 { count(node, -onNode[node]) }
    }
}

extension PodCounter: CountedPods {
    func count(on node: Int) -> Int32 { onNode[node] }
    func forEachNode(_ body: (Int) -> Void) { for node in nodes { body(Int(node)) } }
    var nodeCount: Int { nodes.count }
}

/// Recently used counters, updated when pods are added to nodes or removed.
struct PodCounters {
    private static let countersMax: Int = 1024

    private var byKey: BoundedCache<PodCounter.Key, PodCounter> = BoundedCache(bytesMax: 32 << 20)
    /// Counters by a property that all their pods have, so that a pod is compared with few counters.
    private var byHandle: [Handle: [PodCounter]] = [:]

    fileprivate enum Handle: Hashable {
        case owner(String)
        case label(namespace: String, Label)
        case namespace(String)
        case anyPod
    }

    /// Returns the counter for `key`. A new one counts all pods. It may be evicted, so it is only valid until pods change.
    mutating func counter(_ key: PodCounter.Key, _ table: borrowing NodeTable) -> PodCounter {
        let counter = byKey.value(for: key) ?? make(key, table)
        if counter.onNode.count != table.stride { recount(counter, table) }
        return counter
    }

    func add(_ pod: PodDescription, on node: Int) { forEachCounting(pod) { $0.count(node, 1) } }

    func remove(_ pod: PodDescription, from node: Int) {
        forEachCounting(pod) { $0.count(node, -1) }
    }

    /// Called when a node and its pods are removed.
    func clear(_ node: Int) { for counter in byHandle.values.joined() { counter.clear(node) } }

    private func forEachCounting(_ pod: PodDescription, _ body: (PodCounter) -> Void) {
        guard !byHandle.isEmpty else { return }
        func visit(_ handle: Handle) {
            for counter in byHandle[handle] ?? [] where counter.counts(pod) { body(counter) }
        }
        if let owner = pod.owner { visit(.owner(owner)) }
        for label in pod.labels.sorted {
            visit(.label(namespace: pod.name.namespace, label))
        }
        visit(.namespace(pod.name.namespace))
        visit(.anyPod)
    }

    private mutating func make(_ key: PodCounter.Key, _ table: borrowing NodeTable) -> PodCounter {
        let counter = PodCounter(key, handle(of: key), stride: table.stride)
        var evicted: [PodCounter] = []
        byKey.insert(counter, for: key, bytes: key.byteCount, countMax: Self.countersMax) { evicted.append($0) }
        for old in evicted {
            byHandle[old.handle]?.removeAll { $0 === old }
            if byHandle[old.handle]?.isEmpty == true { byHandle[old.handle] = nil }
        }
        if byKey.peek(key) != nil { byHandle[counter.handle, default: []].append(counter) }
        recount(counter, table)
        return counter
    }

    private func recount(_ counter: PodCounter, _ table: borrowing NodeTable) {
        counter.reset(stride: table.stride)
        if case .owner(let owner) = counter.handle {
            for pod in table.podsByOwner[owner] ?? [] where counter.counts(pod.description) {
                if case .placed(let node) = pod.state { counter.count(node, 1) }
            }
            return
        }
        let countsTerminating = counter.countsTerminating
        let places: [Int] =
            if case .label(_, let label) = counter.handle {
                table.classesByLabel[label]?.map(\.placedIndex).sorted() ?? []
            } else { Array(table.podsByClass.indices) }
        for place in places where counter.counts(table.podsByClass[place].podClass) {
            for pod in table.podsByClass[place].pods where countsTerminating || !pod.description.isBeingDeleted {
                if case .placed(let node) = pod.state { counter.count(node, 1) }
            }
        }
    }

    private func handle(of key: PodCounter.Key) -> Handle {
        switch key {
        case .owner(let owner, _): return .owner(owner)
        case .spread(let selector, let namespace): return handle(of: selector, namespace)
        case .selected(let selections):
            for selection in selections {
                guard let selector = selection.selector, let namespaces = selection.namespaces,
                    let namespace = namespaces.first, namespaces.count == 1
                else { continue }
                return handle(of: selector, namespace)
            }
            return .anyPod
        }
    }

    private func handle(of selector: LabelSelector, _ namespace: String) -> Handle {
        let equalities = selector.requirements.filter { $0.operator == .in && $0.values.count == 1 }
        let handles = equalities.map {
            Handle.label(namespace: namespace, Label($0.key, $0.values[0]))
        }
        return handles.min { byHandle[$0]?.count ?? 0 < byHandle[$1]?.count ?? 0 }
            ?? .namespace(namespace)
    }
}
