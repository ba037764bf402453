import Kubernetes
public import Wire

/// The definition of one served version of a kind.
///
/// The properties of a custom version are in ``Wire/MessageType/structure``: fields, columns, scale and selectable
/// fields.
public final class ResourceDefinition: Sendable {
    /// The type that clients receive.
    public let type: MessageType
    public let resource: Resource
    /// The common properties of all versions of a custom kind; nil for built-in kinds.
    let custom: CustomKind?
    /// The kind of a list of the objects.
    package let listKind: String
    /// The warning for clients that use a deprecated version.
    package let deprecationWarning: String?
    /// What executes the operations on its objects.
    let handler: OperationHandler
    /// The identity of the resource in metrics.
    package let counted: CountedResource
    /// Nil if it is served without a feature gate.
    let feature: Features.Name?

    /// Served kinds that are deprecated in Kubernetes v1.36, with its messages.
    private static let deprecations = [
        CoreV1.Endpoints.messageType: "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice",
        CoreV1.ComponentStatus.messageType: "v1 ComponentStatus is deprecated in v1.19+",
    ]

    /// A built-in kind.
    init(_ type: MessageType, _ resource: Resource) {
        (self.type, self.resource) = (type, resource)
        listKind = "\(type.kind)List"
        (custom, deprecationWarning) = (nil, Self.deprecations[type])
        handler = OperationHandler(type, nil)
        (counted, feature) = (CountedResource(type, resource), OptionalAPIs.feature(of: type))
    }

    /// A served version of a custom kind.
    init(
        _ type: MessageType, _ resource: Resource, of kind: CustomKind, deprecationWarning: String?
    ) {
        (self.type, self.resource, custom) = (type, resource, kind)
        listKind = kind.listKind
        self.deprecationWarning = deprecationWarning
        handler = .registry(.objects)
        (counted, feature) = (CountedResource.interned(type, resource), nil)
    }
}
