public import Wire

/// The objects in its own namespace that a pod needs on its node, by the names in its specification.
public struct PodReferences {
    public private(set) var secrets: Set<String> = []
    public private(set) var configMaps: Set<String> = []
    public let claims: Set<String>
    public private(set) var resourceClaims: Set<String> = []
    public let serviceAccount: String

    public init(_ pod: CoreV1.Pod) {
        serviceAccount = pod.spec.serviceAccountName
        claims = Self.claims(of: pod)
        look(at: pod.spec.tree, along: Route.ofPodSpec)
        secrets.remove("")
        configMaps.remove("")
        for claim in pod.spec.resourceClaims {
            if let name = claim.resourceClaimName { resourceClaims.insert(name) }
        }
        for status in pod.status.resourceClaimStatuses {
            if let name = status.resourceClaimName { resourceClaims.insert(name) }
        }
        if let extended = pod.status.extendedResourceClaimStatus { resourceClaims.insert(extended.resourceClaimName) }
    }

    public static func claims(of pod: CoreV1.Pod) -> Set<String> {
        Set(
            pod.spec.volumes.compactMap { volume in
                if let claim = volume.volumeSource.persistentVolumeClaim { return claim.claimName }
                return volume.volumeSource.ephemeral == nil ? nil : "\(pod.metadata.name)-\(volume.name)"
            })
    }

    private mutating func look(at message: Message, along routes: [Route]) {
        let present = message.fieldNumbers
        for route in routes where present.contains(route.number) {
            guard let value = message[route.number] else { continue }
            if case .list(let elements) = value {
                for element in elements { add(element, route.target) }
            } else {
                add(value, route.target)
            }
        }
    }

    private mutating func add(_ value: Value, _ target: Route.Target) {
        switch target {
        case .secret: if case .string(let name) = value { secrets.insert(name) }
        case .configMap: if case .string(let name) = value { configMaps.insert(name) }
        case .inside(let routes): if case .message(let message) = value { look(at: message, along: routes) }
        }
    }

    /// A field that names a secret or a config map, or contains such fields.
    private struct Route: Sendable {
        enum Target: Sendable {
            case secret
            case configMap
            case inside([Route])
        }

        let number: Int
        let target: Target

        static let ofPodSpec: [Route] = all(in: CoreV1.PodSpec.messageType)

        /// The type of an inlined reference identifies the kind. All other references in a pod are to secrets.
        private static func all(in type: MessageType, named: Target? = nil) -> [Route] {
            type.fields.compactMap { field in
                if field.name == "secretName" { return Route(number: field.number, target: .secret) }
                if field.name == "name", let named { return Route(number: field.number, target: named) }
                guard let inner = field.type, !field.isMap else { return nil }
                let kind: Target = field.isInline && type.kind.hasPrefix("ConfigMap") ? .configMap : .secret
                let routes = all(in: inner, named: inner === CoreV1.LocalObjectReference.messageType ? kind : nil)
                return routes.isEmpty ? nil : Route(number: field.number, target: .inside(routes))
            }
        }
    }
}

extension Message {
    /// Calls `body` with each field's value, and with each element of a list.
    public func forEachField(_ body: (Field, Value) -> Void) {
        for (number, value) in contents {
            guard let field = type.field(number) else { continue }
            if case .list(let elements) = value {
                for element in elements { body(field, element) }
            } else {
                body(field, value)
            }
        }
    }
}
