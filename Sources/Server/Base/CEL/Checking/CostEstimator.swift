/// Estimates the cost of an expression before it runs, as cel-go and Kubernetes do.
///
/// Whether a definition is valid depends on the estimate. So it is the same one, also where it looks arbitrary.
///
/// - Source: cel-go's checker/cost.go; apiextensions-apiserver/pkg/apiserver/schema/cel/compilation.go.
struct CostEstimator {
    /// Where the schema describes a value. Kubernetes takes the maximum size from there.
    enum Place {
        /// Nowhere: an expression computes the value.
        case none
        /// - Parameter shape: nil if the schema does not have the value.
        case schema(Shape?)
        /// The keys of a map, which count as empty.
        case keys

        var size: CostRange? {
            switch self {
            case .none, .schema(nil): nil
            case .schema(let shape?): CostRange(0, shape.countMax)
            case .keys: .zero
            }
        }

        /// The items of a list in the schema.
        var items: Place {
            switch self {
            case .none: .none
            case .schema(let shape): .schema(shape?.items)
            case .keys: .schema(nil)
            }
        }
    }

    /// The sizes of keys and values in a list or map that an expression computes.
    struct ElementSizes {
        let isList: Bool
        let key: CostRange
        let value: CostRange

        func union(_ other: ElementSizes) -> ElementSizes {
            ElementSizes(isList: isList, key: key.union(other.key), value: value.union(other.value))
        }
    }

    /// The estimated cost of an expression, and what is known about the size of its value.
    struct Estimate {
        var cost: CostRange
        var type = CELType.dyn
        var place = Place.none
        /// Number of characters, items or entries; nil if it is unknown.
        var knownSize: CostRange?
        var elements: ElementSizes?
        /// The value of a literal.
        var literal: CELValue?

        var size: CostRange { knownSize ?? .unknown }
    }

    private struct Variable {
        let name: String
        let place: Place
        var size: CostRange?
        var elements: ElementSizes?
    }

    private let root: Shape?
    private var variables: [Variable] = []

    /// - Parameter shape: The schema of the validated value; nil if sizes are unknown.
    init(_ shape: Shape?) { root = shape }

    mutating func estimate(_ expression: Expression) -> Estimate {
        var estimate =
            switch expression.kind {
            case .literal(let value): literal(value)
            case .identifier(let name): identifier(name, expression.type)
            case .select(let operand, let field, let isTest, let isOptional):
                select(operand, field, isTest: isTest, isOptional: isOptional, expression.type)
            case .call(let name, let target, let arguments): call(name, target, arguments, expression)
            case .list(let elements, _): list(elements.map { self.estimate($0) })
            case .map(let entries): map(entries.map { (self.estimate($0.key), self.estimate($0.value)) })
            case .object(_, let fields):
                Estimate(cost: sum(fields.map { self.estimate($0.value) }) + CostRange(40))
            case .comprehension(let comprehension): self.comprehension(comprehension, expression.type)
            }
        estimate.type = expression.type
        return estimate
    }

    private func sum(_ estimates: [Estimate]) -> CostRange { estimates.reduce(.zero) { $0 + $1.cost } }

    // MARK: Values

    private func literal(_ value: CELValue) -> Estimate {
        // The name of a type is a variable for cel-go.
        if case .type = value { return identifier("", .type(.dyn)) }
        return Estimate(cost: .zero, knownSize: CostRange(UInt64(value.size)), literal: value)
    }

    private func identifier(_ name: String, _ type: CELType) -> Estimate {
        guard let variable = variables.last(where: { $0.name == name }) else {
            return Estimate(cost: .one, place: .schema(root), knownSize: size(at: .schema(root), type))
        }
        return Estimate(
            cost: .one, place: variable.place, knownSize: size(at: variable.place, type) ?? variable.size,
            elements: variable.elements)
    }

    private func size(at place: Place, _ type: CELType) -> CostRange? { place.size ?? (type.isScalar ? .one : nil) }

