/// Schema errors in an applied configuration.
public struct AppliedFieldError: Error, Equatable {
    /// `.spec.replicas`, or empty.
    public let path: String
    public let message: String
    /// The way from the value to the root of the configuration.
    var steps: [Outline.Step] = []

    /// The path with indices instead of the keys of list items: `spec.ports[1]`.
    public var field: String { Outline.text(of: steps.reversed()) }

    /// Returns why server-side apply cannot merge a configuration.
    public static func all(in written: ValueMap, as type: MessageType) -> [AppliedFieldError] {
        var reader = AppliedFields()
        _ = reader.read(written, as: type)
        return reader.errors
    }

    /// All errors, in Kubernetes' words.
    public static func message(_ errors: [AppliedFieldError]) -> String {
        let lines = errors.map { $0.path.isEmpty ? $0.message : "\($0.path): \($0.message)" }
        return lines.count == 1 ? lines[0] : (["errors:"] + lines.map { "  " + $0 }).joined(separator: "\n")
    }
}

/// Collects the fields in an applied configuration, including empty and null ones, and its errors.
struct AppliedFields {
    private(set) var errors: [AppliedFieldError] = []
    /// The current path.
    private var path: [PathElement] = []

    /// The fields of an object's JSON, without its apiVersion and kind.
    mutating func read(_ object: ValueMap, as type: MessageType) -> FieldSet {
        var object = object
        object["apiVersion"] = nil
        object["kind"] = nil
        return fields(of: object, type)
    }

    private mutating func fields(of object: ValueMap, _ type: MessageType) -> FieldSet {
        var set = FieldSet()
        set.reserveCapacity(object.count)
        for entry in object.entries {
            let known = errors.count
            defer { if errors.count > known { locate(from: known, below: .key(entry.key)) } }
            if let field = type.path(to: entry.key)?.field {
                if field.isScalar, field.kind.accepts(entry.value) {
                    set.append(field.step, isMember: true)
                } else {
                    append(entry.value, field.mergeSchema, field.step, field, to: &set)
                }
            } else if let structure = type.structure {
                guard append(entry, .fields(structure.root), nil, to: &set) else { break }
            } else {
                undeclared(entry.key)
                break
            }
        }
        set.sort()
        return set
    }

    /// Adds a member of a map. Records an error and returns false if the schema does not allow it.
    private mutating func append(
        _ entry: ValueMap.Entry, _ members: MergeSchema.Members, _ field: Field?, to set: inout FieldSet
    ) -> Bool {
        let schema = members.schema(of: entry.key)
        if case .free = schema, !members.allows(entry.key) {
            undeclared(entry.key)
            return false
        }
        let step = PathElement(field: entry.key)
        if case .whole = schema, field?.kind.accepts(entry.value) ?? true {
            set.append(step, isMember: true)
        } else {
            append(entry.value, schema, step, field, isItem: !members.names(entry.key), to: &set)
        }
        return true
    }

    private mutating func undeclared(_ name: String) {
        path.append(PathElement(field: name))
        error("field not declared in schema")
        path.removeLast()
    }

    /// Adds a value and its content.
    ///
    /// - Parameters:
    ///   - field: The schema of a built-in kind's value.
    ///   - isItem: Whether it is an item of a list or map, which is a member even if it has members below it.
    private mutating func append(
        _ value: Value, _ schema: MergeSchema, _ step: PathElement, _ field: Field?, isItem: Bool = false,
        to set: inout FieldSet
    ) {
        path.append(step)
        defer { path.removeLast() }
        var children = FieldSet()
        var isEmpty = value.isNull
        switch (schema.resolved(nil, value), value) {
        case (.whole, _), (.free, _):
            if let field { checkWhole(value, field, isItem: isItem) }
            isEmpty = true
        case (_, .null): break
        case (.message(let type), .map(let map)):
            children = fields(of: map, type)
            isEmpty = map.isEmpty
        case (.map(let members), .map(let map)):
            children.reserveCapacity(map.count)
            for entry in map.entries {
                let known = errors.count
                defer { if errors.count > known { locate(from: known, below: .key(entry.key)) } }
                guard append(entry, members, field, to: &children) else { break }
            }
            children.sort()
            isEmpty = map.isEmpty
        case (.list(let keys, let element), .list(let list)): children = items(list, keys, element, field)
        case (.set, .list(let list)): children = items(list, [], .whole, field)
        case (.message, _), (.map, _): error("expected map, got &{\(value.goText)}")
        case (.list, _), (.set, _): error("expected list, got &{\(value.goText)}")
        }
        set.append(step, isMember: isEmpty || isItem, children)
    }

