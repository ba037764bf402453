internal import Wire

/// The cost of calls, computed as in cel-go and Kubernetes' libraries.
enum CallCost {
    /// A fraction of a text's length, rounded up.
    private static func traversal(_ size: Int, _ factor: Double = 0.1) -> Int {
        Int((Double(size) * factor).rounded(.up))
    }

    private static func search(_ text: CELValue, _ pattern: CELValue) -> Int {
        traversal(text.size + 1) * traversal(pattern.size, 0.25)
    }

    static func before(_ name: String, _ values: [CELValue]) -> Int {
        guard let first = values.first else { return 1 }
        let second = values.count > 1 ? values[1] : .null
        switch name {
        case "_==_", "_!=_", "_<_", "_<=_", "_>_", "_>=_":
            return first.isConstantInSize ? 1 : traversal(min(first.size, second.size))
        case "_+_":
            switch first {
            case .string, .bytes: return traversal(first.size + second.size)
            case .list(let list): return 1 + (list.count + second.size) / 10  // it is copied here
            default: return 1
            }
        case "startsWith", "endsWith", "bytes", "jsonpatch.escapeKey", "strings.quote", "format", "url", "lowerAscii",
            "upperAscii",
            "substring", "trim", "cidr", "isIP", "isCIDR", "quantity", "isQuantity", "semver", "isSemver":
            return traversal(first.size)
        case "string":
            if case .bytes = first { return traversal(first.size) }
            return 1
        case "ip":
            if case .cidr = first { return 1 }
            return traversal(first.size)
        case "@in":
            if case .list(let list) = second { return list.count }
            return 1
        case "matches", "find", "findAll": return search(first, second)
        case "contains": return traversal(first.size) * traversal(second.size)
        case "replace": return traversal(first.size, 0.2) + growth(first, second, values)
        case "split", "ip.isCanonical": return traversal(first.size, 0.2)
        case "isSorted", "sum", "max", "min", "indexOf", "lastIndexOf", "sort", "distinct", "flatten", "reverse",
            "slice":
            return (name == "distinct" ? first.size : 1) * elements(of: first)
        case "sets.contains", "sets.intersects": return 1 + first.size * second.size
        case "sets.equivalent": return 1 + 2 * first.size * second.size
        case "lists.range":
            if case .int(let count) = first { return Int(clamping: count) }
            return 1
        case "join":
            guard case .list(let list) = first, let items = try? list.items() else { return 1 }
            return traversal(items.reduce(0) { $0 + $1.size } + items.count * (values.count > 1 ? second.size : 0), 0.2)
        case "containsIP", "containsCIDR": return traversal(first.size * 3) + 1
        // So that one expression can ask twice.
        case "check": return 350_000
        case "fieldSelector", "labelSelector": return 10 + traversal(second.size) + 50 * traversal(second.size, 0.5)
        case "validate":
            guard case .format(let format) = first else { return 1 }
            return traversal(second.size + 1) * traversal(format.patternSize, 0.25)
        default: return 1
        }
    }

    /// The part of the cost that depends on the result.
    static func after(_ name: String, _ result: CELValue) -> Int { name == "format" ? result.size / 10 : 0 }

    /// The maximum growth of a text by a replacement. An empty text matches between all characters.
    private static func growth(_ text: CELValue, _ old: CELValue, _ values: [CELValue]) -> Int {
        guard values.count > 2, values[2].size > old.size else { return 0 }
        let times = old.size == 0 ? text.size + 1 : text.size / old.size
        return traversal(times.multipliedReportingOverflow(by: values[2].size).partialValue)
    }

    private static func elements(of value: CELValue) -> Int {
        switch value {
        case .string: traversal(value.size)
        case .list(let list):
            ((try? list.items()) ?? []).reduce(0) { sum, item in
                if case .string = item { return sum + traversal(item.size) }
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
