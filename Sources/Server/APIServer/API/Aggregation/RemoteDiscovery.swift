import Discovery
import Kubernetes
import Registry
import Wire

extension APIServer {
    /// The interval between reads of a server's documents, as kube-aggregator's.
    private static let refreshInterval = Duration.seconds(60)
    /// The same after a read that failed.
    private static let retryInterval = Duration.seconds(5)

    /// Reads the discovery documents of aggregated API servers, so that clients find their resources here. Runs until the
    /// task is cancelled.
    public func followRemoteAPIs() async {
        while !Task.isCancelled {
            let known = registry.resources.current.remote.all
            // At the same time, so that a server that does not answer delays no other one.
            let isComplete = await withTaskGroup(of: Bool.self) { group in
                for (name, entry) in known {
                    group.addTask { [self] in
                        let contents = entry.api.isAvailable ? await contents(of: entry.api) : nil
                        let stale = RemoteContents(discovery: .stale(entry), openAPI: entry.contents?.openAPI)
                        _ = registry.resources.change { $0.setContents(contents ?? stale, of: name) }
                        return contents != nil
                    }
                }
                var isComplete = true
                for await isRead in group where !isRead { isComplete = false }
                return isComplete
            }
            let limit = isComplete ? Self.refreshInterval : Self.retryInterval
            await registry.remoteChange.wait(upTo: known.isEmpty ? .seconds(3600) : limit)
        }
    }

    /// Returns nil if the server does not answer.
    private func contents(of api: RemoteAPI) async -> RemoteContents? {
        do {
            let server = try self.server(of: api)
            let accept = ["v2", "v2beta1"].map {
                "application/json;g=apidiscovery.k8s.io;v=\($0);as=APIGroupDiscoveryList"
            }
            let all = try await read("/apis", accept: accept.joined(separator: ","), from: server)
            var found: ApidiscoveryV2.APIVersionDiscovery?
            if all.status == 200, all.contentType.contains("APIGroupDiscoveryList") {
                found = ApidiscoveryV2.APIVersionDiscovery(aggregated: all.body, api)
            } else {
                let own = try await read("/apis/\(api.apiVersion)", accept: "application/json", from: server)
                if own.status == 200 { found = ApidiscoveryV2.APIVersionDiscovery(resources: own.body, api) }
            }
            guard var found else { return nil }
            found.freshness = "Current"
            return RemoteContents(discovery: found, openAPI: await openAPI(of: api, server))
        } catch {
            // The condition Available has the reason.
            return nil
        }
    }

    /// Returns the path of the version's OpenAPI 3.0 document.
    private func openAPI(of api: RemoteAPI, _ server: RemoteServer) async -> String? {
        do {
            let index = try await read("/openapi/v3", accept: "application/json", from: server)
            guard index.status == 200, case .map(let members) = try Value(json: index.body),
                case .map(let paths)? = members["paths"], case .map(let entry)? = paths["apis/\(api.apiVersion)"],
                case .string(let url)? = entry["serverRelativeURL"]
            else { return nil }
            return url
        } catch {
            // A server need not describe its API.
            return nil
        }
    }
}

extension ApidiscoveryV2.APIVersionDiscovery {
    /// What was known of a version whose server does not answer.
    fileprivate static func stale(_ entry: RemoteAPITable.Entry) -> Self {
        var known = entry.contents?.discovery ?? Self { $0.version = entry.api.version }
        known.freshness = "Stale"
        return known
    }

    /// The version in a server's aggregated document; nil if that cannot be decoded.
    fileprivate init?(aggregated json: [UInt8], _ api: RemoteAPI) {
        let type = ApidiscoveryV2.APIGroupDiscoveryList.messageType
        guard let tree = try? ObjectCodec.decode(json.renamed(type), .json).object,
            let list = ApidiscoveryV2.APIGroupDiscoveryList(tree)
        else { return nil }
        let group = list.items.first { $0.metadata.name == api.group }
        // A server without the version has no resources there.
        self = group?.versions.first { $0.version == api.version } ?? Self { $0.version = api.version }
    }

    /// The version from a server's list of its resources; nil if that cannot be decoded.
    fileprivate init?(resources json: [UInt8], _ api: RemoteAPI) {
        guard let tree = try? ObjectCodec.decode(json.renamed(MetaV1.APIResourceList.messageType), .json).object,
            let list = MetaV1.APIResourceList(tree)
        else { return nil }
        self.init(list.resources, version: api.version)
    }

    private init(_ all: [MetaV1.APIResource], version: String) {
        self.init {
            $0.version = version
            $0.resources = all.filter { !$0.name.contains("/") }.map { resource in
                ApidiscoveryV2.APIResourceDiscovery {
                    $0.resource = resource.name
                    $0.responseKind = resource.groupVersionKind
                    $0.scope = resource.namespaced ? "Namespaced" : "Cluster"
                    $0.singularResource = resource.singularName
                    $0.verbs = resource.verbs
                    $0.shortNames = resource.shortNames
                    $0.categories = resource.categories
                    $0.subresources = all.filter { $0.name.hasPrefix("\(resource.name)/") }.map { sub in
                        ApidiscoveryV2.APISubresourceDiscovery {
                            $0.subresource = String(sub.name.dropFirst(resource.name.count + 1))
                            $0.responseKind = sub.groupVersionKind
                            $0.verbs = sub.verbs
                        }
                    }
                }
            }
        }
    }
}

extension MetaV1.APIResource {
    fileprivate var groupVersionKind: MetaV1.GroupVersionKind {
        MetaV1.GroupVersionKind {
            $0.group = group
            $0.version = version
            $0.kind = kind
        }
    }
}

extension [UInt8] {
    /// The JSON object with the apiVersion and kind of `type`: servers may omit them, or name an older version.
    fileprivate func renamed(_ type: MessageType) -> [UInt8] {
        guard case .map(var members)? = try? Value(json: self) else { return self }
        members["apiVersion"] = .string(type.apiVersion)
        members["kind"] = .string(type.kind)
        return Value.map(members).json
    }
}
