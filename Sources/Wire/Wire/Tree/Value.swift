/// A node of an object's tree: the value of a field, or an element of a list or map.
///
/// A field's ``FieldKind`` determines its values: quantities and durations are `.string` in
/// canonical form, times `.timestamp`, int-or-string `.int` or `.string`, raw JSON `.bytes`,
/// items `.list` of `.string`. Custom resources, which have no schema of messages, are trees of
/// `.null`, `.bool`, `.int`, `.double`, `.string`, `.list` and `.map`.
public enum Value: Hashable, Sendable {
    case null
    case bool(Bool)
    case int(Int64)
    case double(Double)
    case string(String)
    case bytes([UInt8])
    case timestamp(Timestamp)
    case message(Message)
    case list([Value])
    case map(ValueMap)

    /// Whether this is the zero value of protobuf and Go. A field that does not distinguish empty from absent never
    /// holds one.
    public var isZero: Bool {
        switch self {
        case .null: true
        case .bool(let value): !value
        case .int(let value): value == 0
        case .double(let value): value == 0
        case .string(let value): value.isEmpty
        case .bytes(let value): value.isEmpty
        case .timestamp: false
        case .message(let value): value.isEmpty
        case .list(let value): value.isEmpty
        case .map(let value): value.isEmpty
        }
    }

    var isNull: Bool { if case .null = self { true } else { false } }

    var isCollection: Bool {
        switch self {
        case .list, .map: true
        default: false
        }
    }

    /// The synthesized function would copy both values, and compare bytes one at a time.
    public static func == (a: Value, b: Value) -> Bool {
        switch b {
        case .null: a.isNull
        case .bool(let other): if case .bool(let one) = a { one == other } else { false }
        case .int(let other): if case .int(let one) = a { one == other } else { false }
        case .double(let other): if case .double(let one) = a { one == other } else { false }
        case .string(let other): if case .string(let one) = a { one == other } else { false }
        case .bytes(let other): if case .bytes(let one) = a { one.hasSameBytes(as: other) } else { false }
        case .timestamp(let other): if case .timestamp(let one) = a { one == other } else { false }
        case .message(let other): if case .message(let one) = a { one == other } else { false }
        case .list(let other): if case .list(let one) = a { one == other } else { false }
        case .map(let other): if case .map(let one) = a { one == other } else { false }
        }
    }
}

/// A map with string keys, sorted by the keys' bytes, as Kubernetes writes maps.
public struct ValueMap: Hashable, Sendable {
    public struct Entry: Hashable, Sendable {
        public let key: String
        public var value: Value
    }

    /// Empty while the map is ``stored``.
    private var own: [Entry] = []
    /// Nil after the first change.
    private(set) var stored: StoredMap?

    public var entries: [Entry] { stored?.entries ?? own }

    public init() {}

    init(_ stored: StoredMap) { self.stored = stored }

    public static func == (a: ValueMap, b: ValueMap) -> Bool { a.isKnownToEqual(b) || a.entries == b.entries }

    public func hash(into hasher: inout Hasher) { hasher.combine(entries) }

    /// Whether stored bytes show that both are the same.
    func isKnownToEqual(_ other: ValueMap) -> Bool {
        stored?.isKnownToEqual(other) ?? other.stored?.isKnownToEqual(self) ?? false
    }

    /// Must precede each change.
    @inline(__always)
    private mutating func detach() {
        guard let stored else { return }
        own = stored.entries
        self.stored = nil
    }

    /// Adds entries in any order. The last of several with the same key is kept. Sorts at most once, while setting
    /// them one by one would move the others each time.
    ///
    /// - Returns: The indices in `added` of keys that existed before, ascending.
    @discardableResult
    mutating func add(_ added: [Entry]) -> [Int] {
        detach()
        if own.isEmpty, let sorted = Self.sorted(few: added) {
            own = sorted
            return []
        }
        let isAscending = added.indices.dropFirst().allSatisfy { added[$0 - 1].key.precedes(added[$0].key) }
        if isAscending, let first = added.first, own.last?.key.precedes(first.key) ?? true {
            if own.isEmpty { own = added } else { own += added }
            return []
        }
        let isThere = TextSet(entries.map(\.key))
        let order = added.indices.sorted {
            let (a, b) = (added[$0].key, added[$1].key)
            return a == b ? $0 < $1 : a.precedes(b)
        }
        let repeated = zip(order, order.dropFirst()).filter { added[$0].key == added[$1].key }
            .map(\.1).filter { !isThere.contains(added[$0].key) }.sorted()
        let all = entries + order.map { added[$0] }
        own = ValueMap.merged(all, at: entries.count)
        return repeated
    }