    private mutating func items(
        _ list: [Value], _ keys: [String], _ element: MergeSchema.Element, _ field: Field?
    ) -> FieldSet {
        var set = FieldSet()
        guard Budget.spend(steps: 40 * list.count) else { return set }
        var seen = Set<PathElement>(minimumCapacity: list.count)
        set.reserveCapacity(list.count)
        for (index, item) in list.enumerated() {
            let known = errors.count
            defer { if errors.count > known { locate(from: known, below: .index(index)) } }
            guard let step = step(of: item, keys, element, at: index) else { return set }
            if !seen.insert(step).inserted { error("duplicate entries for key \(step)") }
            append(item, element.schema, step, field, isItem: true, to: &set)
        }
        set.sort()
        return set
    }

    /// The identity of an item. Records an error and returns nil if it has none.
    private mutating func step(
        of item: Value, _ keys: [String], _ element: MergeSchema.Element, at index: Int
    ) -> PathElement? {
        if let problem = item.identityProblem(keys, element) { return error("element \(index): \(problem)") }
        return item.step(keys, element)
    }

    /// Checks a value that is replaced as a whole.
    private mutating func checkWhole(_ value: Value, _ field: Field, isItem: Bool) {
        if value.isNull { return }
        if field.isList, !isItem {
            if value.asList == nil { error("expected list, got &{\(value.goText)}") }
            for (index, item) in (value.asList ?? []).enumerated() where field.kind == .message {
                let known = errors.count
                defer { if errors.count > known { locate(from: known, below: .index(index)) } }
                path.append(PathElement(canonical: "i:\(index)"))
                checkWhole(item, field, isItem: true)
                path.removeLast()
            }
            return
        }
        if field.isMap, !isItem {
            if value.asMap == nil { error("expected map, got &{\(value.goText)}") }
            return
        }
        switch (field.kind, value) {
        case (.message, .map(let map)):
            if let type = field.type, type.form == .fields {
                _ = type.isKind ? read(map, as: type) : fields(of: map, type)
            }
        case _ where field.kind.accepts(value), (.raw, _), (.message, _), (.items, _), (.content, _): break
        case (.bool, _): error("expected boolean, got &{\(value.goText)}")
        case (.int32, _), (.int64, _), (.double, _):
            error("expected numeric (int or float), got \(value.goType)")
        case (.quantity, _), (.intOrString, _): error("expected any scalar, got &{\(value.goText)}")
        case (.string, _), (.bytes, _), (.time, _), (.microTime, _), (.duration, _):
            error("expected string, got &value.valueUnstructured{Value:\(value.goText)}")
        }
    }

    private mutating func locate(from first: Int, below step: Outline.Step) {
        for index in first..<errors.count { errors[index].steps.append(step) }
    }

    /// Records an error at the current path.
    @discardableResult
    private mutating func error(_ message: String) -> PathElement? {
        if errors.count < InputLimits.issuesMax, Budget.spend(bytes: 8 * path.reduce(0) { $0 + $1.text.utf8.count }) {
            errors.append(AppliedFieldError(path: path.map(\.description).joined(), message: message))
        }
        return nil
    }
}

extension FieldKind {
    /// Whether a value is a scalar of a JSON type that this kind can have.
    fileprivate func accepts(_ value: Value) -> Bool {
        switch (self, value) {
        case (.string, .string), (.bytes, .string), (.time, .string), (.microTime, .string), (.duration, .string),
            (.bool, .bool), (.int32, .int), (.int64, .int), (.double, .int), (.double, .double),
            (.int32, .double), (.int64, .double), (.quantity, .string), (.quantity, .int), (.quantity, .double),
            (.intOrString, .string), (.intOrString, .int):
            true
        default: false
        }
    }
}
