import APIErrors
internal import Kubernetes
internal import Wire

/// A custom object in the form for validation.
struct CustomObject {
    var apiVersion: String
    var kind: String
    var metadata: MetaV1.ObjectMeta
    /// All fields except apiVersion, kind and metadata.
    var content: ValueMap

    /// The object for the schema and its rules, whose metadata has only name and generateName.
    var value: Value {
        var members = content
        members["apiVersion"] = .string(apiVersion)
        members["kind"] = .string(kind)
        var names = ValueMap()
        if !metadata.name.isEmpty { names["name"] = .string(metadata.name) }
        if !metadata.generateName.isEmpty { names["generateName"] = .string(metadata.generateName) }
        members["metadata"] = .map(names)
        return .map(members)
    }

    /// The old object for the schema. As in Kubernetes, the whole object, its type and its metadata always count as changed.
    fileprivate var correlatedValue: Value {
        var members = content
        var names: ValueMap = value.asMap?["metadata"]?.asMap ?? ValueMap()
        names["uid"] = .string(metadata.uid)
        members["metadata"] = .map(names)
        return .map(members)
    }
}

extension CustomObject {
    init(_ object: Message) {
        self.init(
            apiVersion: object.type.apiVersion, kind: object.type.kind,
            metadata: ObjectRules.metadata(of: object), content: object.content)
    }
}

extension ErrorCollector {
    /// Validates a custom object except for its metadata; ignores other objects.
    mutating func custom(_ new: Message, old: Message?, subresource: String? = nil) {
        guard let schema = new.type.structure else { return }
        CustomObjectRules.check(
            CustomObject(new), old: old.map(CustomObject.init), schema, subresource: subresource, &self)
    }

    /// Adds the errors of a check that skips unchanged values. Debug builds trap if the whole check has other errors.
    fileprivate mutating func addSkippingUnchanged(since old: CustomObject?, _ check: (_ skips: Bool) -> [FieldError]) {
        let found: [FieldError] = check(true)
        #if DEBUG
            if old != nil, Budget.spend(), let all = Budget.separate({ check(false) }) {
                precondition(
                    all.map(\.description) == found.map(\.description), "skipping gives \(found) in place of \(all)")
            }
        #endif
        for error in found { add(error) }
    }
}

/// Preparation and validation of custom objects, except for their metadata.
enum CustomObjectRules {
    private static func hasStatus(_ type: MessageType) -> Bool {
        type.resource?.subresources.contains { $0.name == "status" } ?? false
    }

