import APIClient
import APIErrors
import Controllers
import Kubernetes
import Manifests
import Posix
import Wire

extension Twin {
    /// Adds all that a client may list. Sends only GET requests, and none for an extension API server.
    ///
    /// - Throws: Also if nodes or pods cannot be listed.
    mutating func addAll(listedBy client: any APIClient) async throws {
        var forbidden: [String] = []
        for type in try await builtInTypes(of: client) { try await addAll(of: type, client, &forbidden) }
        // In the storage version, which needs no conversion webhook.
        for definition in definitions.values {
            guard let version = definition.observedVersion else { continue }
            try await addAll(of: definition.type(version: version), client, &forbidden)
        }
        guard !forbidden.isEmpty else { return }
        notes.append("You may not list these resources, so they are missing: \(Self.abridged(forbidden)).")
    }

    /// Returns each resource of Kubernetes' own groups in the first version that both servers have.
    private mutating func builtInTypes(of client: any APIClient) async throws(APIError) -> [MessageType] {
        var types: [String: MessageType] = [:]
        var served: Set<String> = []
        for apiVersion in try await client.apiVersions() {
            let version = ObjectIdentity(apiVersion: apiVersion, kind: "")
            guard !version.isCustom, version.group != "metrics.k8s.io" else { continue }
            let resources: [(kind: String, resource: Resource)]
            do throws(APIError) { resources = try await client.resources(of: apiVersion) } catch {
                guard apiVersion != "v1", Self.concernsOneResource(error) else { throw error }
                notes.append("\(apiVersion) is unavailable, so its objects may be missing: \(error.message)")
                continue
            }
            for (kind, resource) in resources {
                let name: String = ObjectIdentity(apiVersion: apiVersion, kind: kind).qualifiedKind
                guard Self.isStored(resource), !Self.localKinds.contains(name) else { continue }
                served.insert(name)
                if types[name] == nil { types[name] = Schema.kind(apiVersion, kind) }
            }
        }
        let unknown: Set<String> = served.subtracting(types.keys)
        if !unknown.isEmpty { notes.append("Martlet serves no version of these kinds: \(Self.abridged(unknown)).") }
        // Nodes first, so that a missing permission is reported at once.
        return types.sorted { ($0.key == "Node" ? "" : $0.key) < ($1.key == "Node" ? "" : $1.key) }.map(\.value)
    }

    private mutating func addAll(of type: MessageType, _ client: any APIClient, _ forbidden: inout [String])
        async throws
    {
        let name: String = type.resource?.name ?? type.kind
        do {
            let items = try await Pager(ResourceAddress(type), of: client).all {
                Progress.show("Listing \(name): \($0)")
            }
            for item in items { try add(item.tree()) }
        } catch let error as APIError where type !== CoreV1.Node.messageType && type !== CoreV1.Pod.messageType {
            if type === CoreV1.Secret.messageType { lacksSecrets = true }
            if error.code == 403 { return forbidden.append(name) }
            guard type.isCustom || Self.concernsOneResource(error) else { throw error }
            let qualified: String = type.group.isEmpty ? name : "\(name).\(type.group)"
            notes.append("\(qualified) cannot be listed, so they are missing: \(error.message)")
        }
    }

    /// Whether other lists may work. For example, only Secrets get 500 while a KMS plugin is down.
    private static func concernsOneResource(_ error: APIError) -> Bool { error.code == 404 || error.code >= 500 }
}
