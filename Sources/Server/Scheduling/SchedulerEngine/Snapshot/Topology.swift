import Caching

/// The domains of a topology. Nodes with the same value of its label are in the same domain.
///
/// Domain 0 has the nodes without the label; the others are numbered from 1.
final class Topology {
    static let none = 0

    let key: String
    private(set) var domainOfNode = Column<Int32>(count: 0)
    /// Like ``domainOfNode``, but domains are numbered from 0, and nodes without the label have -1. For strategies.
    private(set) var domainsFromZero = Column<Int32>(count: 0)
    /// Domain 0 included.
    private(set) var domainCount = 1
    /// Number of nodes in each domain.
    private(set) var nodesInDomain: [Int32] = [0]
    /// Whether every node has the label, and no two nodes the same value.
    private(set) var hasOneNodeEach = true
    /// Changes whenever a node has moved between domains.
    private(set) var version: UInt64 = 0
    /// By the value of the label.
    private var domains: [String: Int32] = [:]
    private var position: UInt64?

    fileprivate init(_ key: String) { self.key = key }

    fileprivate func synchronize(with table: borrowing NodeTable) {
        guard position != table.descriptionChanges.position else { return }
        defer { position = table.descriptionChanges.position }
        guard mayHaveMoves(table) else { return }
        domains = [:]
        var areMoved = domainOfNode.count != table.stride
        if areMoved { domainOfNode = Column(count: table.stride) }
        nodesInDomain = [0]
        for (node, info) in table.nodes.enumerated() {
            guard let info else {
                areMoved = areMoved || domainOfNode[node] != 0
                domainOfNode[node] = 0
                continue
            }
            var domain: Int32 = 0
            if let value = info.description.labels[key] {
                domain = domains[value] ?? Int32(domains.count + 1)
                if domains.updateValue(domain, forKey: value) == nil { nodesInDomain.append(0) }
            }
            areMoved = areMoved || domainOfNode[node] != domain
            domainOfNode[node] = domain
            nodesInDomain[Int(domain)] += 1
        }
        areMoved = areMoved || domainCount != domains.count + 1
        domainCount = domains.count + 1
        hasOneNodeEach = nodesInDomain[Self.none] == 0 && !nodesInDomain.contains { $0 > 1 }
        guard areMoved else { return }
        version += 1
        domainsFromZero = Column(count: table.stride)
        for node in 0..<table.stride { domainsFromZero[node] = domainOfNode[node] - 1 }
    }

    /// False if all nodes that have changed are still in their domains.
    private func mayHaveMoves(_ table: borrowing NodeTable) -> Bool {
        guard let position, domainOfNode.count == table.stride,
            let changes = table.descriptionChanges.positions(since: position)
        else { return true }
        for change in changes {
            let node = table.descriptionChanges[change]
            guard let value = table.nodes[node]?.description.labels[key], domains[value] == domainOfNode[node]
            else { return true }
        }
        return false
    }

    /// The domain of a node; 0 if it lacks the label.
    func domain(of node: Int) -> Int { Int(domainOfNode[node]) }
}

/// Recently used topologies.
struct Topologies {
    static let topologiesMax = 64
    /// One more than a label's key can have. The key of a spread constraint is not validated.
    private static let keyBytesMax: Int = 318

    private var byKey: BoundedCache<String, Topology> = BoundedCache(bytesMax: 4 << 20)

    /// Returns a topology for the current nodes.
    ///
    /// - Complexity: O(*n*) in nodes if one has come, gone or moved, or has changed without being in a domain.
    mutating func current(_ key: String, _ table: borrowing NodeTable) -> Topology {
        let topology = byKey.value(for: key) ?? make(key)
        topology.synchronize(with: table)
        return topology
    }

    private mutating func make(_ key: String) -> Topology {
        // Counters keep their topologies, also evicted ones.
        let topology = Topology(String(decoding: key.utf8.prefix(Self.keyBytesMax), as: UTF8.self))
        byKey.insert(topology, for: key, bytes: key.byteCount, countMax: Self.topologiesMax)
        return topology
    }
}
