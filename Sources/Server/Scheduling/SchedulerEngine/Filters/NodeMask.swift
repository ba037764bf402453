/// A bit for each index of a ``NodeTable``. The bit of an index without a node means nothing.
struct NodeMask {
    private var words: [UInt64]

    init(repeating bit: Bool, _ table: borrowing NodeTable) {
        words = Array(repeating: bit ? .max : 0, count: table.stride / 64)
    }

    subscript(node: Int) -> Bool {
        get { words[node >> 6] & (1 &<< UInt64(node & 63)) != 0 }
        set { if self[node] != newValue { words[node >> 6] ^= 1 &<< UInt64(node & 63) } }
    }

    mutating func formIntersection(_ other: NodeMask) {
        for index in words.indices { words[index] &= other.words[index] }
    }

    mutating func formUnion(_ other: NodeMask) {
        for index in words.indices { words[index] |= other.words[index] }
    }

    func forEachNode(_ body: (Int) -> Void) {
        for index in words.indices {
            var rest: UInt64 = words[index]
            while rest != 0 {
                body(index * 64 + rest.trailingZeroBitCount)
                rest &= rest - 1
            }
        }
    }
}

// The rules of NodeAffinity, for all nodes at once.
extension NodeTable {
    func mask(ofAffinity demand: NodeDemand) -> NodeMask {
        var found: NodeMask = mask(ofAny: demand.required)
        for label in demand.nodeSelector.sorted {
            found.formIntersection(mask(of: LabelRequirement(label.key, .in, [label.value])))
        }
        if let domain = demand.domain {
            found.formIntersection(mask(of: LabelRequirement(domain.key, .in, domain.value.map { [$0] } ?? [])))
        }
        return found
    }

    /// - Parameter terms: nil for all nodes.
    func mask(ofAny terms: [NodeSelectorTerm]?) -> NodeMask {
        var found: NodeMask = NodeMask(repeating: terms == nil, self)
        for term in terms ?? [] { found.formUnion(mask(of: term)) }
        return found
    }

    func mask(of term: NodeSelectorTerm) -> NodeMask {
        var found: NodeMask = NodeMask(repeating: term.canMatch, self)
        guard term.canMatch else { return found }
        for expression in term.expressions { found.formIntersection(mask(of: expression)) }
        for field in term.fields {
            var accepted: NodeMask = NodeMask(repeating: field.accepts(nodeNamed: nil), self)
            if let node = indexByName[field.values[0]] { accepted[node] = field.accepts(nodeNamed: field.values[0]) }
            found.formIntersection(accepted)
        }
        return found
    }

    private func mask(of requirement: LabelRequirement) -> NodeMask {
        let withoutLabel: Bool = requirement.accepts(nil)
        var found: NodeMask = NodeMask(repeating: withoutLabel, self)
        let byValue: [String: Set<Int32>] = nodeIndex.byLabel[requirement.key] ?? [:]
        let exceptions: [String] =
            requirement.operator == .in || requirement.operator == .notIn
            ? Array(Set(requirement.values)) : byValue.keys.filter { requirement.accepts($0) != withoutLabel }
        for value in exceptions {
            for node in byValue[value] ?? [] { found[Int(node)] = !withoutLabel }
        }
        return found
    }
}
