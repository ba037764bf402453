internal import Wire

/// The default value of a field, written as a literal in the tables.
struct Default: Sendable, ExpressibleByStringLiteral, ExpressibleByIntegerLiteral,
    ExpressibleByBooleanLiteral
{
    let value: Value

    init(_ value: Value) { self.value = value }
    init(stringLiteral text: String) { value = .string(text) }
    init(integerLiteral number: Int) { value = .int(Int64(number)) }
    init(booleanLiteral bool: Bool) { value = .bool(bool) }

    /// An empty message.
    static func empty<View: MessageView>(_ view: View.Type) -> Default {
        Default(.message(Message(View.messageType)))
    }
}

/// The defaults of one message type: values for absent fields, then edits.
struct TypeDefaults: Sendable {
    let type: MessageType
    let values: [(name: String, value: Value)]
    let then: [FieldEdit<Void>]
    /// The only field that the edits read and change; nil if there are several.
    var field: String?
}

/// Declares the defaults of a type: values, and edits that follow them.
func defaults<View: MessageView>(
    _ view: View.Type, _ values: KeyValuePairs<String, Default> = [:], edits: [FieldEdit<Void>] = []
) -> TypeDefaults {
    TypeDefaults(type: View.messageType, values: values.map { (name: $0.key, value: $0.value.value) }, then: edits)
}

/// Declares defaults that a nested message has only in one field.
func defaults<View: MessageView>(_ view: View.Type, in field: String, edits: [FieldEdit<Void>]) -> TypeDefaults {
    TypeDefaults(type: View.messageType, values: [], then: [.each(field, edits)], field: field)
}

/// Declares the defaults of a type: values, and a function that runs after them.
func defaults<View: MessageView>(
    _ view: View.Type, _ values: KeyValuePairs<String, Default> = [:], then: @escaping @Sendable (inout View) -> Void
) -> TypeDefaults {
    defaults(view, values, edits: [.view { (view: inout View, _) in then(&view) }])
}

/// The defaults of a message type and its nested types, computed once for each type.
///
/// Types without defaults in themselves or in nested types have no plan, so they are not visited.
final class DefaultPlan: @unchecked Sendable {  // written only while the table of plans is created
    private struct Content {
        var values: [(number: Int, value: Value)] = []
        var then: [(edits: EditPlan<Void>, field: Int?)] = []
        /// By the number of their field.
        var children: [DefaultPlan?] = []
        /// The messages that have defaults even if they are absent.
        var filled = FieldNumbers()
    }

    private var content = Content()

    /// The memory that a default takes until the write ends. `{}` in a body can become a whole container.
    private static let defaultBytes: Int = 768

    /// Sets the defaults of a message and its nested messages. O(fields with defaults).
    ///
    /// - Parameter old: The same message in the stored object. Parts that it has too already have their defaults.
    func apply(to message: inout Message, replacing old: Message? = nil) {
        let content = content  // one access, since exclusivity is checked at run time
        let present = message.fieldNumbers
        for (number, value) in content.values where !present.contains(number) { message[number] = value }
        for (edits, field) in content.then {
            if let old, let field, message.hasSame(field, as: old) { continue }
            message.apply(edits)
        }
        let numbers = message.fieldNumbers
        let added = numbers.count - present.count
        guard added <= 0 || Budget.spend(steps: 10 * added, bytes: Self.defaultBytes * added) else { return }
        for number in numbers.union(content.filled) where number < content.children.count {
            guard let plan = content.children[number], let field = message.type.field(number) else { continue }
            if let old, numbers.contains(number), message.hasSame(number, as: old) {
                // Later comparisons with the stored part take constant time.
                if !field.isList { message[number] = old[number] }
                continue
            }
            plan.descend(into: field, of: &message, replacing: old?[number])
        }
    }

    private func descend(into field: Field, of message: inout Message, replacing old: Value?) {
        func stored(_ value: Value?) -> Message? { if case .message(let message)? = value { message } else { nil } }
        if field.isList {
            var elements: ArraySlice<Value> = if case .list(let list)? = old { list[...] } else { [] }
            message.modifyElements(field.number) {
                if Budget.spend(steps: 2) { apply(to: &$0, replacing: stored(elements.popFirst())) }
            }
        } else if !field.isMap {
            message.modifyMessage(field.number, orEmpty: field.presence == .optional ? nil : field.type) {
                apply(to: &$0, replacing: stored(old))
            }
        }
    }

