internal import Wire

extension SchemaCheck {
    /// Validates the fields of an object or the items of a list against their schemas.
    mutating func checkInside(_ value: Value, _ node: SchemaNode, _ old: Value?) {
        switch value {
        case .map(let map): checkFields(map, node, old)
        case .list(let list):
            guard let items = node.items else { return }
            let former = FormerItems(old, node)
            for (index, item) in list.enumerated() where !report.isFull {
                descend(.index(index)) { $0.check(item, items, old: former?.item(like: item)) }
            }
        default: break
        }
    }

    private mutating func checkFields(_ map: ValueMap, _ node: SchemaNode, _ old: Value?) {
        var former: ValueMap?
        if case .map(let map)? = old { former = map }
        if let others = node.additionalProperties {
            for entry in map.entries where node.property(entry.key) == nil && !report.isFull {
                descend(.field(entry.key)) { $0.check(entry.value, others, old: former?[entry.key]) }
            }
        } else if node.forbidsAdditionalProperties {
            for entry in map.entries where node.property(entry.key) == nil && !report.isFull {
                report.forbidden(entry.key)
            }
        }
        guard node.hasProperties else { return }
        for entry in map.entries {
            guard let property = node.property(entry.key) else { continue }
            descend(.field(entry.key)) { $0.check(entry.value, property, old: former?[entry.key]) }
        }
    }

    private enum Step {
        case field(String), index(Int)
    }

    private mutating func descend(_ step: Step, _ body: (inout SchemaCheck) -> Void) {
        switch step {
        case .field(let name): report.enter(name)
        case .index(let index): report.enter(index)
        }
        body(&self)
        report.leave()
    }
}

/// The items of a list before an update, by key. Only lists of type map have any.
struct FormerItems {
    private let keys: [String]
    private var items: [[Value]: Value] = [:]

    init?(_ old: Value?, _ node: SchemaNode) {
        guard case .list(let list)? = old, node.listType == .map else { return nil }
        keys = node.listMapKeys
        guard Budget.spend(steps: list.count * (5 + keys.count)) else { return nil }
        // Of several items with one key, the first counts.
        for item in list.reversed() { if let key = key(of: item) { items[key] = item } }
    }

    func item(like item: Value) -> Value? { key(of: item).flatMap { items[$0] } }

    /// Nil unless the item has a scalar for each key.
    private func key(of item: Value) -> [Value]? {
        guard case .map(let map) = item else { return nil }
        let values: [Value] = keys.compactMap { name in
            switch map[name] {
            case nil, .null?, .list?, .map?: nil
            case let scalar?: scalar
            }
        }
        return values.count == keys.count ? values : nil
    }
}

extension SchemaNode.Kind {
    /// The type names in JSON Schema; empty if any type is valid.
    var typeNames: [String] {
        switch self {
        case .any: []
        case .object: ["object"]
        case .array: ["array"]
        case .string: ["string"]
        case .integer: ["integer"]
        case .number: ["number"]
        case .boolean: ["boolean"]
        case .intOrString: ["integer", "string"]
        }
    }
}

extension SchemaNode {
    /// The format, if this type supports it.
    var format: String? {
        for case .format(let format) in keywords {
            let isKnown =
                switch kind {
                case .any, .string, .intOrString: TextFormat.isKnown(format)
                case .integer: format == "int32" || format == "int64"
                case .number: format == "float" || format == "double"
                default: false
                }
            return isKnown ? format : nil
        }
        return nil
    }

    /// Whether the type or the format limits the range of a number.
    var checksRange: Bool { kind == .integer || kind == .number }
}

extension SchemaKeyword {
    /// `anyOf`, `oneOf`, `allOf` or `not`, which are evaluated first.
    var isAlternative: Bool {
        switch self {
        case .anyOf, .oneOf, .allOf, .not: true
        default: false
        }
    }

    var isFormat: Bool {
        if case .format = self { true } else { false }
    }

    /// Whether Kubernetes reports the keyword after errors in the items or fields of `value`.
    func comesAfterItems(in value: Value) -> Bool {
        switch (self, value) {
        case (.minItems, .list), (.maxItems, .list), (.enumeration, .list), (.required, .map): true
        default: false
        }
    }
}

extension Value {
    /// The steps of one pass over the value, without the values inside it.
    var passSteps: Int {
        switch self {
        case .string(let text): text.utf8.count / 32
        case .list(let list): list.count
        case .map(let map): map.count
        default: 0
        }
    }

    var isNull: Bool {
        if case .null = self { true } else { false }
    }

    var isInt: Bool {
        if case .int = self { true } else { false }
    }

    var isNumber: Bool {
        switch self {
        case .int, .double: true
        default: false
        }
    }

    func isMultiple(of factor: Double) -> Bool {
        if case .int(let number) = self, let whole = Int64(exactly: factor.rounded(.towardZero)), whole > 0 {
            return number % whole == 0
        }
        guard let number = Double(self), factor > 0 else { return false }
        let quotient = factor < 1 ? 1 / factor * number : number / factor
        return abs(quotient - quotient.rounded()) < 1e-9
    }
}
