import APIErrors
internal import Wire

/// The errors found in an object so far, and the current path of the validation.
struct ErrorCollector {
    private enum Step {
        case field(String), index(Int), key(String)
    }

    private(set) var all: [FieldError] = []
    /// Failures of a custom object's CEL rules that are accepted, because an update does not change their values.
    var ratcheted: [FieldError] = []
    /// Whether the validation is in a preferred node affinity, which allows any values.
    var isInPreference: Bool = false
    private var steps: [Step] = []
    let context: ValidationContext
    /// The pod that contains the current path.
    var pod: PodContext = PodContext()

    init(_ context: ValidationContext) {
        self.context = context
        steps.reserveCapacity(8)
    }

    // MARK: Skipped rules

    /// Skips a rule. Debug builds run it, and trap if it finds an error that the stored object does not have.
    @inline(__always)
    func skip<Subject>(for new: Subject, stored: Subject? = nil, _ rule: (Subject, inout ErrorCollector) -> Void) {
        #if DEBUG
            func errors(in subject: Subject) -> [FieldError]? {
                var trial: ErrorCollector = self
                trial.all = []
                return Budget.separate {
                    rule(subject, &trial)
                    return trial.all
                }
            }
            guard let found = errors(in: new), !found.isEmpty, let known = stored.map(errors) ?? [] else { return }
            precondition(Set(found).isSubset(of: known), "a skipped rule reports \(found)")
        #endif
    }

    // MARK: Paths

    /// Runs `body` at a field of the current path, or at nested ones: `spec.template`.
    mutating func at<Result>(_ field: String, _ body: (inout ErrorCollector) -> Result) -> Result {
        steps.append(.field(field))
        defer { steps.removeLast() }
        return body(&self)
    }

    /// Runs `body` at an element of the current path.
    mutating func at<Result>(_ index: Int, _ body: (inout ErrorCollector) -> Result) -> Result {
        steps.append(.index(index))
        defer { steps.removeLast() }
        return body(&self)
    }

    /// Runs `body` at an element of a field.
    mutating func at(_ field: String, _ index: Int, _ body: (inout ErrorCollector) -> Void) {
        at(field) { $0.at(index, body) }
    }

    /// Runs `body` at a key of the current path.
    mutating func at<Result>(key: String, _ body: (inout ErrorCollector) -> Result) -> Result {
        steps.append(.key(key))
        defer { steps.removeLast() }
        return body(&self)
    }

    /// Runs `body` at the list of which the current path is an element.
    mutating func atList(_ body: (inout ErrorCollector) -> Void) {
        let index: Step? = steps.popLast()
        body(&self)
        if let index { steps.append(index) }
    }

    /// Runs `body` for each element of a field, at its path.
    mutating func each<Element>(
        _ field: String, of elements: [Element], _ body: (inout ErrorCollector, Element) -> Void
    ) {
        guard !elements.isEmpty else { return }
        at(field) { errors in
            for (index, element) in elements.enumerated() where Budget.spend(steps: 5) {
                errors.at(index) { body(&$0, element) }
            }
        }
    }

    /// Runs `body` for each message of a list, at its path. The current path must be the list.
    mutating func messages(_ elements: [Value], _ body: (inout ErrorCollector, Message) -> Void) {
        for (index, element) in elements.enumerated() where Budget.spend(steps: 5) {
            guard case .message(let message) = element else { continue }
            at(index) { body(&$0, message) }
        }
    }

    /// Returns the current path as text, with an optional field or `[key]`.
    func path(_ field: String? = nil) -> String {
        guard Budget.spend(steps: steps.count) else { return "" }
        var text = ""
        for step in steps {
            switch step {
            case .field(let name): text += text.isEmpty ? name : "." + name
            case .index(let index): text += "[\(index)]"
            case .key(let key): text += "[\(key)]"
            }
        }
        _ = Budget.spend(steps: text.utf8.count / 256)
        guard let field else { return text }
        return text.isEmpty || field.hasPrefix("[") ? text + field : "\(text).\(field)"
    }

    // MARK: Errors; a nil field is the current path itself

