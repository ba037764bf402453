import APIClient
import APIErrors
import Wire

/// The kinds of a server's discovery that are neither built into this program nor defined by a
/// CustomResourceDefinition: those of aggregated APIs, and those of other versions of Kubernetes.
struct DiscoveredKinds: Sendable {
    /// By `RESOURCE.GROUP`. The preferred version comes first.
    private(set) var types: [String: [MessageType]] = [:]
    /// Why the resources of an API version are not known now. Its earlier ones are kept in ``types``.
    private(set) var failures: [String: String] = [:]

    private static let builtInVersions: Set<String> = Set(Schema.resourceTypes.map(\.apiVersion))

    /// Asks the server again.
    ///
    /// - Parameter isDefined: Whether CustomResourceDefinitions provide an API version.
    /// - Throws: If the server does not list its API versions.
    func updated(
        by client: any APIClient, isDefined: (_ group: String, _ version: String) -> Bool
    ) async throws(APIError) -> DiscoveredKinds {
        var served: [String] = []
        do throws(APIError) { served = try await client.apiVersions() } catch  where error.isNotFound {}
        let versions = Set(served)
        let builtIn: Set<String> = Set(
            Schema.resourceTypes.filter { versions.contains($0.apiVersion) }.map(\.resourceName))
        var found = DiscoveredKinds()
        for apiVersion in served where !Self.builtInVersions.contains(apiVersion) {
            let parts: [String] = apiVersion.split(separator: "/").map(String.init)
            guard parts.count == 2, !isDefined(parts[0], parts[1]) else { continue }
            var listed: [MessageType] = types.values.joined().filter { $0.apiVersion == apiVersion }
            do throws(APIError) {
                listed = try await client.resources(of: apiVersion).map {
                    MessageType(customKind: $0.kind, group: parts[0], version: parts[1], resource: $0.resource)
                }
            } catch {
                found.failures[apiVersion] = error.message
            }
            for type in listed where !builtIn.contains(type.resourceName) {
                found.types[type.resourceName, default: []].append(type)
            }
        }
        return found
    }
}

extension MessageType {
    /// `deployments.apps`, `pods.`
    var resourceName: String { "\(resource?.name ?? "").\(group)" }

    func serves(_ verbs: String...) -> Bool { verbs.allSatisfy { resource?.verbs.contains($0) == true } }
}
