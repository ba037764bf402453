import Kubernetes
import Wire

/// A version of an API group that a service of the cluster serves, as its APIService says.
package struct RemoteAPI: Hashable, Sendable {
    package let group: String
    package let version: String
    package let groupPriority: Int
    let versionPriority: Int
    package let namespace: String
    package let service: String
    package let port: Int
    /// The CAs of the server's certificate, in PEM; empty for the system's CAs.
    package let authoritiesPEM: [UInt8]
    package let isCertificateChecked: Bool
    /// The reason of the APIService's condition Available unless that is true, when this is nil.
    let unavailability: String?

    package var isAvailable: Bool { unavailability == nil }

    package var apiVersion: String { "\(group)/\(version)" }

    /// The group without which no APIService could be repaired.
    private static let ownGroup = ApiregistrationV1.APIService.messageType.group

    /// Nil for an APIService of this server itself.
    package init?(_ object: ApiregistrationV1.APIService) {
        let spec = object.spec
        guard let reference = spec.service, !spec.group.isEmpty, spec.group != Self.ownGroup else { return nil }
        (group, version) = (spec.group, spec.version)
        (groupPriority, versionPriority) = (spec.groupPriorityMinimum, spec.versionPriority)
        (namespace, service, port) = (reference.namespace, reference.name, reference.port ?? 443)
        (authoritiesPEM, isCertificateChecked) = (spec.caBundle, !spec.insecureSkipTLSVerify)
        let condition = object.status.conditions.find("Available")
        unavailability = condition?.isTrue == true ? nil : condition?.reason ?? "UnknownReason"
    }
}

/// What a remote API serves, from the discovery and OpenAPI documents of its server.
package struct RemoteContents: Hashable, Sendable {
    package var discovery: ApidiscoveryV2.APIVersionDiscovery
    /// The path of the version's OpenAPI 3.0 document at its server, with a hash; nil if it has none.
    package var openAPI: String?

    package init(discovery: ApidiscoveryV2.APIVersionDiscovery, openAPI: String?) {
        (self.discovery, self.openAPI) = (discovery, openAPI)
    }
}
