internal import Wire

/// A list: values that an expression created, or data whose items are converted on access.
public struct CELList: Sendable {
    private enum Storage: Sendable {
        /// - Parameter merged: The schema of a list with type set or map to which values were added.
        case values([CELValue], merged: SchemaNode?)
        case data([Value], SchemaNode?)
    }

    private let storage: Storage

    init(_ values: [CELValue], merged node: SchemaNode? = nil) { storage = .values(values, merged: node) }
    init(_ data: [Value], _ node: SchemaNode?) { storage = .data(data, node) }

    /// The items of a list that an expression created; nil for other lists.
    var created: [CELValue]? { if case .values(let values, _) = storage { values } else { nil } }

    var count: Int {
        switch storage {
        case .values(let values, _): values.count
        case .data(let data, _): data.count
        }
    }

    /// - Parameter index: Must be within the bounds of the list.
    func item(_ index: Int) throws(EvaluationError) -> CELValue {
        switch storage {
        case .values(let values, _): return values[index]
        case .data(let data, let node): return try CELValue(data[index], node?.items)
        }
    }

    func items() throws(EvaluationError) -> [CELValue] {
        if case .values(let values, _) = storage { return values }
        var items: [CELValue] = []
        items.reserveCapacity(count)
        for index in 0..<count { items.append(try item(index)) }
        return items
    }

    func contains(_ value: CELValue) throws(EvaluationError) -> Bool {
        for index in 0..<count where try item(index).equals(value) { return true }
        return false
    }

    // MARK: Lists that Kubernetes merges

    /// The schema of a list with type set or map; nil for other lists.
    private var merged: SchemaNode? {
        switch storage {
        case .values(_, let node): node
        case .data(_, let node): node?.listType == .set || node?.listType == .map ? node : nil
        }
    }

    /// The values of an item's key fields. For a set, the item itself.
    private static func key(of item: CELValue, _ node: SchemaNode) throws(EvaluationError) -> CELValue {
        guard node.listType == .map, case .map(let map) = item else { return item }
        var keys: [CELValue] = []
        for name in node.listMapKeys { keys.append(try map.field(FieldName.escaped(name) ?? name) ?? .null) }
        return .list(CELList(keys))
    }

    /// Sets and maps are compared without regard to order.
    func equals(_ other: CELList) throws(EvaluationError) -> Bool {
        guard count == other.count else { return false }
        guard let node = merged else {
            for index in 0..<count where try !item(index).equals(try other.item(index)) { return false }
            return true
        }
        if node.listType == .set {
            for item in try items() where try !other.contains(item) { return false }
            return true
        }
        let others = try other.items()
        for item in try items() {
            let key = try Self.key(of: item, node)
            var isThere = false
            for other in others where try Self.key(of: other, node).equals(key) {
                if try item.equals(other) { isThere = true }
            }
            if !isThere { return false }
        }
        return true
    }

    /// Concatenates two lists. For a set, duplicates are omitted. For a map, items with the same key are replaced.
    func adding(_ other: CELList) throws(EvaluationError) -> CELList {
        var all = try items()
        guard let node = merged else { return CELList(all + (try other.items())) }
        for item in try other.items() {
            let key = try Self.key(of: item, node)
            var place: Int?
            for (index, present) in all.enumerated() where try Self.key(of: present, node).equals(key) {
                place = index
            }
            if let place { all[place] = item } else { all.append(item) }
        }
        return CELList(all, merged: node)
    }
}
