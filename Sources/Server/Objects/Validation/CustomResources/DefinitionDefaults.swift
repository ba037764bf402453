import APIErrors
internal import Wire

/// Validates the defaults in a schema against the schema.
///
/// - Source: apiextensions-apiserver/pkg/apiserver/schema/defaulting/validation.go.
struct DefinitionDefaults {
    private enum Step {
        case field(String), item
    }

    private let options: DefinitionOptions
    /// The way from the object or embedded resource to its metadata, apiVersion or kind, and further to the schema; nil
    /// outside of these.
    private var metadataSteps: [Step]?

    static func check(_ schema: StructuralSchema, _ options: DefinitionOptions, _ errors: inout ErrorCollector) {
        DefinitionDefaults(options: options).check(schema.root, isResource: true, &errors)
    }

    private func check(_ node: SchemaNode, isResource: Bool = false, _ errors: inout ErrorCollector) {
        let isResource = isResource || node.isEmbeddedResource
        var own = self
        if isResource { own.metadataSteps = nil }
        if let value = node.defaultValue {
            errors.at("default") { errors in
                let isKept =
                    own.metadataSteps.map { Self.checkMetadata(value, at: $0, &errors) }
                    ?? own.checkFields(value, node, &errors)
                if isKept { Self.check(value, node, &errors) }
            }
        }
        if let items = node.items { errors.at("items") { own.inside(.item).check(items, &$0) } }
        for (name, property) in node.properties {
            var next = own.inside(.field(name))
            if isResource, ["metadata", "apiVersion", "kind"].contains(name) { next.metadataSteps = [.field(name)] }
            errors.at(property: name) { next.check(property, &$0) }
        }
    }

    private func inside(_ step: Step) -> DefinitionDefaults {
        var next = self
        next.metadataSteps?.append(step)
        return next
    }

    /// Checks the fields of a default outside of metadata. Returns whether to go on.
    private func checkFields(_ value: Value, _ node: SchemaNode, _ errors: inout ErrorCollector) -> Bool {
        do throws(SchemaError) {
            let pruned = try node.withoutUnknownFields(value)
            if options.requiresPrunedDefaults, pruned != value {
                errors.invalid(nil, JSONValue(value), "must not have unknown fields")
            }
        } catch {
            let field = errors.path(error.malformed?.path).replacing(".[", with: "[")
            let shown = Verbatim(rendered: error.malformed?.json ?? "")
            errors.add(
                FieldError(.invalid, field: field, value: shown, detail: error.malformed?.reason ?? error.description))
            return false
        }
        let count = errors.all.count
        errors.embeddedResources(in: value, node)
        return errors.all.count == count
    }

    // MARK: Metadata

    private static let resource: StructuralSchema = {
        let text =
            #"{"type": "object", "x-kubernetes-embedded-resource": true, "#
            + #""x-kubernetes-preserve-unknown-fields": true}"#
        do { return try StructuralSchema(json: Array(text.utf8)) } catch { preconditionFailure("\(error)") }
    }()

    /// Checks a default inside of metadata: an object with it must be valid. Returns whether to go on.
    private static func checkMetadata(_ value: Value, at steps: [Step], _ errors: inout ErrorCollector) -> Bool {
        var object = value
        for step in steps.reversed() {
            switch step {
            case .field(let name): object = .map(ValueMap([(key: name, value: object)]))
            case .item: object = .list([object])
            }
        }
        guard case .map(var members) = object else { return true }
        for (name, text) in [("apiVersion", "validation/v1"), ("kind", "Validation")] where members[name] == nil {
            members[name] = .string(text)
        }
        let problem: String
        do throws(SchemaError) {
            _ = try resource.root.withoutUnknownFields(.map(members))
            var found = ErrorCollector(ValidationContext(now: Timestamp(seconds: 0)))
            found.embeddedResources(in: members, resource.root)
            if found.all.isEmpty { return true }
            problem = FieldError.aggregate(found.all)
        } catch { problem = error.description }
        errors.invalid(nil, JSONValue(value), "must result in valid metadata: \(problem)")
        return false
    }

    // MARK: The schema and its rules

    private static func check(_ value: Value, _ node: SchemaNode, _ errors: inout ErrorCollector) {
        var check = SchemaCheck(node.schema, base: errors.path())
        check.check(value, node)
        for error in check.report.errors { errors.add(error) }
        guard check.report.errors.isEmpty, node.schema.hasRules else { return }
        let broken =
            CustomExpressions.check(value, old: value, node, isResource: false, base: errors.path()).errors
            + CustomExpressions.check(value, old: nil, node, isResource: false, base: errors.path()).errors
        for error in broken { errors.add(error) }
    }

    static func hasUnknownFields(_ schema: StructuralSchema) -> Bool { hasUnknownFields(schema.root) }

    private static func hasUnknownFields(_ node: SchemaNode) -> Bool {
        if let value = node.defaultValue, (try? node.withoutUnknownFields(value)) != value { return true }
        return node.items.map(hasUnknownFields) ?? false || node.properties.contains { hasUnknownFields($0.node) }
    }
}
