/// Checks that the content of a custom object has the types and fields of its schema. Kubernetes requires that of every
/// object whose owners it computes: the applied and the stored one, in the version of each manager.
///
/// - Source: sigs.k8s.io/structured-merge-diff, typed/validate.go.
public struct SchemaFit {
    private let allowsDuplicates: Bool
    private var errors: [AppliedFieldError] = []

    public static func errors(in content: ValueMap, as type: MessageType, allowsDuplicates: Bool) -> [AppliedFieldError]
    {
        guard let root = type.structure?.root else { return [] }
        var fit = SchemaFit(allowsDuplicates: allowsDuplicates)
        fit.check(content, root)
        return fit.errors
    }

    private init(allowsDuplicates: Bool) { self.allowsDuplicates = allowsDuplicates }

    private mutating func check(_ value: Value, _ node: SchemaNode, at step: @autoclosure () -> PathElement) {
        let known: Int = errors.count
        guard known < InputLimits.issuesMax else { return }
        check(value, node)
        for index in known..<errors.count where Budget.spend(bytes: errors[index].path.utf8.count) {
            errors[index] = AppliedFieldError(path: "\(step())\(errors[index].path)", message: errors[index].message)
        }
    }

    private mutating func check(_ value: Value, _ node: SchemaNode) {
        switch (node.kind, value) {
        case (.object, .map(let map)), (.any, .map(let map)): check(map, node)
        case (.array, .list(let list)): check(list, node)
        case (_, .null), (.any, _), (.intOrString, _), (.string, .string), (.boolean, .bool): break
        case (.integer, .int), (.integer, .double), (.number, .int), (.number, .double): break
        case (.object, _): report("expected map, got &{\(value.goText)}")
        case (.array, _): report("expected list, got &{\(value.goText)}")
        case (.boolean, _): report("expected boolean, got &{\(value.goText)}")
        case (.integer, _), (.number, _): report("expected numeric (int or float), got \(value.goType)")
        case (.string, _):
            // A string with a format can be any scalar.
            for case .format(let format) in node.keywords where format != "byte" && !value.isCollection { return }
            report("expected string, got &value.valueUnstructured{Value:\(value.goText)}")
        }
    }

    private mutating func check(_ map: ValueMap, _ node: SchemaNode) {
        for entry in map.entries where !node.isEmbeddedResource || entry.key != "metadata" {
            if let field = node.field(entry.key) {
                check(entry.value, field, at: PathElement(field: entry.key))
            } else if !MergeSchema.Members.fields(node).allows(entry.key) {
                return errors.append(AppliedFieldError(path: "." + entry.key, message: "field not declared in schema"))
            }
        }
    }

    private mutating func check(_ list: [Value], _ node: SchemaNode) {
        guard let items = node.items else { return }
        guard node.listType == .map || node.listType == .set else {
            for (index, item) in list.enumerated() { check(item, items, at: PathElement(canonical: "i:\(index)")) }
            return
        }
        let keys: [String] = node.listMapKeys
        guard Budget.spend(steps: list.count * (1 + keys.count)) else { return }
        var seen: Set<PathElement> = []
        for (index, item) in list.enumerated() {
            if let problem = item.identityProblem(keys, .node(items)) { return report("element \(index): \(problem)") }
            if !allowsDuplicates, case let step = item.step(keys, .node(items)), !seen.insert(step).inserted {
                report("duplicate entries for key \(step)")
            }
            check(item, items, at: item.step(keys, .node(items)))
        }
    }

    private mutating func report(_ message: String) {
        if errors.count < InputLimits.issuesMax { errors.append(AppliedFieldError(path: "", message: message)) }
    }
}

extension Value {
    /// Why an item of a set or a keyed list has no identity; nil if it has one.
    func identityProblem(_ keys: [String], _ element: MergeSchema.Element) -> String? {
        switch self {
        case .map(let map) where !keys.isEmpty:
            if keys.contains(where: { map[$0] != nil || element.keyDefault($0) != nil }) { return nil }
            let names = keys.map(goQuoted).joined(separator: " ")
            return "associative list with keys has an element that omits all key fields [\(names)] "
                + "(and doesn't have default values for any key fields)"
        case .null where !keys.isEmpty: return "associative list with keys may not have a null element"
        case _ where !keys.isEmpty: return "associative list with keys may not have non-map elements"
        case .map: return "associative list without keys has an element that's a map type"
        case .list: return "not supported: associative list with lists as elements"
        case .null: return "associative list without keys has an element that's an explicit null"
        default: return nil
        }
    }
}
