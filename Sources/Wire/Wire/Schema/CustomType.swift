internal import Synchronization

/// Types of kinds that a CustomResourceDefinition defines: one for each version.
///
/// All have the same two fields: the metadata, as every object has, and ``Message/content``, the other members in
/// JSON. They are created while the server runs, and freed when no longer referenced.
extension MessageType {
    /// The type of one version of a custom kind whose schema is available.
    public convenience init(
        customKind kind: String, group: String, version: String, resource: Resource,
        structure: StructuralSchema
    ) {
        self.init(
            customKind: kind, group: group, version: version, resource: resource,
            fingerprint: structure.source.fingerprint
        ) { structure }
    }

    /// The type that a client uses for objects of a custom kind without their schema.
    public convenience init(customKind kind: String, group: String, version: String, resource: Resource) {
        self.init(
            customKind: kind, group: group, version: version, resource: resource, fingerprint: 0
        ) { .open }
    }

    /// The type of one version of a custom kind.
    ///
    /// - Parameters:
    ///   - fingerprint: A hash of the schema, which is stored with objects that conform to it.
    ///   - compile: Creates the schema on first use. Two concurrent first uses may both call it.
    public convenience init(
        customKind kind: String, group: String, version: String, resource: Resource,
        fingerprint: UInt64, compile: @escaping @Sendable () -> StructuralSchema
    ) {
        self.init(
            custom: CustomTypeParts(fingerprint: fingerprint, compile: compile),
            name: "\(group)/\(version)/\(kind)", kind: kind, group: group, version: version,
            resource: resource)
    }

    /// Whether a CustomResourceDefinition defines the kind.
    public var isCustom: Bool { custom != nil }

    /// The schema of a custom kind's fields; nil for built-in kinds.
    public var structure: StructuralSchema? { custom?.structure }

    /// The hash of a custom kind's schema; 0 for built-in kinds.
    public var schemaFingerprint: UInt64 { custom?.fingerprint ?? 0 }
}

extension StructuralSchema {
    /// A schema that keeps every field and checks nothing.
    public static let open: StructuralSchema = {
        let json = #"{"type":"object","x-kubernetes-preserve-unknown-fields":true}"#
        do { return try StructuralSchema(json: Array(json.utf8)) } catch {
            preconditionFailure("the schema of any object compiles: \(error)")
        }
    }()
}

/// The properties that only types of custom kinds have.
final class CustomTypeParts: Sendable {
    private enum Source {
        case uncompiled(@Sendable () -> StructuralSchema)
        case compiled(StructuralSchema)
    }

    let fingerprint: UInt64
    private let schema: Mutex<Source>

    init(fingerprint: UInt64, compile: @escaping @Sendable () -> StructuralSchema) {
        self.fingerprint = fingerprint
        schema = Mutex(.uncompiled(compile))
    }

    /// Compiled outside the lock, so that other callers do not wait.
    var structure: StructuralSchema {
        switch schema.withLock({ $0 }) {
        case .compiled(let structure): return structure
        case .uncompiled(let compile):
            let made = Budget.suspended(compile)
            return schema.withLock { schema in
                if case .compiled(let structure) = schema { return structure }
                schema = .compiled(made)
                return made
            }
        }
    }
}

extension Message {
    /// The members of a custom object except apiVersion, kind and metadata: `spec`, `status` and so on, as a tree of
    /// `.null`, `.bool`, `.int`, `.double`, `.string`, `.list` and `.map`.
    ///
    /// Empty for built-in kinds, for which it must not be set.
    public var content: ValueMap {
        get {
            guard type.isCustom, case .map(let members)? = self[CustomLayout.content] else {
                return ValueMap()
            }
            return members
        }
        _modify {
            precondition(type.isCustom, "\(type.name) has no free-form content")
            var members = ValueMap()
            if case .map(let there)? = removeValue(CustomLayout.content) { members = there }
            defer { self[CustomLayout.content] = .map(members) }
            yield &members
        }
    }

    /// The same custom object in another version of its kind, with unchanged fields.
    public func relabeled(as type: MessageType) -> Message {
        precondition(self.type.isCustom && type.isCustom, "only custom kinds share their fields")
        guard type !== self.type else { return self }
        return Message(type, slots)
    }
}

/// The fields that all custom kinds have, and the tables to find them.
struct CustomLayout: Sendable {
    /// Number of the field with the free-form members.
    static let content = 2

    static let shared = CustomLayout()

    let fields: [Field]
    let numbered: FixedReferences<Field>
    let names: FixedReferences<JSONNames>
    /// The type of field 1.
    let metadata: MessageType

    private init() {
        let sample = Schema.messageType("kubernetes.core.v1.ConfigMap")
        guard let metadata = sample.field(ObjectMetaNumbers.metadata), let type = metadata.type
        else { preconditionFailure("a ConfigMap has no metadata; run tools/generate") }
        self.metadata = type
        fields = [metadata, Field(contentNumber: CustomLayout.content)]
        numbered = FixedReferences(count: CustomLayout.content + 1)
        for field in fields { numbered.set(field, at: field.number) }
        names = FixedReferences(count: 1)
        names.set(JSONNames(ofCustomKindsWith: metadata), at: 0)
    }
}
