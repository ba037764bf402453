/// Fields of an object: those that one manager owns, or those that a write has changed.
///
/// A tree of steps. A step that is a member represents the field itself; it may also have members below it.
public struct FieldSet: Hashable, Sendable {
    struct Node: Hashable, Sendable {
        let step: PathElement
        var isMember: Bool
        var children = FieldSet()
    }

    /// Ascending. Each is a member or has members below it.
    private(set) var nodes: [Node] = []

    public init() {}

    /// The fields of the given paths, each a list of field names.
    public init(paths: [[String]]) {
        for path in paths { insert(path.map(PathElement.init(field:))[...]) }
    }

    /// - Complexity: O(*n* log *n*), whereas adding one set after the other is quadratic.
    init(unionOf sets: ArraySlice<FieldSet>) {
        guard sets.count > 1 else {
            self = sets.first ?? FieldSet()
            return
        }
        self = FieldSet(unionOf: sets.prefix(sets.count / 2)).union(FieldSet(unionOf: sets.dropFirst(sets.count / 2)))
    }

    public var isEmpty: Bool { nodes.isEmpty }

    /// The node of a step, or nil. O(log n).
    subscript(step: PathElement) -> Node? {
        let index = position(of: step)
        return index < nodes.count && nodes[index].step == step ? nodes[index] : nil
    }

    private func position(of step: PathElement) -> Int {
        var (low, high) = (0, nodes.count)
        while low < high {
            let middle = (low + high) / 2
            if nodes[middle].step < step { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private mutating func insert(_ path: ArraySlice<PathElement>) {
        guard let step = path.first else { return }
        let index = position(of: step)
        if index == nodes.count || nodes[index].step != step {
            nodes.insert(Node(step: step, isMember: false), at: index)
        }
        if path.count == 1 { nodes[index].isMember = true } else { nodes[index].children.insert(path.dropFirst()) }
    }

    /// Appends a step, in any order; ``sort()`` must follow the last one. Omits an empty step.
    mutating func append(_ step: PathElement, isMember: Bool, _ children: FieldSet = FieldSet()) {
        if isMember || !children.isEmpty { nodes.append(Node(step: step, isMember: isMember, children: children)) }
    }

    mutating func reserveCapacity(_ count: Int) { nodes.reserveCapacity(count) }

    private var isAscending: Bool {
        nodes.count < 2 || (1..<nodes.count).allSatisfy { nodes[$0 - 1].step < nodes[$0].step }
    }

    /// Sorts the appended steps and merges equal ones.
    mutating func sort() {
        if isAscending { return }
        nodes.sort { $0.step < $1.step }
        if isAscending { return }
        let unsorted = nodes
        nodes.removeAll(keepingCapacity: true)
        var rest = unsorted[...]
        while let first = rest.first {
            let same = rest.prefix { $0.step == first.step }
            let children = same.count == 1 ? first.children : FieldSet(unionOf: same.map(\.children)[...])
            nodes.append(Node(step: first.step, isMember: same.contains(where: \.isMember), children: children))
            rest = rest.dropFirst(same.count)
        }
    }

    /// Calls `body` with the path of each member, as formatted in messages. A member precedes those below it.
    public func forEachPath(_ body: (String) -> Void) { forEachPath(after: "", body) }

    private func forEachPath(after prefix: String, _ body: (String) -> Void) {
        guard Budget.spend(steps: 20 * nodes.count, bytes: 8 * prefix.utf8.count * nodes.count) else { return }
        for node in nodes where node.isMember { body(prefix + node.step.description) }
        for node in nodes where !node.children.isEmpty {
            node.children.forEachPath(after: prefix + node.step.description, body)
        }
    }
}

// MARK: Algebra

extension FieldSet.Node {
    fileprivate func union(_ other: FieldSet.Node) -> FieldSet.Node {
        FieldSet.Node(step: step, isMember: isMember || other.isMember, children: children.union(other.children))
    }
}

extension FieldSet {
    /// Members of either.
    public func union(_ other: FieldSet) -> FieldSet {
        if isEmpty { return other }
        if other.isEmpty { return self }
        var result = FieldSet()
        result.nodes.reserveCapacity(max(nodes.count, other.nodes.count))
        Self.forEachPair(self, other) { one, two in
            switch (one, two) {
            case (let one?, let two?): result.nodes.append(one.union(two))
            case (let node?, nil), (nil, let node?): result.nodes.append(node)
            case (nil, nil): break
            }
        }
        return result
    }

    /// Members of both.
    public func intersection(_ other: FieldSet) -> FieldSet {
        var result = FieldSet()
        for one in nodes {
            guard let two = other[one.step] else { continue }
            result.append(
                one.step, isMember: one.isMember && two.isMember, one.children.intersection(two.children))
        }
        return result
    }

    /// Removes the members of `other`, but keeps those below them.
    ///
    /// - Returns: Whether a member was removed.
    @discardableResult
    public mutating func subtract(_ other: FieldSet) -> Bool {
        remove(other, withChildren: false)
    }

    /// Removes the members of `other` and everything below them.
    public mutating func subtractSubtrees(_ other: FieldSet) { _ = remove(other, withChildren: true) }

    private mutating func remove(_ other: FieldSet, withChildren: Bool) -> Bool {
        if isEmpty || other.isEmpty { return false }
        var hasChanged = false
        var emptied: [Int] = []
        // Each of many small sets may be compared with the same large one.
        let candidates = other.nodes.count > 8 * nodes.count ? nodes.compactMap { other[$0.step] } : other.nodes
        for removed in candidates {
            let index = position(of: removed.step)
            guard index < nodes.count, nodes[index].step == removed.step else { continue }
            if removed.isMember, withChildren {
                emptied.append(index)
                hasChanged = true
                continue
            }
            if removed.isMember, nodes[index].isMember {
                nodes[index].isMember = false
                hasChanged = true
            }
            if nodes[index].children.remove(removed.children, withChildren: withChildren) { hasChanged = true }
            if !nodes[index].isMember, nodes[index].children.isEmpty { emptied.append(index) }
        }
        remove(at: emptied)
        return hasChanged
    }

    /// Removes the nodes at some ascending indices in one pass.
    private mutating func remove(at indices: [Int]) {
        guard var end = indices.first else { return }
        var left = indices[...]
        for index in end..<nodes.count {
            if index == left.first {
                left = left.dropFirst()
            } else {
                nodes.swapAt(end, index)
                end += 1
            }
        }
        nodes.removeLast(indices.count)
    }

    /// Calls `body` with each step that is in at least one of two sets, in order.
    private static func forEachPair(_ a: FieldSet, _ b: FieldSet, _ body: (Node?, Node?) -> Void) {
        var (i, j) = (0, 0)
        while i < a.nodes.count || j < b.nodes.count {
            if j == b.nodes.count || (i < a.nodes.count && a.nodes[i].step < b.nodes[j].step) {
                body(a.nodes[i], nil)
                i += 1
            } else if i == a.nodes.count || b.nodes[j].step < a.nodes[i].step {
                body(nil, b.nodes[j])
                j += 1
            } else {
                body(a.nodes[i], b.nodes[j])
                i += 1
                j += 1
            }
        }
    }
}