    private mutating func select(
        _ operand: Expression, _ field: String, isTest: Bool, isOptional: Bool, _ type: CELType
    ) -> Estimate {
        let operand = estimate(operand)
        if isTest { return Estimate(cost: operand.cost, knownSize: .one) }
        if isOptional { return Estimate(cost: operand.cost + .one, knownSize: size(at: .none, type)) }
        let place = part(of: operand.place) { $0.field(field) }
        let cost: CostRange =
            switch operand.type {
            case .map, .object: .one
            default: .zero
            }
        return Estimate(cost: operand.cost + cost, place: place, knownSize: size(at: place, type))
    }

    /// Returns the place of a part of a value. A part of a computed value has the place of the validated value:
    /// Kubernetes ignores the first name of a path, which is that of a variable, and a computed value has no name.
    private func part(of place: Place, _ part: (Shape) -> Shape?) -> Place {
        switch place {
        case .none: ofComputedValues
        case .schema(let shape): .schema(shape.flatMap(part))
        case .keys: .schema(nil)
        }
    }

    private var ofComputedValues: Place { .schema(root?.describesComputedValues == false ? nil : root) }

    private func list(_ elements: [Estimate]) -> Estimate {
        let size = elements.dropFirst().reduce(elements.first?.size ?? .zero) { $0.union($1.size) }
        return Estimate(
            cost: sum(elements) + CostRange(10), knownSize: CostRange(UInt64(elements.count)),
            elements: ElementSizes(isList: true, key: .one, value: size))
    }

    private func map(_ entries: [(key: Estimate, value: Estimate)]) -> Estimate {
        let (keys, values) = (entries.map(\.key), entries.map(\.value))
        return Estimate(
            cost: sum(keys) + sum(values) + CostRange(30), knownSize: CostRange(UInt64(entries.count)),
            elements: ElementSizes(
                isList: false, key: keys.dropFirst().reduce(keys.first?.size ?? .zero) { $0.union($1.size) },
                value: values.dropFirst().reduce(values.first?.size ?? .zero) { $0.union($1.size) }))
    }

    // MARK: Calls

    private mutating func call(
        _ name: String, _ target: Expression?, _ arguments: [Expression], _ expression: Expression
    ) -> Estimate {
        let values = ((target.map { [$0] } ?? []) + arguments).map { estimate($0) }
        let cost = sum(values)
        switch name {
        case "_&&_", "_||_": return Estimate(cost: CostRange(values[0].cost.min, cost.max), knownSize: .one)
        case "_?_:_": return conditional(values[0], values[1], values[2])
        case "dyn":
            return Estimate(cost: cost + .one, knownSize: values[0].knownSize, elements: values[0].elements)
        case "_[_]":
            if case .optional = values[0].type { break }
            let place = part(of: values[0].place) { $0.items }
            return Estimate(
                cost: cost + .one, place: place,
                knownSize: values[0].elements?.value ?? size(at: place, expression.type))
        default: break
        }
        // The estimate covers all functions that the types of the arguments allow.
        var own: FunctionCost?
        for overload in expression.overloads {
            let next = FunctionCost(name, overload, values)
            own = own.map { $0.union(next) } ?? next
        }
        return Estimate(
            cost: cost + (own?.cost ?? .zero), knownSize: own?.size ?? size(at: .none, expression.type),
            elements: own?.elements)
    }

    private func conditional(_ condition: Estimate, _ one: Estimate, _ other: Estimate) -> Estimate {
        var elements: ElementSizes?
        if let first = one.elements, let second = other.elements { elements = first.union(second) }
        return Estimate(
            cost: condition.cost + one.cost.union(other.cost), knownSize: one.size.union(other.size),
            elements: elements)
    }

    // MARK: Comprehensions

