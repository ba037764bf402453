import APIErrors
import Synchronization
import Wire

/// The name, namespace and selectors of a list or watch.
public struct Selection: Sendable {
    let labels: LabelSelector
    private let fields: FieldSelector
    private let selectable: SelectableFields
    private let conversion: Conversion?
    private let kind: CustomKind?
    /// The type in the request.
    private let type: MessageType
    /// The name if exactly one is selected.
    let onlyName: String?
    /// The node if the objects of exactly one are selected. Empty for objects without a node.
    let onlyNode: String?
    let isEverything: Bool
    /// Whether the object must be decoded. Name, namespace and labels can be read without that.
    let needsTree: Bool
    /// The fields in the selector, each once.
    private let fieldNames: [String]
    private let servedType: MessageType

    /// Labels that the stored bytes of each selected object have. A webhook may change those of a custom object.
    var requiredLabels: [(key: String, value: String)] {
        guard kind == nil else { return [] }
        return labels.requirements.filter {
            [.equals, .doubleEquals, .isIn].contains($0.operator) && $0.values.count == 1
        }
        .map { ($0.key, $0.values[0]) }
    }

    /// A watch keeps a few hundred bytes for each.
    private static let labelRequirementsMax: Int = 10_000

    /// Parses the field and label selectors of a list or watch.
    ///
    /// A name in the path is also selected: old clients watch one object that way.
    ///
    /// - Throws: 400, with Kubernetes' message, for invalid selectors or fields that the kind does not support.
    init(_ operation: Operation) throws(APIError) {
        let parameters = operation.list
        conversion = operation.conversion
        kind = operation.definition?.custom
        type = operation.type
        servedType = operation.servedType
        selectable = Self.selectableFields(of: operation)
        do throws(SelectorError) {
            labels =
                parameters.labelSelector.isEmpty
                ? .everything : try LabelSelector(parsing: parameters.labelSelector)
            var requirements: [FieldSelector.Requirement] = []
            if !parameters.fieldSelector.isEmpty {
                let selector = try FieldSelector(parsing: parameters.fieldSelector)
                try selectable.check(selector)
                requirements = selector.requirements
            }
            if let name = operation.name {
                requirements.append(.init(field: "metadata.name", value: name))
            }
            fields = FieldSelector(requirements)
        } catch { throw .badRequest(error.description) }
        guard labels.requirements.count <= Self.labelRequirementsMax else {
            throw .badRequest(
                "the label selector exceeds the limit of \(Self.labelRequirementsMax) requirements: "
                    + "combine the values of a label with 'in' or 'notin'")
        }
        onlyName = fields.exactValue(of: "metadata.name")
        onlyNode = type.isCustom ? nil : fields.exactValue(of: NodePodIndex.nodeField)
        isEverything = labels.isEverything && fields.isEverything
        needsTree = fields.requirements.contains {
            $0.field != "metadata.name" && $0.field != "metadata.namespace"
        }
        fieldNames = needsTree ? Set(fields.requirements.map(\.field)).sorted() : []
    }

    /// Whether it selects by an object's node, and by nothing else.
    var isByNodeAlone: Bool { onlyNode != nil && labels.isEverything && fields.requirements.count == 1 }

    /// Everything other than the object that ``fieldValues(of:type:)`` depends on.
    var fieldsVariant: [UInt8] {
        Array("\(kind?.generation ?? 0) \(servedType.apiVersion) \(fieldNames.joined(separator: " "))".utf8)
    }

    /// Returns the values of the selector's fields in a stored object; nil if it cannot be decoded, or needs a webhook.
    func fieldValues(of bytes: RawSpan, type: MessageType) -> [String]? {
        if conversion == nil, kind == nil {
            var values: [String] = []
            for name in fieldNames {
                guard let text = selectable.text(of: name, bytes: bytes) else { break }
                values.append(text)
            }
            if values.count == fieldNames.count { return values }
        }
        guard !takesWebhook(bytes), let tree = self.tree(of: bytes, as: type) else { return nil }
        let served = conversion?.served(tree) ?? tree
        return fieldNames.map { selectable.text(of: $0, in: served) }
    }

    /// Whether the field selector matches the result of ``fieldValues(of:type:)``.
    func matches(fieldValues values: [String]) -> Bool {
        fields.matches { name in fieldNames.firstIndex(of: name).map { values[$0] } ?? "" }
    }

    /// Whether a stored object is selected. If a webhook has to convert it before its fields can be read, only the
    /// labels are checked, and the caller checks the converted object again.
    func matches(_ bytes: RawSpan, type: MessageType) -> Bool {
        if isEverything { return true }
        if let matches = matchesUndecoded(bytes) { return matches }
        guard !takesWebhook(bytes) else { return true }
        // The conversion of a selected custom object reports why it cannot be read.
        guard let tree = self.tree(of: bytes, as: type) else { return kind != nil }
        return selectable.matches(fields, conversion?.served(tree) ?? tree)
    }

    /// Whether an object is selected; nil if its labels are, and it has to be decoded or converted for its fields.
    private func matchesUndecoded(_ bytes: RawSpan) -> Bool? {
        guard labels.matches(object: bytes) else { return false }
        if fields.isEverything { return true }
        if conversion == nil, kind == nil, let matches = selectable.matches(fields, bytes: bytes) { return matches }
        guard !needsTree else { return nil }
        guard let header = try? ObjectHeader(bytes) else { return false }
        return fields.matches { $0 == "metadata.name" ? header.name : header.namespace }
    }

    private func takesWebhook(_ bytes: RawSpan) -> Bool {
        guard let kind, kind.webhook != nil else { return false }
        return !kind.isStored(bytes, as: type)
    }

    private func tree(of bytes: RawSpan, as type: MessageType) -> Message? {
        guard let kind, !kind.isStored(bytes, as: type) else {
            return try? ObjectCodec.message(bytes, as: type)
        }
        return (try? kind.read(bytes.array)).map { kind.converted($0, to: type) }
    }

    /// Data that was read from an object for one selection and can be used by others. Thousands of watches may read the
    /// same object. A few hundred bytes.
    struct Reading: Sendable {
        /// The fields of the stored type.
        fileprivate var fields: [String: String]?
    }

    /// As ``matches(_:type:)``, but reads only data that `reading` does not contain.
    func matches(_ bytes: [UInt8], type: MessageType, _ reading: inout Reading) -> Bool {
        if isEverything { return true }
        if let matches = bytes.withRawSpan(matchesUndecoded) { return matches }
        guard conversion == nil, kind?.webhook == nil else { return unsafe matches(bytes.span.bytes, type: type) }
        if reading.fields == nil, let tree = try? ObjectCodec.message(bytes, as: type) {
            reading.fields = selectable.texts(in: tree)
        }
        guard let texts = reading.fields else { return false }
        return fields.matches { texts[$0] ?? "" }
    }

    private static let known = Mutex<[MessageType: SelectableFields]>([:])

    private static func selectableFields(of operation: Operation) -> SelectableFields {
        let type = operation.servedType
        if type.isCustom { return SelectableFields(ofCustom: type) }
        return known.withLock { known in
            if let fields = known[type] { return fields }
            let fields = SelectableFields(of: type)
            known[type] = fields
            return fields
        }
    }
}