    /// Removes the status if it has a subresource, and sets the generation.
    static func prepareForCreate(_ object: inout Message) {
        guard object.type.isCustom else { return }
        if hasStatus(object.type) { object.content["status"] = nil }
        object.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in metadata.generation = 1 }
    }

    /// Restores the fields that the request may not change: the status, or all others for the status subresource.
    static func prepareForUpdate(_ new: inout Message, old: Message, subresource: String?) {
        guard new.type.isCustom else { return }
        if subresource == "status" {
            let status = new.content["status"]
            new.content = old.content
            new.content["status"] = status
            let given = ObjectRules.metadata(of: new)
            new.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
                metadata = ObjectRules.metadata(of: old)
                metadata.resourceVersion = given.resourceVersion
                metadata.managedFields = given.managedFields
            }
            return
        }
        if hasStatus(new.type) { new.content["status"] = old.content["status"] }
        guard new.content != old.content else { return }
        new.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in metadata.raiseGeneration() }
    }

    /// Runs all checks in Kubernetes' order: schema, scale, embedded resources, lists, rules.
    static func check(
        _ new: CustomObject, old: CustomObject?, _ schema: StructuralSchema, subresource: String? = nil,
        _ errors: inout ErrorCollector
    ) {
        let isStatus = subresource == "status"
        let count = errors.all.count
        let (value, oldValue) = (new.value, old?.value)
        errors.addSkippingUnchanged(since: old) { skips in
            var check = SchemaCheck(schema, base: isStatus ? "status" : nil, skipsUnchanged: skips)
            if !isStatus {
                check.check(value, schema.root, old: old?.correlatedValue)
            } else if let status = new.content["status"], let node = schema.root.property("status") {
                // As in Kubernetes, null in place of no status is no change.
                check.check(status, node, old: old.map { $0.content["status"] ?? .null })
            }
            return check.report.errors
        }
        if let scale = schema.scale { checkScale(new.content, scale, isStatus: isStatus, &errors) }
        if !isStatus { errors.embeddedResources(in: new.content, schema.root) }
        errors.addSkippingUnchanged(since: old) { skips in
            // Kubernetes accepts all duplicates if the old object has one, so unchanged lists never cause an error.
            let found: [FieldError] = listErrors(in: new, skipping: skips ? old : nil, schema)
            guard let old, !found.isEmpty else { return found }
            return listErrors(in: old, skipping: nil, schema).isEmpty ? found : []
        }
        guard schema.hasRules else { return }
        let isBlocked = errors.all[count...].contains { error in
            [.notSupported, .required, .tooLong, .tooMany, .typeInvalid].contains(error.type)
        }
        if isBlocked {
            errors.add(
                FieldError(
                    .invalid, field: "<nil>", value: JSONValue(nil),
                    detail: "some validation rules were not checked because the object was invalid; "
                        + "correct the existing errors to complete validation"))
        } else {
            var ratcheted: [FieldError] = []
            errors.addSkippingUnchanged(since: old) { skips in
                let checked = CustomExpressions.check(value, old: oldValue, schema.root, skipsUnchanged: skips)
                if skips { ratcheted = checked.ratcheted }
                return checked.errors
            }
            errors.ratcheted = ratcheted
        }
    }

    private static func listErrors(in object: CustomObject, skipping old: CustomObject?, _ schema: StructuralSchema)
        -> [FieldError]
    {
        var lists = ListUniqueness()
        lists.check(object.content, skipping: old?.content, schema.root)
        return lists.errors
    }

    // MARK: Scale

    private static func checkScale(
        _ content: ValueMap, _ scale: StructuralSchema.ScalePaths, isStatus: Bool, _ errors: inout ErrorCollector
    ) {
        if !isStatus { checkReplicas(content, scale.specReplicas, &errors) }
        checkReplicas(content, scale.statusReplicas, &errors)
        guard let path = scale.labelSelector, let value = content.value(at: path) else { return }
        if case .string = value { return }
        errors.invalid(
            path, "",
            "\(path) accessor error: \(value.goShown) is of the type \(value.goType), "
                + "expected string")
    }

    private static func checkReplicas(_ content: ValueMap, _ path: String, _ errors: inout ErrorCollector) {
        guard let value = content.value(at: path) else { return }
        guard case .int(let count) = value else {
            return errors.invalid(
                path, 0,
                "\(path) accessor error: \(value.goShown) is of the type "
                    + "\(value.goType), expected int64")
        }
        if count < 0 { errors.invalid(path, Int(count), "should be a non-negative integer") }
        if count > Int32.max { errors.invalid(path, Int(count), "should be less than or equal to \(Int32.max)") }
    }
}

extension ValueMap {
    /// Returns the value at a path such as `.spec.replicas`.
    func value(at path: String) -> Value? {
        var value = Value.map(self)
        for name in path.split(separator: ".") {
            guard case .map(let map) = value, let next = map[String(name)] else { return nil }
            value = next
        }
        return value
    }
}

extension Value {
    /// The name of the type in Go's `%T`.
    fileprivate var goType: String {
        switch self {
        case .null: "<nil>"
        case .bool: "bool"
        case .int: "int64"
        case .double: "float64"
        case .list: "[]interface {}"
        case .map: "map[string]interface {}"
        default: "string"
        }
    }

    /// The value in Go's `%v`.
    fileprivate var goShown: String {
        switch self {
        case .null: "<nil>"
        case .string(let text): text
        case .double(let number): goText(number)
        case .list(let list): "[\(list.map(\.goShown).joined(separator: " "))]"
        case .map(let map): "map[\(map.entries.map { "\($0.key):\($0.value.goShown)" }.joined(separator: " "))]"
        default: jsonText
        }
    }
}
