/// The fields by which objects of a type can be selected.
public struct SelectableFields: Sendable {
    private let paths: [String: [FieldPath]]
    /// Its definition lists more fields. Asking for them compiles its schema, which most lists do not need.
    private var customType: MessageType?
    /// The kind has more than the two fields that all kinds have.
    private let isOwn: Bool

    /// The fields that Kubernetes supports for the type: `metadata.name`, `metadata.namespace` and, for some kinds,
    /// others.
    public init(of type: MessageType) {
        let own = Self.ownFields[type.name]
        var paths: [String: [FieldPath]] = [:]
        for field in ["metadata.name", "metadata.namespace"] + (own ?? []) {
            let sources = Self.otherSources["\(type.name) \(field)"] ?? [field]
            paths[field] = sources.compactMap { FieldPath($0, in: type) }
        }
        if type.resource?.isNamespaced == false, own != nil { paths["metadata.namespace"] = nil }
        self.paths = paths
        isOwn = own != nil
    }

    /// The fields of a custom kind: name, namespace, and those that its definition lists.
    public init(ofCustom type: MessageType) {
        let metadata =
            type.resource?.isNamespaced == true
            ? ["metadata.name", "metadata.namespace"] : ["metadata.name"]
        customType = type
        var paths: [String: [FieldPath]] = [:]
        for field in metadata { paths[field] = FieldPath(field, in: type).map { [$0] } }
        self.paths = paths
        isOwn = true
    }

    private var definedFields: [String] { customType?.structure?.selectableFields ?? [] }

    /// Checks that all fields of a selector are supported.
    ///
    /// - Throws: ``SelectorError`` in Kubernetes' words.
    public func check(_ selector: FieldSelector) throws(SelectorError) {
        for requirement in selector.requirements where paths[requirement.field] == nil {
            let field = requirement.field
            if definedFields.contains(field) { continue }
            throw SelectorError(
                isOwn
                    ? "field label not supported: \(field)"
                    : "\(goQuoted(field)) is not a known field selector: "
                        + #"only "metadata.name", "metadata.namespace""#)
        }
    }

    /// Whether a selector that ``check(_:)`` accepted matches `object`.
    public func matches(_ selector: FieldSelector, _ object: Message) -> Bool {
        selector.matches { text(of: $0, in: object) }
    }

    /// The same for the bytes of a built-in object; nil if they have to be decoded for that.
    public func matches(_ selector: FieldSelector, bytes: RawSpan) -> Bool? {
        for condition in selector.conditions {
            guard let text = text(of: condition.field, bytes: bytes) else { return nil }
            guard condition.matches(text) else { return false }
        }
        return true
    }

    /// The value of a field in the bytes of a built-in object; nil if they have to be decoded for that.
    public func text(of field: String, bytes: RawSpan) -> String? {
        guard let sources = paths[field], sources.count == 1 else { return nil }
        return sources[0].text(in: bytes)
    }

    /// The values of all fields in `object`, to match it against many selectors.
    public func texts(in object: Message) -> [String: String] {
        Dictionary((definedFields + paths.keys).map { ($0, text(of: $0, in: object)) }) { first, _ in first }
    }

    /// The first of a field's sources that is not empty.
    public func text(of field: String, in object: Message) -> String {
        if let text = customType?.structure?.selectableText(of: field, in: object.content) { return text }
        for path in paths[field] ?? [] {
            let text = path.text(in: object)
            if !text.isEmpty { return text }
        }
        return ""
    }
}

extension SelectableFields {
    private static let ownFields: [String: [String]] = [
        "kubernetes.core.v1.Pod": [
            "spec.nodeName", "spec.restartPolicy", "spec.schedulerName", "spec.serviceAccountName",
            "spec.hostNetwork", "status.phase", "status.podIP", "status.podIPs",
            "status.nominatedNodeName", "spec.host",
        ],
        "kubernetes.core.v1.Node": ["spec.unschedulable"],
        "kubernetes.core.v1.Namespace": ["status.phase"],
        "kubernetes.core.v1.Secret": ["type"],
        "kubernetes.core.v1.Service": ["spec.clusterIP", "spec.type"],
        "kubernetes.core.v1.ReplicationController": ["status.replicas"],
        "kubernetes.core.v1.Event": [
            "involvedObject.kind", "involvedObject.namespace", "involvedObject.name",
            "involvedObject.uid", "involvedObject.apiVersion", "involvedObject.resourceVersion",
            "involvedObject.fieldPath", "reason", "reportingComponent", "source", "type",
        ],
        "kubernetes.events.v1.Event": [
            "regarding.kind", "regarding.namespace", "regarding.name", "regarding.uid",
            "regarding.apiVersion", "regarding.resourceVersion", "regarding.fieldPath", "reason",
            "reportingController", "type",
        ],
        "kubernetes.batch.v1.Job": ["status.successful"],
        "kubernetes.certificates.v1.CertificateSigningRequest": ["spec.signerName"],
        "kubernetes.resource.v1.ResourceSlice": ["spec.nodeName", "spec.driver"],
    ]

    /// The source of a selectable field, if its path differs from its name.
    private static let otherSources: [String: [String]] = [
        "kubernetes.core.v1.Event source": ["source.component", "reportingComponent"],
        "kubernetes.core.v1.Pod spec.host": ["spec.nodeName"],
        "kubernetes.core.v1.Pod status.podIP": ["status.podIPs.ip", "status.podIP"],
        "kubernetes.batch.v1.Job status.successful": ["status.succeeded"],
    ]
}
