internal import Wire

/// The cost of calls, computed as in cel-go and Kubernetes' libraries.
enum CallCost {
    /// A fraction of a text's length, rounded up.
    private static func traversal(_ size: Cost, _ factor: Double = 0.1) -> Cost { size.scaled(factor) }

    static func before(_ name: String, _ values: [CELValue]) -> Cost {
        guard let first = values.first else { return 1 }
        let second = values.count > 1 ? values[1] : .null
        // Only some calls count the characters of their arguments.
        var one: Cost { Cost(first.size) }
        var other: Cost { Cost(second.size) }
        switch name {
        case "_==_", "_!=_", "_<_", "_<=_", "_>_", "_>=_":
            return first.isConstantInSize ? 1 : traversal(Cost(min(first.size, second.size)))
        case "_+_":
            switch first {
            case .string, .bytes: return traversal(one + other)
            case .list: return Cost(1 + (one + other).value / 10)  // it is copied here
            default: return 1
            }
        case "startsWith", "endsWith", "bytes", "jsonpatch.escapeKey", "strings.quote", "format", "url", "lowerAscii",
            "upperAscii",
            "substring", "trim", "cidr", "isIP", "isCIDR", "quantity", "isQuantity", "semver", "isSemver":
            return traversal(one)
        case "string":
            if case .bytes = first { return traversal(one) }
            return 1
        case "ip":
            if case .cidr = first { return 1 }
            return traversal(one)
        case "@in":
            if case .list = second { return other }
            return 1
        case "matches", "find", "findAll": return traversal(one + 1) * traversal(other, 0.25)
        case "contains": return traversal(one) * traversal(other)
        case "replace": return traversal(one, 0.2) + growth(first, second, values)
        case "split", "ip.isCanonical": return traversal(one, 0.2)
        case "isSorted", "sum", "max", "min", "indexOf", "lastIndexOf", "sort", "flatten", "reverse", "slice":
            return elements(of: first)
        case "distinct": return one * elements(of: first)
        case "sets.contains", "sets.intersects": return one * other + 1
        case "sets.equivalent": return one * other * 2 + 1
        case "lists.range":
            if case .int(let count) = first { return Cost(count) }
            return 1
        case "join":
            guard case .list(let list) = first, let items = try? list.items() else { return 1 }
            let separators: Cost = values.count > 1 ? one * other : 0
            return traversal(items.reduce(separators) { $0 + Cost($1.size) }, 0.2)
        case "containsIP", "containsCIDR": return traversal(one * 3) + 1
        // So that one expression can ask twice.
        case "check": return 350_000
        case "fieldSelector", "labelSelector": return traversal(other) + traversal(other, 0.5) * 50 + 10
        case "validate":
            guard case .format(let format) = first else { return 1 }
            return traversal(other + 1) * traversal(Cost(format.patternSize), 0.25)
        default: return 1
        }
    }

    /// The part of the cost that depends on the result.
    static func after(_ name: String, _ result: CELValue) -> Cost { name == "format" ? Cost(result.size / 10) : 0 }

    /// The maximum growth of a text by a replacement. An empty text matches between all characters.
    private static func growth(_ text: CELValue, _ old: CELValue, _ values: [CELValue]) -> Cost {
        guard values.count > 2, values[2].size > old.size else { return 0 }
        let times = Cost(old.size == 0 ? text.size + 1 : text.size / old.size)
        return traversal(times * Cost(values[2].size))
    }

    private static func elements(of value: CELValue) -> Cost {
        switch value {
        case .string: traversal(Cost(value.size))
        case .list(let list):
            ((try? list.items()) ?? []).reduce(0) { (sum: Cost, item: CELValue) -> Cost in
                if case .string = item { return sum + traversal(Cost(item.size)) }
                return sum + 1
            }
        default: 1
        }
    }
}

extension CELValue {
    /// Whether the cost is independent of the size of the value.
    fileprivate var isConstantInSize: Bool {
        switch self {
        case .quantity, .ip, .cidr, .url, .semver, .format, .authorization, .decision: true
        default: false
        }
    }
}

extension CallCost {
    /// The steps of a call that its cost leaves out, for the ``Budget``.
    static func steps(_ name: String, _ values: [CELValue]) -> Int {
        switch values.first {
        case .string(let text)?:
            guard text.utf8.count > 64, scanning.contains(name) else { return 1 }
            return text.utf8.count * (32 + (values.count > 1 ? values[1].textBytes : 0)) / 256
        case .list(let list)? where name != "size":
            // A list that an expression has built can contain the same long string many times.
            return list.created?.reduce(list.count / 8) { $0 + $1.textBytes / 64 } ?? 1
        default: return 1
        }
    }

    /// These decode the whole string, and may compare their argument with it at each position.
    private static let scanning: Set<String> = ["charAt", "indexOf", "lastIndexOf", "replace", "split", "substring"]
}
