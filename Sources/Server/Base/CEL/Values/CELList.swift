internal import Wire

/// A list: values that an expression created, or data whose items are converted on access.
public struct CELList: Sendable {
    private enum Storage: Sendable {
        /// - Parameter merged: The schema of a list with type set or map to which values were added.
        case values([CELValue], merged: SchemaNode?)
        case data([Value], SchemaNode?)
    }

    private let storage: Storage
    private(set) var depth: Int = 1

    init(_ values: [CELValue], merged node: SchemaNode? = nil) {
        storage = .values(values, merged: node)
        depth = 1 + values.reduce(0) { max($0, $1.depth) }
    }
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
        try EvaluationError.charge(steps: 1 + count)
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
        let others = try KeyedItems(other.items(), node)
        for item in try items() {
            var isThere = false
            for index in try others.indices(like: item) where !isThere { isThere = try item.equals(others.all[index]) }
            if !isThere { return false }
        }
        return true
    }

    /// Concatenates two lists. For a set, duplicates are omitted. For a map, items with the same key are replaced.
    func adding(_ other: CELList) throws(EvaluationError) -> CELList {
        let own = try items()
        guard let node = merged else { return CELList(own + (try other.items())) }
        var items = try KeyedItems(own, node)
        for item in try other.items() {
            if let place = try items.indices(like: item).last {
                items.all[place] = item
            } else {
                try items.append(item)
            }
        }
        return CELList(items.all, merged: node)
    }

    /// The items of a set or a map list, indexed by key.
    private struct KeyedItems {
        var all: [CELValue] = []
        private var byHash: [Int: [Int]] = [:]
        private let node: SchemaNode

        init(_ items: [CELValue], _ node: SchemaNode) throws(EvaluationError) {
            self.node = node
            for item in items { try append(item) }
        }

        mutating func append(_ item: CELValue) throws(EvaluationError) {
            byHash[try hash(CELList.key(of: item, node)), default: []].append(all.count)
            all.append(item)
        }

        /// The items with the same key as `item`, in ascending order.
        func indices(like item: CELValue) throws(EvaluationError) -> [Int] {
            let key = try CELList.key(of: item, node)
            var found: [Int] = []
            for index in byHash[try hash(key)] ?? [] where try CELList.key(of: all[index], node).equals(key) {
                found.append(index)
            }
            return found
        }

        /// Equal for equal keys. Only strings and numbers contribute.
        private func hash(_ key: CELValue) throws(EvaluationError) -> Int {
            var parts = [key]
            if node.listType == .map, case .list(let list) = key { parts = try list.items() }
            var hasher = Hasher()
            for part in parts {
                try EvaluationError.charge(steps: 4 + part.textBytes / 64)
                if case .string(let text) = part { hasher.combine(text) } else { hasher.combine(part.asDouble) }
            }
            return hasher.finalize()
        }
    }
}