    private mutating func comprehension(_ comprehension: Comprehension, _ type: CELType) -> Estimate {
        let range = estimate(comprehension.range)
        let count = variables.count
        defer { variables.removeSubrange(count...) }
        switch comprehension.kind {
        case .bind:
            variables.append(
                Variable(
                    name: comprehension.variables[0], place: range.place, size: range.knownSize,
                    elements: range.elements))
            let body = estimate(comprehension.body)
            return Estimate(
                cost: range.cost + body.cost + CostRange(10), knownSize: body.knownSize, elements: body.elements)
        case .optMap, .optFlatMap: return optional(comprehension, range, type)
        case .sortBy: return sort(comprehension, range)
        default: break
        }
        let element = declare(comprehension.variables, in: range)
        let condition = comprehension.condition.map { estimate($0).cost }
        let body = estimate(comprehension.body)
        // The costs of the expressions that the macro expands to, for each element and once.
        let (step, once): (CostRange, UInt64)
        var value: CostRange?
        switch comprehension.kind {
        case .all: (step, once) = (CostRange(3, (CostRange(3) + body.cost).max), 1)
        case .exists: (step, once) = (CostRange(4, (CostRange(4) + body.cost).max), 1)
        case .existsOne: (step, once) = (body.cost + CostRange(1, 2), 2)
        case .filter: (step, once, value) = (body.cost + CostRange(1, 13), 11, element.size)
        case .transformMap: (step, once) = (Self.step(condition, body.cost + CostRange(3)), 31)
        case .transformMapEntry: (step, once) = (Self.step(condition, body.cost + CostRange(2)), 31)
        default: (step, once, value) = (Self.step(condition, body.cost + CostRange(12)), 11, body.size)
        }
        let isContainer = ![.all, .exists, .existsOne].contains(comprehension.kind)
        return Estimate(
            cost: range.cost + range.size * step + CostRange(once), knownSize: isContainer ? range.size : .one,
            elements: value.map { ElementSizes(isList: true, key: .one, value: CostRange(0, $0.max)) })
    }

    /// Returns the cost of a step that a condition may skip.
    private static func step(_ condition: CostRange?, _ cost: CostRange) -> CostRange {
        condition.map { $0 + CostRange(1, cost.max) } ?? cost
    }

    /// Declares the variables of a macro, and returns the estimate for the first one.
    private mutating func declare(_ names: [String], in range: Estimate) -> Estimate {
        let isList = if let elements = range.elements { elements.isList } else { range.type.isList }
        let value = Variable(
            name: names[names.count - 1], place: part(of: range.place) { $0.items }, size: range.elements?.value)
        // cel-go looks for the indices of a list in the schema, like for a field.
        let keyPlace: Place =
            if case .none = range.place {
                ofComputedValues
            } else if case .schema(let shape?) = range.place, let keys = shape.keys {
                .schema(keys)
            } else if range.type.isMap { .keys } else { .schema(nil) }
        let key = Variable(name: names[0], place: keyPlace, size: range.elements?.key)
        variables += names.count == 2 ? [key, value] : [isList ? value : key]
        let element: CELType =
            switch range.type {
            case .list(let item): item
            case .map(let key, _): key
            default: .dyn
            }
        return identifier(names[0], element)
    }

    /// `a.optMap(x, b)` is `a.hasValue() ? optional.of(cel.bind(x, a.value(), b)) : optional.none()`.
    private mutating func optional(_ comprehension: Comprehension, _ range: Estimate, _ type: CELType) -> Estimate {
        variables.append(Variable(name: comprehension.variables[0], place: .none))
        var body = estimate(comprehension.body)
        body.cost = range.cost + body.cost + CostRange(11)
        if comprehension.kind == .optMap {
            body = Estimate(cost: body.cost + .one, knownSize: size(at: .none, type))
        }
        return conditional(
            Estimate(cost: range.cost + .one), body, Estimate(cost: .one, knownSize: size(at: .none, type)))
    }

    /// `a.sortBy(x, b)` sorts `a` by the list `a.map(x, b)`.
    private mutating func sort(_ comprehension: Comprehension, _ range: Estimate) -> Estimate {
        _ = declare(comprehension.variables, in: range)
        let key = estimate(comprehension.body)
        let keys = Estimate(
            cost: CostRange(12) + range.size * (key.cost + CostRange(12)), type: .list(key.type), knownSize: range.size)
        let sorting = FunctionCost.sorting(keys)
        return Estimate(cost: range.cost + CostRange(11) + keys.cost + sorting.cost, knownSize: sorting.size)
    }
}

extension CELType {
    /// Whether all values have the same size.
    fileprivate var isScalar: Bool {
        switch self {
        case .bool, .double, .duration, .int, .timestamp, .uint: true
        case .optional(let value): value.isScalar
        default: false
        }
    }

    fileprivate var isList: Bool { if case .list = self { true } else { false } }
    fileprivate var isMap: Bool { if case .map = self { true } else { false } }
}