    /// Sorts the members of a usual JSON object in place; nil if there are many, or two with the same key.
    private static func sorted(few entries: [Entry]) -> [Entry]? {
        guard entries.count <= 24 else { return nil }
        var sortedCount = 1
        while sortedCount < entries.count, entries[sortedCount - 1].key.precedes(entries[sortedCount].key) {
            sortedCount += 1
        }
        guard sortedCount < entries.count else { return entries }
        var heads = InlineArray<24, UInt64>(repeating: 0)
        for index in entries.indices { heads[index] = entries[index].key.head }
        var entries = entries
        for end in sortedCount..<entries.count {
            var index = end
            while index > 0 {
                if heads[index - 1] != heads[index] {
                    if heads[index - 1] < heads[index] { break }
                } else {
                    if entries[index - 1].key.precedes(entries[index].key) { break }
                    if entries[index - 1].key == entries[index].key { return nil }
                }
                heads.swapAt(index - 1, index)
                entries.swapAt(index - 1, index)
                index -= 1
            }
        }
        return entries
    }

    /// Merges two sorted runs. The second begins at an index; its entries replace equal ones of the first.
    private static func merged(_ all: [Entry], at middle: Int) -> [Entry] {
        var out: [Entry] = []
        out.reserveCapacity(all.count)
        var (low, high) = (0, middle)
        while low < middle || high < all.count {
            let isLow = low < middle && (high == all.count || !all[high].key.precedes(all[low].key))
            let next = all[isLow ? low : high]
            if isLow { low += 1 } else { high += 1 }
            if out.last?.key == next.key { out[out.count - 1] = next } else { out.append(next) }
        }
        return out
    }

    /// `entries` must be sorted, and each key there once.
    init(sorted entries: [Entry]) { own = entries }

    /// Sorts `entries`. The last of several with the same key is kept.
    public init(_ entries: some Sequence<(key: String, value: Value)>) {
        add(entries.map { Entry(key: $0.key, value: $0.value) })
    }

    public var isEmpty: Bool { stored == nil && own.isEmpty }
    public var count: Int { entries.count }

    /// The value of a key, or nil. Setting nil removes the key. O(log n) to find, O(n) to insert.
    public subscript(key: String) -> Value? {
        get {
            let entries = entries
            let index = Self.position(of: key, in: entries)
            return index < entries.count && entries[index].key == key ? entries[index].value : nil
        }
        set {
            detach()
            let index = own.last?.key.precedes(key) ?? true ? own.count : Self.position(of: key, in: own)
            let isThere = index < own.count && own[index].key == key
            if isThere == (newValue == nil) { Budget.visit(own.count - index) }
            switch (isThere, newValue) {
            case (true, let value?): own[index].value = value
            case (true, nil): own.remove(at: index)
            case (false, let value?): own.insert(Entry(key: key, value: value), at: index)
            case (false, nil): break
            }
        }
    }

    /// Sets or, for nil, removes the values of distinct keys. Many changes take one pass.
    mutating func update(_ changes: [(key: String, value: Value?)]) {
        guard changes.count > 16 else {
            for (key, value) in changes { self[key] = value }
            return
        }
        let keys = TextSet(changes.map(\.key))
        detach()
        own.removeAll { keys.contains($0.key) }
        add(changes.compactMap { key, value in value.map { Entry(key: key, value: $0) } })
    }

    func mapValues(_ change: (Value) -> Value) -> ValueMap {
        ValueMap(sorted: entries.map { Entry(key: $0.key, value: change($0.value)) })
    }

    /// Calls `body` to change each value in place. Removes an entry if `body` returns false.
    public mutating func updateEach(_ body: (_ key: String, inout Value) -> Bool) {
        detach()
        var keptCount = 0
        for index in own.indices {
            guard body(own[index].key, &own[index].value) else { continue }
            if keptCount != index { own.swapAt(keptCount, index) }
            keptCount += 1
        }
        own.removeLast(own.count - keptCount)
    }

    /// The index of the first entry whose key is not less than `key`.
    private static func position(of key: String, in entries: [Entry]) -> Int {
        key.withBytes { key in
            var low = 0
            var high = entries.count
            while low < high {
                let middle = (low + high) / 2
                let order = entries[middle].key.withBytes { $0.compare(key) }
                if order == 0 { return middle }
                if order < 0 { low = middle + 1 } else { high = middle }
            }
            return low
        }
    }
}

extension String {
    /// Compares UTF-8 bytes, as Go does.
    public func precedes(_ other: String) -> Bool {
        withBytes { one in other.withBytes { one.compare($0) < 0 } }
    }

    /// The first eight bytes, padded with zeros. Texts with different heads are in the order of those.
    fileprivate var head: UInt64 {
        withBytes { bytes in
            if bytes.endIndex >= 8 { return bytes.cursor.nextWord.byteSwapped }
            var head: UInt64 = 0
            for index in 0..<bytes.endIndex { head |= UInt64(bytes[index]) &<< UInt64(56 - 8 * index) }
            return head
        }
    }
}
