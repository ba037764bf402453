/// The estimated cost of a call without its arguments, and the size of its result.
///
/// - Source: apiserver/pkg/cel/library/cost.go; cel-go's checker/cost.go, ext/lists.go and ext/sets.go.
struct FunctionCost {
    typealias Estimate = CostEstimator.Estimate

    var cost = CostRange.one
    /// nil if it follows from the type or is unknown.
    var size: CostRange?
    var elements: CostEstimator.ElementSizes?

    func union(_ other: FunctionCost) -> FunctionCost {
        var both = self
        both.cost = cost.union(other.cost)
        both.size = size.map { one in other.size.map(one.union) ?? one } ?? other.size
        both.elements = other.elements ?? elements
        return both
    }
}

extension FunctionCost {
    /// - Parameter values: The arguments. For `a.f(b)`, `a` is the first.
    init(_ name: String, _ overload: Function.Overload, _ values: [Estimate]) {
        self.init()
        guard let first = values.first else { return }
        let (one, other) = (first.size, values.count > 1 ? values[1].size : .unknown)
        switch name {
        case "check": cost = CostRange(350_000)
        case "fieldSelector", "labelSelector":
            cost = CostRange(10) + other.scaled(0.1) + other.scaled(0.5).scaled(50)
        case "isSorted", "sum", "max", "min", "indexOf", "lastIndexOf": cost = Self.traversal(of: first)
        case "url", "jsonpatch.escapeKey", "lowerAscii", "upperAscii", "substring", "trim":
            (cost, size) = (one.scaled(0.1), one)
        case "replace": (cost, size) = (one.scaled(0.2), Self.replaced(one, other, with: values[2].size))
        case "split":
            (cost, size) = (one.scaled(0.2), CostRange(0, one.max))
            if values.count > 2, case .int(let count)? = values[2].literal {
                size = CostRange(0, UInt64(bitPattern: count))
            }
        case "join":
            let joined = Self.joined(first, separator: values.count > 1 ? other : nil)
            (cost, size) = (joined.scaled(0.1), joined)
        case "find", "findAll": (cost, size) = (Self.search(one, other), CostRange(0, one.max))
        case "ip" where overload.isMember: break
        case "ip", "cidr", "isIP", "isCIDR", "quantity", "isQuantity", "semver", "isSemver": cost = one.scaled(0.1)
        case "ip.isCanonical": cost = one.scaled(0.2)
        case "containsIP", "containsCIDR":
            cost = name == "containsIP" ? CostRange(1, 4) : CostRange(3, 7)
            if overload.arguments[1] == .string { cost = cost + other.scaled(0.1) }
        case "validate": cost = other.scaled(0.1).scaled(0.25 * Double(NamedFormat.patternSizeMax))
        case "sets.contains", "sets.intersects": cost = .one + one * other
        case "sets.equivalent": cost = .one + (one * other).scaled(2)
        case "slice", "flatten", "lists.range", "reverse", "distinct", "sort":
            self = Self.newList(name, values)
        default: self = Self.standard(name, overload, values)
        }
    }

    /// The functions that cel-go estimates itself.
    private static func standard(_ name: String, _ overload: Function.Overload, _ values: [Estimate]) -> FunctionCost {
        var (cost, size): (CostRange, CostRange?) = (.one, nil)
        var elements: CostEstimator.ElementSizes?
        let (one, other) = (values[0].size, values.count > 1 ? values[1].size : .unknown)
        let isText = [.string, .bytes].contains(overload.arguments[0])
        switch name {
        case "_==_" where hasFixedCost(values): break
        case "_==_" where values.allSatisfy({ $0.type == .opaque(.format) }): cost = CostRange(1, 7)
        case "_==_" where values.allSatisfy({ $0.type == .opaque(.url) }):
            cost = CostRange(1, values[1].knownSize?.max ?? 1).scaled(0.1)
        case "_==_", "_!=_": cost = comparison(one, other)
        case "_<_", "_<=_", "_>_", "_>=_": if isText { cost = comparison(one, other) }
        case "_+_":
            let isList = overload.arguments[0].isListType
            guard isText || isList else { return FunctionCost() }
            (cost, size) = (isList ? .one : (one + other).scaled(0.1), one + other)
            if let first = values[0].elements, let second = values[1].elements { elements = first.union(second) }
        case "format": cost = one.scaled(0.1)
        // A size of 2^64 wraps around in cel-go.
        case "bytes" where overload.arguments[0] == .string:
            (cost, size) = (one.scaled(0.1), CostRange(one.min, one.max &* 4))
        case "strings.quote": (cost, size) = (one.scaled(0.1), CostRange(one.min &+ 2, one.max &* 2 &+ 2))
        case "string" where overload.arguments[0] == .bytes:
            (cost, size) = (one.scaled(0.1), CostRange(one.min / 4, one.max))
        case "startsWith", "endsWith": cost = other.scaled(0.1)
        case "@in": if overload.arguments[1].isListType { cost = other }
        // As a function, matches(a, b) has the cost of one step.
        case "matches": if overload.isMember { cost = search(one, other) }
        case "contains": cost = one.scaled(0.1) * other.scaled(0.1)
        default: break
        }
        return FunctionCost(cost: cost, size: size, elements: elements)
    }