    /// Returns the plans of all types with defaults in themselves or in nested types.
    static func plans(_ tables: [TypeDefaults]) -> [MessageType: DefaultPlan] {
        var plans: [MessageType: DefaultPlan] = [:]
        for table in tables {
            let plan = plans[table.type] ?? DefaultPlan()
            plan.content.values += table.values.map { (table.type.knownField($0).number, $1) }
            if !table.then.isEmpty {
                plan.content.then.append(
                    (EditPlan(table.then, of: table.type), table.field.map { table.type.knownField($0).number }))
            }
            plans[table.type] = plan
        }
        for type in Schema.messageTypes where type.roundsAmounts {
            let amounts = type.fields.filter { $0.isMap && $0.kind == .quantity }
            if amounts.isEmpty { continue }
            let plan = plans[type] ?? DefaultPlan()
            let rounding: [FieldEdit<Void>] = amounts.map { field in
                .when(
                    .test(field.name) { $0.isFinerThanMilli },
                    [.code { message, _ in message.roundAmounts(field.number) }])
            }
            plan.content.then.append((EditPlan(rounding, of: type), nil))
            plans[type] = plan
        }
        addHolders(to: &plans)
        for (type, plan) in plans {
            for field in type.fieldsByNumber {
                guard let child = field.type.flatMap({ plans[$0] }) else { continue }
                plan.content.children +=
                    Array(repeating: nil, count: field.number - plan.content.children.count) + [child]
                if field.presence != .optional, !field.isList, !field.isMap { plan.content.filled.insert(field.number) }
            }
        }
        for (type, plan) in plans { plan.skipMessagesThatStayEmpty(of: type) }
        return plans
    }

    private func skipMessagesThatStayEmpty(of type: MessageType) {
        var filled = FieldNumbers()
        for number in content.filled {
            guard var empty = type.field(number)?.type.map(Message.init) else { continue }
            content.children[number]?.apply(to: &empty)
            if !empty.isEmpty { filled.insert(number) }
        }
        content.filled = filled
    }

    /// Adds a plan for each type that contains one with a plan.
    private static func addHolders(to plans: inout [MessageType: DefaultPlan]) {
        var grew = true
        while grew {
            grew = false
            for type in Schema.messageTypes where plans[type] == nil {
                guard type.fields.contains(where: { $0.type.map { plans[$0] != nil } ?? false })
                else { continue }
                plans[type] = DefaultPlan()
                grew = true
            }
        }
    }
}

extension MessageType {
    /// Kubernetes rounds only the core group's lists of resources. A device's amounts are exact.
    fileprivate var roundsAmounts: Bool {
        name.hasPrefix("kubernetes.core.v1.") && name != "kubernetes.core.v1.NodeAllocatableResourceClaimStatus"
    }
}

extension Message {
    /// Rounds resource amounts up to a thousandth.
    fileprivate mutating func roundAmounts(_ number: Int) {
        guard case .map(let amounts)? = self[number] else { return }
        var rounded = amounts
        for entry in amounts.entries where entry.value.isFinerThanMilli {
            guard let quantity = Quantity(entry.value) else { continue }
            rounded[entry.key] = .string(
                Quantity(milli: Int(quantity.milliunits), format: quantity.format).text)
        }
        self[number] = .map(rounded)
    }
}

extension Value {
    /// Whether a quantity has digits after a thousandth. Its canonical text then ends in `n`, `u` or a negative
    /// exponent.
    fileprivate var isFinerThanMilli: Bool {
        guard case .string(let text) = self, let last = text.utf8.last else { return false }
        if last == UInt8(ascii: "n") || last == UInt8(ascii: "u") { return true }
        guard last == UInt8(ascii: "6") || last == UInt8(ascii: "9") else { return false }
        return text.hasSuffix("e-6") || text.hasSuffix("e-9")
    }
}
