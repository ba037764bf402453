internal import Wire

/// The bindings of type variables while an expression is checked.
struct Unifier {
    private var known: [Int: CELType] = [:]
    private var count = 0
    /// The earlier bindings that the current assignment has replaced.
    private var replaced: [(number: Int, type: CELType?)] = []

    /// Spends for one node of a type. Types share their parts, so a short expression can have a huge or a deep type.
    private static func visit(_ depth: Int, bytes: Int = 0) -> Bool {
        // Each level can lead through several variables.
        if depth > 8 * InputLimits.depthMax { Budget.exceed(.depth) }
        return Budget.spend(steps: 1, bytes: bytes)
    }

    mutating func newVariable() -> CELType {
        count += 1
        return .variable(count)
    }

    /// Returns the type with all known type variables replaced.
    ///
    /// - Parameter isFinal: Whether to replace unknown type variables with `dyn`.
    func resolved(_ type: CELType, isFinal: Bool = false, depth: Int = 0) -> CELType {
        guard Self.visit(depth, bytes: 48) else { return .error }
        switch type {
        case .variable(let number):
            guard let found = known[number] else { return isFinal ? .dyn : type }
            return resolved(found, isFinal: isFinal, depth: depth + 1)
        case .list(let item): return .list(resolved(item, isFinal: isFinal, depth: depth + 1))
        case .map(let key, let value):
            return .map(
                resolved(key, isFinal: isFinal, depth: depth + 1), resolved(value, isFinal: isFinal, depth: depth + 1))
        case .optional(let value): return .optional(resolved(value, isFinal: isFinal, depth: depth + 1))
        case .type(let value): return .type(resolved(value, isFinal: isFinal, depth: depth + 1))
        default: return type
        }
    }

    /// Returns whether a value of one type can be used where the other is required. If so, records the resulting
    /// bindings.
    mutating func assign(_ one: CELType, _ other: CELType) -> Bool { assign([one], [other]) }

    mutating func assign(_ ones: [CELType], _ others: [CELType]) -> Bool {
        guard ones.count == others.count else { return false }
        replaced.removeAll(keepingCapacity: true)
        for (one, other) in zip(ones, others) where !unify(one, other, 0) {
            for (number, type) in replaced.reversed() { known[number] = type }
            return false
        }
        return true
    }

    private mutating func bind(_ number: Int, to type: CELType) {
        replaced.append((number, known.updateValue(type, forKey: number)))
    }

    private mutating func unify(_ one: CELType, _ other: CELType, _ depth: Int) -> Bool {
        guard Self.visit(depth) else { return true }
        switch (one, other) {
        case (.variable(let one), .variable(let other)) where one == other: return true
        case (_, .variable(let number)): return substitute(one, for: number, depth + 1)
        case (.variable(let number), _): return substitute(other, for: number, depth + 1)
        case (.dyn, _), (_, .dyn), (.error, _), (_, .error): return true
        case (.null, _): return other.isNullable
        case (_, .null): return one.isNullable
        case (.type, .type): return true
        case (.list(let one), .list(let other)), (.optional(let one), .optional(let other)):
            return unify(one, other, depth + 1)
        case (.map(let key, let value), .map(let otherKey, let otherValue)):
            return unify(key, otherKey, depth + 1) && unify(value, otherValue, depth + 1)
        default: return one == other
        }
    }

    private mutating func substitute(_ type: CELType, for number: Int, _ depth: Int) -> Bool {
        if let present = known[number] {
            guard present == type || unify(type, present, depth) else { return false }
            let general = Unifier.moreGeneral(type, present)
            if !refers(general, to: number) { bind(number, to: general) }
            return true
        }
        if refers(type, to: number) { return resolved(type) == .variable(number) }
        bind(number, to: type)
        return true
    }

    private func refers(_ type: CELType, to number: Int, depth: Int = 0) -> Bool {
        guard Self.visit(depth) else { return true }
        if case .variable(let other) = type {
            return other == number || known[other].map { refers($0, to: number, depth: depth + 1) } ?? false
        }
        return type.parameters.contains { refers($0, to: number, depth: depth + 1) }
    }

    /// Returns the more general of two compatible types.
    static func moreGeneral(_ one: CELType, _ other: CELType) -> CELType {
        isMoreGeneral(one, other) ? one : other
    }

    private static func isMoreGeneral(_ one: CELType, _ other: CELType) -> Bool {
        switch (one, other) {
        case (.dyn, _), (.variable, _): true
        case (_, .dyn), (_, .variable): false
        case (.type, .type): true
        default:
            one.parameters.isEmpty || one.parameters.count != other.parameters.count
                ? one == other
                : zip(one.parameters, other.parameters).allSatisfy { isMoreGeneral($0, $1) }
        }
    }
}

extension CELType {
    /// Whether null is assignable to this type.
    fileprivate var isNullable: Bool {
        switch self {
        case .null, .object, .opaque, .optional, .duration, .timestamp: true
        default: false
        }
    }
}
