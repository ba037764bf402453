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
        look(at: pod.spec.tree)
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

    /// Collects secrets and config maps by the schema. The type of an inlined reference identifies the kind. All other
    /// references in a pod are to secrets.
    private mutating func look(at message: Message) {
        message.forEachField { field, value in
            if case .string(let name) = value, field.name == "secretName" { secrets.insert(name) }
            guard case .message(let inner) = value else { return }
            guard let reference = CoreV1.LocalObjectReference(inner) else { return look(at: inner) }
            if field.isInline, message.type.kind.hasPrefix("ConfigMap") {
                configMaps.insert(reference.name)
            } else {
                secrets.insert(reference.name)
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
