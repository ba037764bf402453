import APIErrors
import Wire

/// The built-in resources that a server has, by its discovery.
public struct ServedResources: Sendable {
    /// The versions of each group, the preferred one first.
    private var versions = ["v1"]
    private var resources: Set<String> = []

    /// Why a server did not say what it has.
    public struct Failure: Error, CustomStringConvertible {
        public let description: String
    }

    /// Asks for the resources of those versions that are in `known`.
    public init(_ client: HTTPAPIClient, known: Set<String>) async throws(Failure) {
        do throws(APIError) {
            for group in Self.maps("groups", of: try await client.read("/apis")) {
                versions += Self.maps("versions", of: .map(group)).compactMap { Self.text("groupVersion", of: $0) }
            }
            for version in versions where known.contains(version) {
                let list = try await client.read(version == "v1" ? "/api/v1" : "/apis/\(version)")
                for resource in Self.maps("resources", of: list) {
                    if let name = Self.text("name", of: resource) { resources.insert("\(version)/\(name)") }
                }
            }
        } catch { throw Failure(description: error.message) }
    }

    /// Lower numbers are preferred; nil if the resource is not served in this version.
    public func priority(of apiVersion: String, _ resource: String) -> Int? {
        resources.contains("\(apiVersion)/\(resource)") ? versions.firstIndex(of: apiVersion) : nil
    }

    private static func maps(_ key: String, of value: Value) -> [ValueMap] {
        guard case .map(let map) = value, case .list(let list)? = map[key] else { return [] }
        return list.compactMap { if case .map(let map) = $0 { map } else { nil } }
    }

    private static func text(_ key: String, of map: ValueMap) -> String? {
        if case .string(let text)? = map[key] { text } else { nil }
    }
}
