internal import Wire

/// Rules of a message type as data, which ``CheckPlan`` interprets. They are in the order of Kubernetes' errors.
struct Check: Sendable {
    /// What is asked of a field that is set.
    enum Test: Sendable {
        /// Nothing.
        case any
        /// The rules of its message, or of each message in its list, which then differ in the field `key`.
        case nested(key: String?)
        case oneOf([String])
        case form(Syntax.Check)
        case range(ClosedRange<Int>, detail: String)
        case notAbove(field: String, detail: String)
        case countMax(Int)
        case labels
        /// A rule in Swift, for what data cannot say.
        case value(@Sendable (Value, inout ErrorCollector) -> Void)
    }

    /// What an absent field means. For ``Test/oneOf(_:)`` and ``Test/form(_:)``, an empty text is absent, unless the
    /// field distinguishes the two.
    enum Absence: Sendable {
        case allowed
        case refused(detail: String)
        /// It is tested as zero or as an empty message, unless the field distinguishes those from absent.
        case zero
    }

    typealias Body = @Sendable (Message, inout ErrorCollector) -> Void

    enum Rule: Sendable {
        case field(String, Test, Absence)
        /// Fields that exclude each other. The first that is set must pass the rules of its type.
        case union([UnionMember], none: String, several: String)
        case exactlyOne([String])
        /// A rule in Swift about several fields. It runs if one of `fields` is set, or always if there are none.
        case message(MessageType?, fields: [String], Body)
        case when(FieldCondition, Check)
        /// Checks of each message in a field, at its path.
        case inside(String, Check)
        /// The rules that are declared for the message's type.
        case own
        case guarded(FieldCondition, Check)
        case reading([String], Check)
    }

    let rules: [Rule]

    private init(_ rules: [Rule]) { self.rules = rules }

    private init(_ names: [String], _ test: Test, _ absence: Absence = .allowed) {
        rules = names.map { .field($0, test, absence) }
    }

    /// Several checks that belong together.
    static func all(_ checks: Check...) -> Check { Check(checks.flatMap(\.rules)) }
}

/// The rules of one type.
struct TypeChecks: Sendable {
    let type: MessageType
    let checks: [Check]
}

/// Declares the rules of a type, in the order of errors.
func checks(_ view: any MessageView.Type, _ checks: Check...) -> TypeChecks {
    TypeChecks(type: view.messageType, checks: checks)
}

/// One of several fields that exclude each other.
struct UnionMember: ExpressibleByStringLiteral, Sendable {
    let name: String
    /// Kubernetes' names of the field: in errors about its content, and in those about a second field.
    let (path, refusedPath): (String, String)

    init(_ name: String, path: String? = nil, refusedPath: String? = nil) {
        self.name = name
        self.path = path ?? name
        self.refusedPath = refusedPath ?? name
    }

    init(stringLiteral name: String) { self.init(name) }
}

// MARK: Nested messages

extension Check {
    /// Applies the rules of a nested message, or of each message in a list.
    static func each(_ names: String...) -> Check { Check(names, .nested(key: nil), .zero) }

    /// Applies the rules of each message in a list. After each, checks whether its key is a duplicate.
    static func elements(_ name: String, uniqueBy key: String) -> Check { Check([name], .nested(key: key)) }

    /// Checks a type whose fields exclude each other. The first field that is set, in the order of `members`, must pass
    /// the rules of its type. Others are refused.
    static func union(_ members: [UnionMember], none: String, several: String) -> Check {
        Check([.union(members, none: none, several: several)])
    }

    /// Exactly one of the fields must be set.
    static func exactlyOne(of names: String...) -> Check { Check([.exactlyOne(names)]) }
}

// MARK: Structure

extension Check {
    /// Applies checks only to a message that meets a condition, which is a part of the rule.
    static func when(_ condition: FieldCondition, _ checks: Check...) -> Check {
        Check([.when(condition, Check(checks.flatMap(\.rules)))])
    }

    /// Applies checks to each message in a field, for rules that depend on where a message is. ``own`` adds those of
    /// its type.
    static func inside(_ name: String, _ checks: Check...) -> Check {
        Check([.inside(name, Check(checks.flatMap(\.rules)))])
    }

    static let own: Check = Check([.own])
}

// MARK: Skipping

