/// The JSON form of a message. Numbered as `martlet.schema.Form`.
public enum Form: UInt8, Sendable, BitwiseCopyable {
    case fields, quantity, time, microTime, duration, intOrString, raw, items
    case oneOrMany, oneOrBool, oneOrStrings
}

/// How JSON represents an empty field. Numbered as `martlet.schema.Presence`.
public enum Presence: UInt8, Sendable, BitwiseCopyable {
    /// Absent; there is no difference between empty and absent.
    case omitEmpty
    /// Absent and empty differ (Go: a pointer).
    case optional
    /// Written even if empty: `""`, `0`, `false`, `{}` or `null`.
    case always
}

/// How server-side apply merges a list. Numbered as `martlet.schema.ListType`.
public enum ListType: UInt8, Sendable {
    case unset, atomic, set, map
}

/// The type of one element of a field, after the JSON form of its message is applied.
public enum FieldKind: UInt8, Sendable, BitwiseCopyable {
    case string, bool, int32, int64, double, bytes
    /// A message; ``Field/type`` is its type.
    case message
    case quantity, time, microTime, duration, intOrString
    /// Any JSON, kept as bytes.
    case raw
    /// A list of strings that is wrapped in a message.
    case items
    /// The free-form members of a custom object, which are beside the metadata in JSON.
    case content
}

/// A field of a message: protobuf-c's descriptor and the tables' additions.
public final class Field: Sendable {
    /// Protobuf's number, from 1.
    public let number: Int
    /// The name in JSON.
    public let name: String
    /// ``name`` in UTF-8.
    let nameBytes: FixedBytes
    /// `"name":`, as written before the value.
    let keyBytes: FixedBytes
    /// ``name`` in the paths of managed fields.
    let step: PathElement
    public let kind: FieldKind
    /// The message of an element, or of a map's value, if ``kind`` is not a scalar.
    public let type: MessageType?
    public let isList: Bool
    /// Keys are strings; elements are the values.
    public let isMap: Bool
    public let presence: Presence
    /// Its fields are part of the enclosing message's JSON object.
    public let isInline: Bool
    /// Objects in it have kind and apiVersion in JSON, like top-level objects.
    let saysKind: Bool
    /// Written as `null` where it is absent.
    let isNullWhereAbsent: Bool
    /// The objects of a list such as `PodList`. Without any, JSON has `[]` and not `null`.
    var isObjects: Bool { isList && name == "items" && type?.isKind == true }
    /// Written even if it is absent.
    var isAlwaysWritten: Bool { presence == .always || isNullWhereAbsent }
    /// OpenAPI marks it as required.
    public let isRequired: Bool
    public let listType: ListType
    public let listMapKeys: [String]
    /// Server-side apply replaces the whole map.
    public let isAtomic: Bool
    /// Server-side apply merges the fields of its message one by one, even if ``MessageType/isAtomic`` is set.
    public let isGranular: Bool
    /// Strategic merge patch: the field that identifies an element.
    public let mergeKey: String?
    /// Strategic merge patch merges the list or map instead of replacing it.
    public let patchMerges: Bool
    /// Strategic merge patch supports `$retainKeys` here.
    public let patchRetainsKeys: Bool
    /// Strategic merge patch replaces the object, whose fields it would otherwise merge.
    public let patchReplaces: Bool
    /// The values that OpenAPI lists for it, or for the texts in its list or map; empty if there is no such list.
    public let values: [String]
    /// The default in OpenAPI; nil if there is none, or if ``presence`` implies it.
    public let defaultValue: Value?

