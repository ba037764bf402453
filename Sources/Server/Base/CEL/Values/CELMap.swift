internal import Wire

/// Fields whose values are computed when they are first read.
protocol LazyFields: Sendable {
    var names: [String] { get }
    /// Returns nil if there is no such field.
    func value(_ name: String) throws(EvaluationError) -> CELValue?
    /// Whether there is such a field, and not only a value in its place.
    func has(_ name: String) throws(EvaluationError) -> Bool
}

extension LazyFields {
    func has(_ name: String) throws(EvaluationError) -> Bool { try value(name) != nil }
}

/// A map, or an object with fields: values that an expression created, or data whose fields are converted on access.
public struct CELMap: Sendable {
    /// A key for lookups. Equal numbers of different types are the same key.
    private enum Key: Hashable, Sendable {
        case bool(Bool), int(Int64), uint(UInt64), string(String)

        init(_ value: CELValue) throws(EvaluationError) {
            switch value {
            case .bool(let bool): self = .bool(bool)
            case .int(let int): self = .int(int)
            case .uint(let uint): self = Int64(exactly: uint).map(Key.int) ?? .uint(uint)
            case .double(let double):
                guard let int = Int64(exactly: double) else { throw EvaluationError("unsupported key type: double") }
                self = .int(int)
            case .string(let text): self = .string(text)
            default: throw EvaluationError("unsupported key type: \(value.type.plainName)")
            }
        }
    }

    private enum Storage: Sendable {
        case values([Key: Int], [(key: CELValue, value: CELValue)])
        /// - Parameter hasFields: Whether its keys are field names, as escaped in expressions. Then null is the same as
        ///   no value.
        case data(ValueMap, SchemaNode?, hasFields: Bool)
        case lazy(any LazyFields)
    }

    private var storage: Storage
    private(set) var depth: Int = 1

    init() { storage = .values([:], []) }

    init(_ data: ValueMap, _ node: SchemaNode?, isResource: Bool) {
        storage = .data(data, node, hasFields: node.map { isResource || $0.additionalProperties == nil } ?? false)
    }

    init(fields: [String: CELValue]) {
        let entries = fields.sorted { $0.key < $1.key }
        storage = .values(
            Dictionary(uniqueKeysWithValues: entries.enumerated().map { (.string($1.key), $0) }),
            entries.map { (.string($0.key), $0.value) })
    }

    /// Creates a map whose values are computed when they are read.
    init(_ fields: any LazyFields) { storage = .lazy(fields) }

    /// The values of a map that an expression created; nil for other maps.
    var created: [CELValue]? { if case .values(_, let entries) = storage { entries.map(\.value) } else { nil } }

    var count: Int {
        switch storage {
        case .values(_, let entries): entries.count
        case .data(let map, _, _): map.count
        case .lazy(let fields): fields.names.count
        }
    }

    /// Adds an entry. Returns false if the key exists.
    mutating func insert(_ key: CELValue, _ value: CELValue) throws(EvaluationError) -> Bool {
        guard case .values(var index, var entries) = storage else { return false }
        let place = try Key(key)
        guard index[place] == nil else { return false }
        storage = .values([:], [])  // so that both are changed in place
        depth = max(depth, value.depth + 1)
        index[place] = entries.count
        entries.append((key, value))
        storage = .values(index, entries)
        return true
    }

    /// Returns the value of a key; nil if it does not exist.
    func value(_ key: CELValue) throws(EvaluationError) -> CELValue? {
        switch storage {
        case .values(let index, let entries): return index[try Key(key)].map { entries[$0].value }
        case .data, .lazy:
            guard case .string(let name) = key else { return nil }
            return try field(name)
        }
    }

    func contains(_ key: CELValue) throws(EvaluationError) -> Bool {
        if case .lazy(let fields) = storage, case .string(let name) = key { return try fields.has(name) }
        return try value(key) != nil
    }

    /// Returns the value of a field by its name in expressions.
    ///
    /// - Parameter unescaped: The name without escapes, if the caller has it.
    func field(_ name: String, unescaped: String? = nil) throws(EvaluationError) -> CELValue? {
        if case .lazy(let fields) = storage { return try fields.value(name) }
        guard case .data(let map, let node, let hasFields) = storage else { return try value(.string(name)) }
        let plain = hasFields ? unescaped ?? FieldName.unescaped(name) : name
        guard let value = map[plain] else { return nil }
        if hasFields, case .null = value { return nil }
        return try CELValue(value, node?.field(plain))
    }

    func keys() -> [CELValue] {
        _ = Budget.spend(steps: count)
        return switch storage {
        case .values(_, let entries): entries.map(\.key)
        case .data(let map, _, _): map.entries.map { .string($0.key) }
        case .lazy(let fields): fields.names.map(CELValue.string)
        }
    }

    func entries() throws(EvaluationError) -> [(key: CELValue, value: CELValue)] {
        try EvaluationError.charge(steps: count)
        switch storage {
        case .values(_, let entries): return entries
        case .data(let map, let node, let hasFields):
            var entries: [(key: CELValue, value: CELValue)] = []
            for entry in map.entries where !hasFields || entry.value != .null {
                entries.append((.string(entry.key), try CELValue(entry.value, node?.field(entry.key))))
            }
            return entries
        case .lazy(let fields):
            var entries: [(key: CELValue, value: CELValue)] = []
            for name in fields.names { entries.append((.string(name), try fields.value(name) ?? .null)) }
            return entries
        }
    }

    func equals(_ other: CELMap) throws(EvaluationError) -> Bool {
        guard count == other.count else { return false }
        for (key, value) in try entries() {
            guard let present = try other.value(key), try present.equals(value) else { return false }
        }
        return true
    }
}
