public import APIClient
public import APIErrors
import Wire

/// The built-in resources that a server has, by its discovery.
public struct ServedResources: Sendable {
    /// The versions of each group, the preferred one first.
    private let versions: [String]
    private var resources: Set<String> = []

    /// Asks for the resources of those versions that are in `known`.
    public init(_ client: some APIClient, known: Set<String>) async throws(APIError) {
        versions = try await client.apiVersions()
        for version in versions where known.contains(version) {
            for (_, resource) in try await client.resources(of: version) {
                resources.insert("\(version)/\(resource.name)")
            }
        }
    }

    /// Lower numbers are preferred; nil if the resource is not served in this version.
    public func priority(of apiVersion: String, _ resource: String) -> Int? {
        resources.contains("\(apiVersion)/\(resource)") ? versions.firstIndex(of: apiVersion) : nil
    }
}
