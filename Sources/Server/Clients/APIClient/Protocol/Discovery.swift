public import APIErrors
public import Wire

// The discovery documents of an API server, in the form that servers of all versions have.

extension APIClient {
    /// Returns the served API versions, such as `apps/v1`. Within a group, the preferred version comes first.
    public func apiVersions() async throws(APIError) -> [String] {
        let groups: [Value] = try await read("/apis").list("groups")
        return ["v1"] + groups.flatMap { $0.list("versions").map { $0.text("groupVersion") } }.filter { !$0.isEmpty }
    }

    /// Returns the resources of an API version, with their kinds.
    public func resources(of apiVersion: String) async throws(APIError) -> [(kind: String, resource: Resource)] {
        let entries: [Value] = try await read(ResourceAddress.path(of: apiVersion)).list("resources")
        var subresources: [Substring: [Resource.Subresource]] = [:]
        for entry in entries {
            let path: [Substring] = entry.text("name").split(separator: "/")
            guard path.count == 2 else { continue }
            subresources[path[0], default: []].append(
                Resource.Subresource(
                    name: String(path[1]), group: entry.text("group"), version: entry.text("version"),
                    kind: entry.text("kind"), verbs: entry.texts("verbs")))
        }
        return entries.compactMap { entry in
            let name: String = entry.text("name")
            guard !name.isEmpty, !name.contains("/") else { return nil }
            let resource = Resource(
                name: name, singular: entry.text("singularName"), shortNames: entry.texts("shortNames"),
                categories: entry.texts("categories"),
                isNamespaced: entry.member("namespaced") == .bool(true), verbs: entry.texts("verbs"),
                subresources: subresources[name[...]] ?? [])
            return (entry.text("kind"), resource)
        }
    }
}

extension Value {
    fileprivate func member(_ name: String) -> Value? {
        if case .map(let members) = self { members[name] } else { nil }
    }

    fileprivate func list(_ name: String) -> [Value] { if case .list(let list)? = member(name) { list } else { [] } }

    fileprivate func texts(_ name: String) -> [String] {
        list(name).compactMap { if case .string(let text) = $0 { text } else { nil } }
    }

    /// Returns a member of a map; empty if it is missing or is no string.
    func text(_ name: String) -> String { if case .string(let text)? = member(name) { text } else { "" } }
}
