import APIClient
import APIErrors
import CommandSupport
import Encodings
import KubeClient
import Manifests
import Posix
import Synchronization
import Wire

/// A resource in one version, as discovery describes it.
struct APIResource: Hashable, Sendable {
    let apiVersion: String
    let name: String
    let kind: String
    var isNamespaced = false
    var verbs: Set<String> = []
    /// The singular, the short names and the kind, in lowercase.
    var aliases: Set<String> = []
    var categories: Set<String> = []

    static let namespaces = APIResource(apiVersion: "v1", name: "namespaces", kind: "Namespace")
    static let volumes = APIResource(apiVersion: "v1", name: "persistentvolumes", kind: "PersistentVolume")
    static let definitions = APIResource(
        apiVersion: "apiextensions.k8s.io/v1", name: "customresourcedefinitions", kind: "CustomResourceDefinition")

    var identity: ObjectIdentity { ObjectIdentity(apiVersion: apiVersion, kind: kind) }
    var group: String { identity.group }
    /// `deployments.apps`
    var qualifiedName: String { group.isEmpty ? name : "\(name).\(group)" }

    func path(namespace: String = "", name object: String? = nil) -> String {
        let scope: [String] = isNamespaced && !namespace.isEmpty ? ["namespaces", namespace] : []
        let segments: [String] = scope + [name] + (object.map { [$0] } ?? [])
        return ResourceAddress.path(of: apiVersion) + segments.map { "/" + PercentEncoding.encode($0) }.joined()
    }
}

/// The resources that a connection has found, by their kinds. A missing one may be defined later.
final class DiscoveredResources: Sendable {
    fileprivate let byKind: Mutex<[ObjectIdentity: APIResource]> = Mutex([:])
}

extension Cluster {
    func resources(of manifests: [Manifest]) async throws -> [ObjectIdentity: Result<APIResource, APIError>] {
        try await resources(ofKinds: Set(manifests.map(\.identity.ofKind)))
    }

    /// Returns the resource of each kind, or why there is none.
    func resources(ofKinds kinds: Set<ObjectIdentity>) async throws -> [ObjectIdentity: Result<APIResource, APIError>] {
        let versions: Set<String> = discovered.byKind.withLock { known in
            Set(kinds.filter { known[$0] == nil }.map(\.apiVersion))
        }
        let failures: [(String, APIError)?] = try await Self.concurrently(Array(versions)) { version in
            try await discover(version).map { (version, $0) }
        }
        let failed: [String: APIError] = Dictionary(uniqueKeysWithValues: failures.compactMap { $0 })
        let known: [ObjectIdentity: APIResource] = discovered.byKind.withLock { $0 }
        var resources: [ObjectIdentity: Result<APIResource, APIError>] = [:]
        for kind in kinds {
            let text = "no matches for kind \"\(kind.kind)\" in version \"\(kind.apiVersion)\""
            resources[kind] =
                known[kind].map { .success($0) }
                ?? .failure(failed[kind.apiVersion] ?? APIError(code: 404, reason: .notFound, message: text))
        }
        return resources
    }

    /// Records the resources of an API version. Returns the error of a version that exists but does not respond.
    private func discover(_ apiVersion: String) async throws(APIError) -> APIError? {
        do throws(APIError) {
            let served: [APIResource] = try await resources(of: apiVersion)
            discovered.byKind.withLock { known in
                known.merge(served.map { ($0.identity, $0) }) { first, _ in first }
            }
            return nil
        } catch {
            guard error.code != 0, error.code != 401 else { throw error }
            guard !error.isNotFound else { return nil }
            return APIError(code: error.code, reason: error.reason, message: "\(apiVersion): \(error.message)")
        }
    }

    func resources(of apiVersion: String) async throws(APIError) -> [APIResource] {
        try await client.resources(of: apiVersion).map { kind, resource in
            APIResource(
                apiVersion: apiVersion, name: resource.name, kind: kind, isNamespaced: resource.isNamespaced,
                verbs: Set(resource.verbs), aliases: Set(resource.shortNames + [resource.singular, kind.lowercased()]),
                categories: Set(resource.categories))
        }
    }
}

/// The resources that a server has.
struct Discovery {
    /// In the server's order of preference.
    private var all: [APIResource] = []
    /// The API versions that did not respond, with the reason.
    private(set) var unavailable: [(apiVersion: String, reason: String)] = []

    init(of cluster: Cluster) async throws {
        for apiVersion in try await cluster.client.apiVersions() {
            do { all += try await cluster.resources(of: apiVersion) } catch {
                guard error.code != 0, apiVersion != "v1" else { throw error }
                unavailable.append((apiVersion, error.message))
            }
        }
    }

    private var preferred: [APIResource] {
        var seen: Set<String> = []
        return all.filter { seen.insert($0.qualifiedName).inserted }
    }

    /// Returns the resources whose objects the cluster itself stores and clients can create, and warns of the others.
    /// A custom resource has its storage version, which needs no conversion webhook.
    func stored(in cluster: Cluster) async throws -> [APIResource] {
        var storageVersions: [String: String] = [:]
        for definition in try await cluster.read([.definitions]) {
            let version: String? = definition.maps("spec", "versions").first { $0["storage"] == .bool(true) }?.text(
                "name")
            storageVersions[definition.text("metadata", "name")] =
                "\(definition.text("spec", "group"))/\(version ?? "")"
        }
        return preferred.filter { $0.verbs.isSuperset(of: ["create", "list", "delete"]) }.compactMap { resource in
            if let version = storageVersions[resource.qualifiedName] {
                return all.first { $0.name == resource.name && $0.apiVersion == version } ?? resource
            }
            guard resource.identity.isCustom else { return resource }
            LogOutput.writeLine(
                "warning: \(resource.qualifiedName) is left out: an extension API server has its objects")
            return nil
        }
    }

    /// Looks up names as kubectl does: `deploy`, `Deployment`, `deployments.apps`, `deployments.v1.apps` or `all`. Also
    /// accepts `apps/v1/deployments`.
    func resources(named names: [String]) throws -> [APIResource] {
        var seen: Set<APIResource> = []
        return try names.flatMap(resources(named:)).filter { seen.insert($0).inserted }
    }

    private func resources(named text: String) throws -> [APIResource] {
        let word: String = text.lowercased()
        let name = String(word.prefix { $0 != "." })
        let suffix = String(word.dropFirst(name.count + 1))
        func isInGroup(_ resource: APIResource) -> Bool {
            let version: Substring = resource.apiVersion.split(separator: "/").last ?? ""
            return ["", resource.group, "\(version).\(resource.group)"].contains(suffix)
        }
        let found: APIResource? =
            all.first { "\($0.apiVersion)/\($0.name)" == text } ?? all.first { $0.name == name && isInGroup($0) }
            ?? all.first { !name.isEmpty && $0.aliases.contains(name) && isInGroup($0) }
        if let found { return [found] }
        let category: [APIResource] = preferred.filter { $0.categories.contains(word) }
        guard category.isEmpty else { return category }
        var advice = "`kubectl api-resources` lists them"
        if let meant = Spelling.closest(to: word, in: all.flatMap { [$0.name, $0.qualifiedName] }) {
            advice = "did you mean \"\(meant)\"?"
        } else if !unavailable.isEmpty {
            advice = "these APIs do not respond: \(unavailable.map(\.apiVersion).joined(separator: ", "))"
        }
        throw CommandError(.usage, "the server has no resource \"\(text)\": \(advice)")
    }
}
