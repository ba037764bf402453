/// The bindings of type variables while an expression is checked.
struct Unifier {
    private var known: [Int: CELType] = [:]
    private var count = 0

    mutating func newVariable() -> CELType {
        count += 1
        return .variable(count)
    }

    /// Returns the type with all known type variables replaced.
    ///
    /// - Parameter isFinal: Whether to replace unknown type variables with `dyn`.
    func resolved(_ type: CELType, isFinal: Bool = false) -> CELType {
        switch type {
        case .variable(let number):
            guard let found = known[number] else { return isFinal ? .dyn : type }
            return resolved(found, isFinal: isFinal)
        case .list(let item): return .list(resolved(item, isFinal: isFinal))
        case .map(let key, let value):
            return .map(resolved(key, isFinal: isFinal), resolved(value, isFinal: isFinal))
        case .optional(let value): return .optional(resolved(value, isFinal: isFinal))
        case .type(let value): return .type(resolved(value, isFinal: isFinal))
        default: return type
        }
    }

    /// Returns whether a value of one type can be used where the other is required. If so, records the resulting
    /// bindings.
    mutating func assign(_ one: CELType, _ other: CELType) -> Bool {
        var attempt = self
        guard attempt.unify(one, other) else { return false }
        self = attempt
        return true
    }

    mutating func assign(_ ones: [CELType], _ others: [CELType]) -> Bool {
        guard ones.count == others.count else { return false }
        var attempt = self
        for (one, other) in zip(ones, others) where !attempt.unify(one, other) { return false }
        self = attempt
        return true
    }

    private mutating func unify(_ one: CELType, _ other: CELType) -> Bool {
        switch (one, other) {
        case (.variable(let one), .variable(let other)) where one == other: return true
        case (_, .variable(let number)): return substitute(one, for: number)
        case (.variable(let number), _): return substitute(other, for: number)
        case (.dyn, _), (_, .dyn), (.error, _), (_, .error): return true
        case (.null, _): return other.isNullable
        case (_, .null): return one.isNullable
        case (.type, .type): return true
        case (.list(let one), .list(let other)), (.optional(let one), .optional(let other)): return unify(one, other)
        case (.map(let key, let value), .map(let otherKey, let otherValue)):
            return unify(key, otherKey) && unify(value, otherValue)
        default: return one == other
        }
    }

    private mutating func substitute(_ type: CELType, for number: Int) -> Bool {
        if let present = known[number] {
            guard present == type || unify(type, present) else { return false }
            let general = Unifier.moreGeneral(type, present)
            if !refers(general, to: number) { known[number] = general }
            return true
        }
        if refers(type, to: number) { return resolved(type) == .variable(number) }
        known[number] = type
        return true
    }

    private func refers(_ type: CELType, to number: Int) -> Bool {
        if case .variable(let other) = type {
            return other == number || known[other].map { refers($0, to: number) } ?? false
        }
        return type.parameters.contains { refers($0, to: number) }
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