    /// Adds an error that already has its full path.
    mutating func add(_ error: FieldError) {
        // The response has several copies of each error.
        if Budget.spend(bytes: 1024 + 8 * error.byteCount) { all.append(error) }
    }

    /// Changes the hints of the errors that `body` adds.
    mutating func hinting(_ change: (inout Diagnostic.Hints) -> Void, _ body: (inout ErrorCollector) -> Void) {
        let known = all.count
        body(&self)
        for index in known..<all.count { change(&all[index].hints) }
    }

    /// Adds errors about `field` that Kubernetes reports at another path.
    mutating func about(_ field: String, _ body: (inout ErrorCollector) -> Void) {
        let actual = path(field)
        hinting({ $0.path = actual }, body)
    }

    mutating func required(_ field: String? = nil, _ detail: String = "") {
        add(FieldError(.required, field: path(field), detail: detail))
    }

    mutating func invalid(_ field: String? = nil, _ value: any BadValue, _ detail: String) {
        add(FieldError(.invalid, field: path(field), value: value, detail: detail))
    }

    /// Adds one error for each of `problems`.
    mutating func invalid(_ field: String? = nil, _ value: @autoclosure () -> any BadValue, _ problems: [String]) {
        for problem in problems { invalid(field, value(), problem) }
    }

    mutating func notSupported(
        _ field: String? = nil, _ value: any BadValue, _ supported: [String]
    ) {
        let list = supported.map(\.goQuoted).joined(separator: ", ")
        var error = FieldError(.notSupported, field: path(field), value: value, detail: "supported values: \(list)")
        error.hints.supportedValues = supported
        add(error)
    }

    mutating func duplicate(_ field: String? = nil, _ value: any BadValue, _ detail: String = "") {
        add(FieldError(.duplicate, field: path(field), value: value, detail: detail))
    }

    mutating func forbidden(_ field: String? = nil, _ detail: String) {
        add(FieldError(.forbidden, field: path(field), detail: detail))
    }

    mutating func notFound(_ field: String? = nil, _ value: any BadValue, _ detail: String = "") {
        add(FieldError(.notFound, field: path(field), value: value, detail: detail))
    }

    mutating func tooLong(_ field: String? = nil, bytesMax: Int) {
        add(
            FieldError(
                .tooLong, field: path(field), detail: "may not be more than \(bytesMax) bytes"))
    }

    mutating func tooMany(_ field: String? = nil, count: Int, countMax: Int) {
        let detail = "must have at most \(countMax) item\(countMax == 1 ? "" : "s")"
        add(FieldError(.tooMany, field: path(field), value: count, detail: detail))
    }

    mutating func failed(_ field: String? = nil, _ detail: String) {
        add(FieldError(.internal, field: path(field), detail: detail))
    }

    // MARK: Common checks

    /// Checks that an optional number is not below `minimum`.
    mutating func atLeast(_ minimum: Int, _ field: String, _ value: Int?) {
        guard let value, value < minimum else { return }
        invalid(field, value, "must be greater than or equal to \(minimum)")
    }

    /// Checks that an optional number is within `range`.
    mutating func within(_ range: ClosedRange<Int>, _ field: String? = nil, _ value: Int?) {
        guard let value, !range.contains(value) else { return }
        invalid(field, value, Syntax.rangeProblem(range))
    }

    /// Checks that a text is one of `supported`.
    mutating func oneOf(_ supported: [String], _ field: String, _ value: String) {
        if !supported.contains(value) { notSupported(field, value, supported) }
    }

    /// Checks the keys and values of labels.
    mutating func labels(_ field: String, _ labels: ValueMap) {
        for entry in labels.entries where Budget.spend(steps: 2) {
            let text: String = String(entry.value) ?? ""
            invalid(field, entry.key, Syntax.qualifiedName(entry.key))
            invalid(field, text, Syntax.labelValue(text))
        }
    }

    mutating func labels(_ field: String, _ labels: [String: String]) {
        if case .map(let map) = labels.value { self.labels(field, map) }
    }

    /// Whether there are no errors since `mark`.
    func isClean(since mark: Int) -> Bool { all.count == mark }
}
