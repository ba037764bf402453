/// A list of ``FieldEdit``s of one message type, with their names resolved.
public final class EditPlan<Input>: Sendable {
    private let program: EditProgram
    private let functions: [@Sendable ([Value], Input) -> Value?]
    private let codes: [@Sendable (inout Message, Input) -> Void]

    /// Traps on a path that the type does not have, which every test detects.
    public init(_ edits: [FieldEdit<Input>], of type: MessageType) {
        var compiler: Compiler = Compiler()
        compiler.add(edits, of: type)
        program = EditProgram(compiler.tables)
        functions = compiler.functions
        codes = compiler.codes
    }

    @inline(__always)
    func apply(to tree: inout Message, _ input: Input) {
        program.run(0..<program.count, on: &tree, { functions[$0]($1, input) }, { codes[$0](&$1, input) })
    }

    private struct Compiler {
        var tables: EditProgram.Tables = EditProgram.Tables()
        var functions: [@Sendable ([Value], Input) -> Value?] = []
        var codes: [@Sendable (inout Message, Input) -> Void] = []

        mutating func add(_ edits: [FieldEdit<Input>], of type: MessageType) {
            for edit in edits {
                switch edit {
                case .set(let name, let source): add(.set, name, source, of: type)
                case .fill(let name, let source): add(.fill, name, source, of: type)
                case .append(let name, let source): add(.append, name, source, of: type)
                case .appendNew(let name, let inner): descend(.appendNew, type.fields(along: name)[...], inner, type)
                case .each(let path, let inner): descend(.each, type.fields(along: path)[...], inner, type)
                case .within(let path, let inner): descend(.within, type.fields(along: path)[...], inner, type)
                case .when(let condition, let inner):
                    let operand: Int32 = tables.conditions.add(ConditionPlan(condition, of: type))
                    add(EditProgram.Step(code: .when, operand: operand)) { $0.add(inner, of: type) }
                case .code(let body): add(EditProgram.Step(code: .code, operand: codes.add(body))) { _ in }
                }
            }
        }

        private mutating func add(_ step: EditProgram.Step, children: (inout Compiler) -> Void) {
            let index: Int = Int(tables.steps.add(step))
            children(&self)
            tables.steps[index].end = Int32(tables.steps.count)
        }

        private mutating func add(
            _ code: EditProgram.Code, _ name: String, _ source: FieldEdit<Input>.Source, of type: MessageType
        ) {
            guard let field = type.field(name) else { preconditionFailure("\(type.name) has no field \(name)") }
            var step: EditProgram.Step = EditProgram.Step(code: code, number: UInt8(field.number))
            switch source {
            case .value(let value): step.operand = tables.values.add(value)
            case .message(let message): step.operand = tables.values.add(.message(message.encoded))
            case .computed(let paths, let function):
                step.operand = functions.add(function)
                step.isComputed = true
                tables.arguments.append(FieldPaths(paths, in: type))
            }
            add(step) { _ in }
        }

        private mutating func descend(
            _ code: EditProgram.Code, _ path: ArraySlice<Field>, _ edits: [FieldEdit<Input>], _ type: MessageType
        ) {
            guard let field = path.first else { return add(edits, of: type) }
            guard let inner = field.type else { preconditionFailure("\(field.name) of \(type.name) is no message") }
            add(EditProgram.Step(code: code, number: UInt8(field.number))) {
                $0.descend(code, path.dropFirst(), edits, inner)
            }
        }
    }
}

/// The interpreter of an ``EditPlan``. It is not generic in the input, so that it needs no specialization.
private final class EditProgram: Sendable {
    enum Code: UInt8 { case set, fill, append, appendNew, each, within, when, code }

    /// The steps are a tree in prefix order.
    struct Step {
        let code: Code
        var number: UInt8 = 0
        var isComputed: Bool = false
        /// An index in the array for its code or its source.
        var operand: Int32 = 0
        /// The index after its last child.
        var end: Int32 = 0
    }

    struct Tables {
        var steps: [Step] = []
        var values: [Value?] = []
        /// One for each computed value.
        var arguments: [FieldPaths] = []
        var conditions: [ConditionPlan] = []
    }

    private let tables: Tables

    init(_ tables: Tables) { self.tables = tables }

    var count: Int { tables.steps.count }

    func run(
        _ range: Range<Int>, on tree: inout Message, _ compute: (Int, [Value]) -> Value?,
        _ call: (Int, inout Message) -> Void
    ) {
        var index: Int = range.lowerBound
        while index < range.upperBound {
            let step: Step = tables.steps[index]
            let children: Range<Int> = index + 1..<Int(step.end)
            let number: Int = Int(step.number)
            index = children.upperBound
            switch step.code {
            case .fill where tree.fieldNumbers.contains(number): break
            case .each where !tree.fieldNumbers.contains(number): break
            case .set, .fill: tree[number] = value(step, tree, compute)
            case .append:
                guard let value = value(step, tree, compute) else { break }
                tree.append(number, value)
            case .appendNew: tree.append(number) { run(children, on: &$0, compute, call) }
            case .each, .within:
                tree.modify(number, creates: step.code == .within) { run(children, on: &$0, compute, call) }
            case .when:
                guard tables.conditions[Int(step.operand)].holds(for: tree) else { break }
                run(children, on: &tree, compute, call)
            case .code: call(Int(step.operand), &tree)
            }
        }
    }

    private func value(_ step: Step, _ tree: Message, _ compute: (Int, [Value]) -> Value?) -> Value? {
        let operand: Int = Int(step.operand)
        guard step.isComputed else { return tables.values[operand] }
        return compute(operand, tables.arguments[operand].values(of: tree))
    }
}

extension Message {
    /// The same message as bytes, which are copied when an object with it is written.
    fileprivate var encoded: Message {
        let bytes: [UInt8] = ObjectCodec.bytes(self)
        return Message(bytes, EncodedPart(type.index, 0..<bytes.count))
    }
}