    init(_ row: FieldRow, kind: FieldKind, type: MessageType?) {
        number = row.number
        name = row.name
        nameBytes = FixedBytes(immortal: row.name)
        keyBytes = FixedBytes(immortal: "\"\(row.name)\":")
        step = PathElement(field: row.name)
        self.kind = kind
        self.type = type
        isMap = row.isMap
        isList = row.isRepeated && !row.isMap
        presence = row.presence
        isInline = row.isInline
        saysKind = row.saysKind
        isNullWhereAbsent = row.isNullWhereAbsent
        isRequired = row.isRequired
        listType = row.listType
        listMapKeys = row.listMapKeys
        isAtomic = row.isAtomic
        mergeKey = row.mergeKey
        patchMerges = row.patchMerges
        patchRetainsKeys = row.patchRetainsKeys
        patchReplaces = row.patchReplaces
        isGranular = row.isGranular
        values = row.values
        defaultValue = row.defaultValue.map { text in
            switch kind {
            case .bool: .bool(text == "true")
            case .int32, .int64: Int64(text).map(Value.int) ?? .null
            default: .string(text)
            }
        }
    }

    /// The free-form members of custom objects. Its JSON name is empty, so no path matches it.
    init(contentNumber number: Int) {
        self.number = number
        name = ""
        nameBytes = .empty
        keyBytes = .empty
        step = PathElement(field: "")
        kind = .content
        type = nil
        (isList, isMap, presence, isInline) = (false, false, .omitEmpty, false)
        (saysKind, isNullWhereAbsent, isRequired) = (false, false, false)
        (listType, listMapKeys, isAtomic) = (.unset, [], false)
        (mergeKey, patchMerges, patchRetainsKeys, patchReplaces) = (nil, false, false, false)
        (isGranular, values, defaultValue) = (false, [], nil)
    }
}

/// The type of a message: its name and fields.
///
/// There is one instance for each message of proto/, created by ``Schema``, and one for each served version of a
/// custom kind, created from its definition. Immutable once ``Schema`` has linked the types, which happens before
/// they are used.
public final class MessageType: @unchecked Sendable {
    /// Full protobuf name, `kubernetes.core.v1.Pod`; of a custom kind `example.com/v1/Widget`.
    public let name: String
    /// Its index in ``Schema/messageTypes``; -1 for a custom kind.
    let index: Int
    /// Kubernetes' API group, `""` for core; meaningful for kinds.
    public let group: String
    public let version: String
    /// The last part of ``name``: `Pod`.
    public let kind: String
    public let form: Form
    /// Has apiVersion and kind in JSON.
    public let isKind: Bool
    /// Server-side apply replaces the whole value.
    public let isAtomic: Bool
    /// The REST resource that serves this kind, if there is one.
    public let resource: Resource?
    /// Properties that only custom kinds have.
    let custom: CustomTypeParts?
    /// In JSON's order.
    public private(set) var fields: [Field] = []
    /// The numbers of ``fields``, which are read without a retain of each.
    private(set) var numbersInJSONOrder: [UInt8] = []
    /// In the order of numbers, which is the order on the wire.
    public private(set) var fieldsByNumber: [Field] = []
    /// The fields that JSON has even if they are absent, and inlined messages, which may have such fields.
    private(set) var alwaysWritten = FieldNumbers()
    private let numbered: FixedReferences<Field>
    private var byName: [String: Field] = [:]
    private let names: FixedReferences<JSONNames>

    init(
        name: String, index: Int, group: String, version: String, form: Form, isKind: Bool,
        isAtomic: Bool, resource: Resource?, numberMax: Int
    ) {
        self.name = name
        self.index = index
        self.group = group
        self.version = version
        apiVersion = group.isEmpty ? version : "\(group)/\(version)"
        self.form = form
        self.isKind = isKind
        self.isAtomic = isAtomic
        self.resource = resource
        custom = nil
        numbered = FixedReferences(count: numberMax + 1)
        names = FixedReferences(count: 1)
        kind = String(name[name.index(after: name.lastIndex(of: ".") ?? name.startIndex)...])
    }

