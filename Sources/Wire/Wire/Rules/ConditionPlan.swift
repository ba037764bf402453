/// A ``FieldCondition`` about one message type, with its names resolved.
public final class ConditionPlan: Sendable {
    private enum Code: UInt8 { case isSet, several, some, isOneOf, test, entry, compares, any, all, not }

    /// The steps are a tree in prefix order.
    private struct Step {
        let code: Code
        /// A field's number, or an index in the array for its code.
        var operand: Int32 = 0
        /// The index after its last child.
        var end: Int32 = 0
        /// It holds only for a message with one of these fields; 0 if there are no such fields.
        var needs: UInt64 = 0
    }

    private struct Comparison {
        let first: FieldPaths
        let second: FieldPaths
        let test: @Sendable ([Value], [Value]) -> Bool
    }

    private struct Tables {
        var steps: [Step] = []
        var choices: [[Value]] = []
        var tests: [@Sendable (Value) -> Bool] = []
        var entryTests: [@Sendable (String, Value) -> Bool] = []
        var comparisons: [Comparison] = []
    }

    private let tables: Tables

    /// Traps on a path that the type does not have, which every test detects.
    public init(_ condition: FieldCondition, of type: MessageType) {
        var tables: Tables = Tables()
        Self.add(condition, of: type, to: &tables)
        self.tables = tables
    }

    // MARK: Evaluation

    func holds(for message: Message) -> Bool { holds(at: 0, .message(message), message.fieldNumbers.bits) }

    /// - Parameter present: The fields of `value`, if it is a message.
    @inline(__always)
    private func holds(at index: Int, _ value: Value, _ present: UInt64) -> Bool {
        let step: Step = tables.steps[index]
        if step.needs != 0, step.needs & present == 0 { return false }
        return step.code == .isSet || evaluate(step, at: index, value, present)
    }

    private func evaluate(_ step: Step, at index: Int, _ value: Value, _ present: UInt64) -> Bool {
        let operand: Int = Int(step.operand)
        switch step.code {
        case .isSet: return true
        case .several:
            let given: UInt64 = step.needs & present
            return given.nonzeroBitCount > 1 || value.asMessage?[given.trailingZeroBitCount]?.asList?.count ?? 0 > 1
        case .some:
            return value.asMessage?[operand]?.containsElement {
                holds(at: index + 1, $0, $0.asMessage?.fieldNumbers.bits ?? 0)
            } ?? false
        case .isOneOf: return tables.choices[operand].contains(value)
        case .test: return tables.tests[operand](value)
        case .entry:
            guard case .map(let map)? = value.asMessage?[step.needs.trailingZeroBitCount] else { return false }
            return map.entries.contains { tables.entryTests[operand]($0.key, $0.value) }
        case .compares:
            guard let message = value.asMessage else { return false }
            let comparison: Comparison = tables.comparisons[operand]
            return comparison.test(message.values(at: comparison.first), message.values(at: comparison.second))
        case .not: return !holds(at: index + 1, value, present)
        case .any, .all:
            let decisive: Bool = step.code == .any
            var child: Int = index + 1
            while child < step.end {
                if holds(at: child, value, present) == decisive { return decisive }
                child = Int(tables.steps[child].end)
            }
            return !decisive
        }
    }

    // MARK: Compilation

    private static func add(_ condition: FieldCondition, of type: MessageType, to tables: inout Tables) {
        switch condition {
        case .isSet(let path):
            let fields: [Field] = type.fields(along: path)
            add(fields.dropLast(), Step(code: .isSet, needs: bits(fields.suffix(1))), to: &tables)
        case .several(let names):
            add([], Step(code: .several, needs: bits(names.flatMap(type.fields(along:)))), to: &tables)
        case .some(let path, let inner):
            let fields: [Field] = type.fields(along: path)
            guard let last = fields.last?.type else { preconditionFailure("\(path) of \(type.name) is no message") }
            descend(fields[...], &tables) { add(inner, of: last, to: &$0) }
        case .isOneOf(let path, let values):
            add(type.fields(along: path), Step(code: .isOneOf, operand: tables.choices.add(values)), to: &tables)
        case .test(let path, let test):
            add(type.fields(along: path), Step(code: .test, operand: tables.tests.add(test)), to: &tables)
        case .entry(let path, let test):
            let fields: [Field] = type.fields(along: path)
            let step: Step = Step(code: .entry, operand: tables.entryTests.add(test), needs: bits(fields.suffix(1)))
            add(fields.dropLast(), step, to: &tables)
        case .compares(let first, let second, let test):
            let comparison: Comparison = Comparison(
                first: FieldPaths(first, in: type), second: FieldPaths(second, in: type), test: test)
            add([], Step(code: .compares, operand: tables.comparisons.add(comparison)), to: &tables)
        case .any(let parts): group(.any, parts.flatMap(alternatives), of: type, &tables)
        case .all(let parts): group(.all, parts, of: type, &tables)
        case .not(let inner): group(.not, [inner], of: type, &tables)
        }
    }

    /// Flattens nested alternatives.
    private static func alternatives(_ condition: FieldCondition) -> [FieldCondition] {
        if case .any(let parts) = condition { parts.flatMap(alternatives) } else { [condition] }
    }

    private static func bits(_ fields: some Sequence<Field>) -> UInt64 { fields.reduce(0) { $0 | 1 << $1.number } }

    private static func group(_ code: Code, _ parts: [FieldCondition], of type: MessageType, _ tables: inout Tables) {
        if code != .not, parts.count == 1 { return add(parts[0], of: type, to: &tables) }
        let index: Int = Int(tables.steps.add(Step(code: code)))
        let needs: [UInt64] = parts.map { part in
            let child: Int = tables.steps.count
            add(part, of: type, to: &tables)
            return tables.steps[child].needs
        }
        tables.steps[index].end = Int32(tables.steps.count)
        if code == .any, !needs.contains(0) { tables.steps[index].needs = needs.reduce(0, |) }
        if code == .all { tables.steps[index].needs = needs.first { $0 != 0 } ?? 0 }
    }

    /// Adds a step without children at the end of a path.
    private static func add(_ path: [Field], _ step: Step, to tables: inout Tables) {
        descend(path[...], &tables) { tables in
            var step: Step = step
            step.end = Int32(tables.steps.count + 1)
            tables.steps.append(step)
        }
    }

    private static func descend(_ path: ArraySlice<Field>, _ tables: inout Tables, _ last: (inout Tables) -> Void) {
        guard let field = path.first else { return last(&tables) }
        let index: Int32 = tables.steps.add(Step(code: .some, operand: Int32(field.number), needs: bits([field])))
        descend(path.dropFirst(), &tables, last)
        tables.steps[Int(index)].end = Int32(tables.steps.count)
    }
}

extension Array {
    /// Appends an element and returns its index.
    mutating func add(_ element: Element) -> Int32 {
        append(element)
        return Int32(truncatingIfNeeded: count - 1)
    }
}