    // MARK: Texts

    private static func hasFixedCost(_ values: [Estimate]) -> Bool {
        guard case .opaque(let type) = values[0].type, values[1].type == values[0].type else { return false }
        return type != .url && type != .format
    }

    private static func comparison(_ one: CostRange, _ other: CostRange) -> CostRange {
        let most = min(one.max, other.max)
        return CostRange(most > 0 ? 1 : 0, most).scaled(0.1)
    }

    private static func search(_ text: CostRange, _ pattern: CostRange) -> CostRange {
        (text + .one).scaled(0.1) * pattern.scaled(0.25)
    }

    /// Returns the size after a replacement of the shortest texts with the longest ones, and the other way round.
    private static func replaced(_ text: CostRange, _ old: CostRange, with new: CostRange) -> CostRange {
        func count(_ size: UInt64, _ old: UInt64) -> UInt64 { size / old + (size % old == 0 ? 0 : 1) }
        let (most, least): (UInt64, UInt64)
        if old.min == 0 {
            most = ((text + .one) * new + text).max
        } else if new.max <= old.min {
            most = text.max
        } else {
            most = CostRange.multiply(count(text.max, old.min), new.max)
        }
        if old.max == 0 {
            least = ((text + .one) * new + text).min
        } else if old.max <= new.min {
            least = text.min
        } else {
            least = CostRange.multiply(count(text.min, old.max), new.min)
        }
        return CostRange(least, most)
    }

    // MARK: Lists

    private static func traversal(of value: Estimate) -> CostRange {
        guard let item = value.type.parameters.first else { return value.size.scaled(0.1) }
        guard item == .string || item == .bytes else { return value.size }
        return value.size * (.one + (value.place.items.size ?? .unknown).scaled(0.1))
    }

    private static func joined(_ list: Estimate, separator: CostRange?) -> CostRange {
        let texts = list.type.parameters.isEmpty ? .zero : list.size * (list.place.items.size ?? .unknown)
        let count = CostRange(max(list.size.min, 1) - 1, max(list.size.max, 1) - 1)
        return texts + (separator.map { $0 * count } ?? .zero)
    }

    /// The functions that copy a list.
    private static func newList(_ name: String, _ values: [Estimate]) -> FunctionCost {
        func number(_ index: Int, or other: UInt64) -> UInt64 {
            guard values.count > index, case .int(let number)? = values[index].literal else { return other }
            return UInt64(max(0, number))
        }
        let size = values[0].size
        switch name {
        case "slice": return copy(CostRange(number(2, or: size.max) &- number(1, or: 0)))
        case "flatten": return copy(size, Double(values.count > 1 ? number(1, or: .max) : 1))
        case "lists.range": return copy(CostRange(number(0, or: .max)))
        case "distinct": return copy(size * size, 2)
        case "sort": return sorting(values[0])
        default: return copy(size)
        }
    }

    /// The cost of sorting a list by these keys.
    static func sorting(_ keys: Estimate) -> FunctionCost {
        let isNumber = [.int, .uint, .double, .bool, .duration, .timestamp].contains { keys.type == .list($0) }
        return copy(keys.size * keys.size, isNumber ? 2 : 2.1)
    }

    private static func copy(_ size: CostRange, _ factor: Double = 1) -> FunctionCost {
        FunctionCost(cost: size.scaled(factor) + CostRange(11), size: size)
    }
}

extension CELType {
    fileprivate var isListType: Bool { if case .list = self { true } else { false } }
}