    /// Creates a custom kind, which shares its tables with all others.
    init(
        custom parts: CustomTypeParts, name: String, kind: String, group: String, version: String,
        resource: Resource
    ) {
        let layout = CustomLayout.shared
        self.name = name
        self.kind = kind
        self.group = group
        self.version = version
        apiVersion = group.isEmpty ? version : "\(group)/\(version)"
        self.resource = resource
        custom = parts
        (index, form, isKind, isAtomic) = (-1, .fields, true, false)
        (numbered, names) = (layout.numbered, layout.names)
        (fields, fieldsByNumber) = (layout.fields, layout.fields)
        numbersInJSONOrder = layout.fields.map { UInt8($0.number) }
        byName = ["metadata": layout.fields[0]]
        if layout.fields[0].isAlwaysWritten { alwaysWritten.insert(layout.fields[0].number) }
    }

    /// `v1`, `apps/v1`.
    public let apiVersion: String

    /// The apiVersion that clients see. It is `v1` for kinds of meta.k8s.io that belong to every group, such as
    /// Status.
    public var clientAPIVersion: String {
        let isShared = group == "meta.k8s.io" && !kind.hasPrefix("PartialObjectMetadata")
        return isShared ? "v1" : apiVersion
    }

    func link(_ fields: [Field]) {
        self.fields = fields
        fieldsByNumber = fields.sorted { $0.number < $1.number }
        for field in fields {
            precondition(field.number < UInt64.bitWidth, "\(name).\(field.name) has no place in FieldNumbers")
            numbered.set(field, at: field.number)
            if field.isInline || field.isAlwaysWritten { alwaysWritten.insert(field.number) }
        }
        numbersInJSONOrder = fields.map { UInt8($0.number) }
        byName = Dictionary(uniqueKeysWithValues: fields.map { ($0.name, $0) })
    }

    /// Second step of linking, after all types have their fields.
    func linkNames() {
        names.set(JSONNames(of: self), at: 0)
    }

    /// All names that its JSON object may contain.
    var jsonNames: JSONNames {
        guard let names = names[0] else { preconditionFailure("\(name) is not linked") }
        return names
    }

    /// The field with a number, in constant time.
    public func field(_ number: Int) -> Field? { numbered[number] }

    /// The field with a JSON name; fields of inlined messages are not among them.
    public func field(_ name: String) -> Field? {
        var text = name
        // Faster than the dictionary, but without the names of inlined messages.
        if let names = names[0], let index = text.withCursor({ names.find($0, 0..<$0.end) }),
            names.entries[index].via == 0
        {
            return numbered[names.entries[index].number]
        }
        return byName[name]
    }
}

extension MessageType: Hashable {
    public static func == (a: MessageType, b: MessageType) -> Bool { a === b }
    public func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}

/// A REST resource and its names. A class, as each operation has one and is copied often.
public final class Resource: Sendable {
    /// A subresource such as status or scale.
    public struct Subresource: Hashable, Sendable {
        public let name: String
        /// Group and version of its kind; nil if they are the resource's own.
        public let group: String?
        public let version: String?
        public let kind: String
        public let verbs: [String]

        public init(
            name: String, group: String? = nil, version: String? = nil, kind: String, verbs: [String]
        ) {
            (self.name, self.group, self.version) = (name, group, version)
            (self.kind, self.verbs) = (kind, verbs)
        }
    }
    /// Plural, as in the path: `pods`.
    public let name: String
    public let singular: String
    public let shortNames: [String]
    public let categories: [String]
    public let isNamespaced: Bool
    public let verbs: [String]
    public let subresources: [Subresource]

    public init(
        name: String, singular: String, shortNames: [String], categories: [String],
        isNamespaced: Bool, verbs: [String], subresources: [Subresource]
    ) {
        (self.name, self.singular) = (name, singular)
        (self.shortNames, self.categories) = (shortNames, categories)
        (self.isNamespaced, self.verbs, self.subresources) = (isNamespaced, verbs, subresources)
    }
}

extension Resource: Hashable {
    public static func == (a: Resource, b: Resource) -> Bool {
        (a.name, a.singular, a.isNamespaced) == (b.name, b.singular, b.isNamespaced)
            && (a.shortNames, a.categories, a.verbs) == (b.shortNames, b.categories, b.verbs)
            && a.subresources == b.subresources
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(name) }
}
