public import APIErrors
public import Wire

// The discovery documents of an API server, in the form that servers of all versions have.

extension APIClient {
    /// Returns the served API versions, such as `apps/v1`. Within a group, the preferred version comes first.
    public func apiVersions() async throws(APIError) -> [String] {
        let groups: [Value] = try await read("/apis").items("groups")
        return ["v1"] + groups.flatMap { $0.items("versions").compactMap { $0.text("groupVersion") } }
    }

    /// Returns the resources of an API version, with their kinds.
    public func resources(of apiVersion: String) async throws(APIError) -> [(kind: String, resource: Resource)] {
        let entries: [Value] = try await read(ResourceAddress.path(of: apiVersion)).items("resources")
        var subresources: [Substring: [Resource.Subresource]] = [:]
        for entry in entries {
            let path: [Substring] = entry.text("name")?.split(separator: "/") ?? []
            guard path.count == 2 else { continue }
            subresources[path[0], default: []].append(
                Resource.Subresource(
                    name: String(path[1]), group: entry.text("group") ?? "", version: entry.text("version") ?? "",
                    kind: entry.text("kind") ?? "", verbs: entry.items("verbs").compactMap(\.asString)))
        }
        return entries.compactMap { entry in
            guard let name = entry.text("name"), !name.contains("/") else { return nil }
            let resource = Resource(
                name: name, singular: entry.text("singularName") ?? "",
                shortNames: entry.items("shortNames").compactMap(\.asString),
                categories: entry.items("categories").compactMap(\.asString),
                isNamespaced: entry.flag("namespaced") == true, verbs: entry.items("verbs").compactMap(\.asString),
                subresources: subresources[name[...]] ?? [])
            return (entry.text("kind") ?? "", resource)
        }
    }
}
