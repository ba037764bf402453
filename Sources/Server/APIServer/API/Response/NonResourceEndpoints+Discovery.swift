import APIErrors
import Authorization
import Discovery
import Registry
import Synchronization
import Wire

/// The discovery documents of the newest requested catalog.
final class DiscoveryCache: Sendable {
    private let newest = Mutex<(generation: Int, discovery: Discovery)?>(nil)

    func discovery(of catalog: ResourceCatalog) -> Discovery {
        if let known = newest.withLock({ $0 }), known.generation == catalog.generation {
            return known.discovery
        }
        let remote = catalog.remote.all.map { _, entry in
            RemoteVersion(
                group: entry.api.group, groupPriority: entry.api.groupPriority, version: entry.api.version,
                contents: entry.contents?.discovery)
        }
        let made = Discovery(types: catalog.ownTypes, storage: catalog.storageTypes, remote: remote)
        newest.withLock { known in
            if known.map({ $0.generation < catalog.generation }) ?? true {
                known = (catalog.generation, made)
            }
        }
        return made
    }
}

/// The endpoints /version, /api, /apis and /openapi.
extension NonResourceEndpoints {
    /// Returns the response for a non-resource path that begins with `api` or `apis`.
    func discovery(
        _ target: RequestTarget, _ request: APIRequest, _ discovery: Discovery
    ) throws(APIError) -> APIResponse {
        for clause in ResponseFormat.clauses(request.header("accept")) {
            let parts = clause.split(separator: ";").map { String(trimmed($0)) }
            if Set(parts.dropFirst()).isSuperset(of: Self.aggregatedParameters) {
                guard parts[0] == "application/json",
                    let document = discovery.aggregated(path: target.path)
                else { continue }
                return aggregated(document, request)
            }
            guard !parts.dropFirst().contains(where: { $0.hasPrefix("as=") }),
                let form = ResponseFormat(accept: String(clause))
            else { continue }
            return try plain(target, request, form, discovery)
        }
        throw ResponseFormat.notAcceptable
    }

    private static let aggregatedParameters =
        Set(Discovery.aggregatedParameters.split(separator: ";").map(String.init))

    private func aggregated(
        _ document: DiscoveryDocument, _ request: APIRequest
    ) -> APIResponse {
        let etag = document.etag ?? ""
        let isKnown = request.header("if-none-match") == etag
        var response = APIResponse(
            status: isKnown ? 304 : 200,
            contentType: "application/json;\(Discovery.aggregatedParameters)",
            body: .bytes(isKnown ? [] : document.bytes(.json)))
        response.headers = [("etag", etag), ("vary", "Accept"), ("cache-control", "public")]
        return response
    }

    private func plain(
        _ target: RequestTarget, _ request: APIRequest, _ form: ResponseFormat, _ discovery: Discovery
    ) throws(APIError) -> APIResponse {
        let host = request.header("host")
        guard let document = discovery.document(path: target.path, serverAddress: host) else {
            let parts = target.path.split(separator: "/")
            let isKnownGroup =
                parts.count > 2
                && discovery.document(path: "/apis/\(parts[1])") != nil
            if parts.first == "apis", !isKnownGroup { return Self.notFound }
            throw .unknownPath
        }
        let encoding: MediaType =
            switch form.encoding {
            case .json: .json
            case .yaml: .yaml
            case .protobuf: .protobuf
            }
        var response = APIResponse(
            status: 200, contentType: form.encoding.mediaType,
            body: .bytes(document.bytes(encoding)))
        response.headers = [("vary", "Accept")]
        return response
    }

    private static func json(_ bytes: [UInt8]) -> APIResponse {
        APIResponse(status: 200, contentType: "application/json", body: .bytes(bytes))
    }

    /// The response of /version.
    var versionResponse: APIResponse { Self.json(version.json) }
}