extension Check {
    /// Skips checks that can find an error only if a condition holds. Debug builds verify that.
    static func guarded(_ condition: FieldCondition, _ check: Check) -> Check { Check([.guarded(condition, check)]) }

    /// Skips these checks in an update that changes none of the paths. Debug builds verify that they read no others.
    func reading(_ paths: String...) -> Check { Check([.reading(paths, self)]) }
}

// MARK: Values

extension Check {
    /// The field must be set.
    static func required(_ name: String, _ detail: String = "") -> Check {
        Check([name], .any, .refused(detail: detail))
    }

    /// The field must be one of `supported`. It may be missing unless it `isRequired`.
    static func oneOf(_ name: String, _ supported: String..., isRequired: Bool = false) -> Check {
        Check([name], .oneOf(supported), isRequired ? .refused(detail: "") : .allowed)
    }

    static func oneOf(_ name: String, _ supported: [String]) -> Check { Check([name], .oneOf(supported)) }

    /// The field must match a syntax. It may be missing unless it `isRequired`.
    static func form(_ name: String, _ syntax: @escaping Syntax.Check, isRequired: Bool = false) -> Check {
        Check([name], .form(syntax), isRequired ? .refused(detail: "") : .allowed)
    }

    /// The same for a field in which an empty text has a meaning of its own.
    static func emptyOrForm(_ name: String, _ syntax: @escaping Syntax.Check) -> Check {
        form(name, { $0.isEmpty ? [] : syntax($0) })
    }

    /// The field must be within a range if it is set. A field that does not distinguish zero from absent is zero.
    static func within(_ name: String, _ range: ClosedRange<Int>, _ detail: String? = nil) -> Check {
        Check([name], .range(range, detail: detail ?? Syntax.rangeProblem(range)), .zero)
    }

    /// The same for a field that may be zero.
    static func zeroOrWithin(_ name: String, _ range: ClosedRange<Int>) -> Check {
        Check([name], .range(range, detail: Syntax.rangeProblem(range)))
    }

    /// The fields must not be below `minimum` if they are set.
    static func atLeast(_ minimum: Int, _ names: String...) -> Check {
        Check(names, .range(minimum...Int.max, detail: "must be greater than or equal to \(minimum)"))
    }

    /// The field must be greater than `limit` if it is set.
    static func above(_ limit: Int, _ name: String, _ detail: String = "must be greater than 0") -> Check {
        Check([name], .range(limit + 1...Int.max, detail: detail))
    }

    /// Numbers of a status that must not exceed another one.
    static func notAbove(_ limit: String, _ names: String..., detail: String) -> Check {
        Check(names, .notAbove(field: limit, detail: detail), .zero)
    }

    /// The list must not be longer than `countMax`.
    static func count(_ name: String, atMost countMax: Int) -> Check { Check([name], .countMax(countMax)) }

    /// The keys and values of labels must be valid.
    static func labels(_ name: String) -> Check { Check([name], .labels) }
}

// MARK: Rules in Swift

extension Check {
    /// A rule with the typed view of the message.
    ///
    /// - Parameter fields: Paths. If there are any, the rule is ``guarded(_:_:)`` by one of them being set.
    static func rule<View: MessageView>(
        _ body: @escaping @Sendable (View, inout ErrorCollector) -> Void, if fields: String...
    ) -> Check {
        Check([.message(View.messageType, fields: fields) { body(View(unchecked: $0), &$1) }])
    }

    /// The same for a rule that several types share.
    static func message(if fields: String..., body: @escaping @Sendable (Message, inout ErrorCollector) -> Void)
        -> Check
    {
        Check([.message(nil, fields: fields, body)])
    }

    /// A rule for the value of a field, if it is set.
    static func field<Content: FieldValue & Sendable>(
        _ name: String, _ body: @escaping @Sendable (Content, inout ErrorCollector) -> Void
    ) -> Check {
        Check([name], .value { value, errors in if let content = Content(value) { body(content, &errors) } })
    }

    /// A rule for a text, if it is not empty.
    static func text(_ name: String, _ body: @escaping @Sendable (String, inout ErrorCollector) -> Void) -> Check {
        field(name) { (text: String, errors) in
            if !text.isEmpty { body(text, &errors) }
        }
    }
}
