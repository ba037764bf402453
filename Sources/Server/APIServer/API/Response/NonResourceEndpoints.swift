import APIErrors
import Authorization
public import Discovery
import Registry
public import Wire

/// The endpoints at non-resource paths.
public struct NonResourceEndpoints: Sendable {
    private let jsonWebKeys: String
    private let tokenAlgorithms: [String]
    private let issuer: String
    private let jsonWebKeysURL: String?
    private let serverURL: @Sendable () -> String?
    private let now: @Sendable () -> Timestamp
    let hashes = DocumentHashes()
    let version: VersionInfo
    let documents = DiscoveryCache()
    let isLogBlocked: @Sendable () -> Bool

    /// - Parameters:
    ///   - jsonWebKeys: The JWK set for the verification of service account tokens.
    ///   - issuer: The issuer of those tokens.
    ///   - jsonWebKeysURL: Where the keys are published; nil if this server serves them.
    ///   - serverURL: This server's URL for clients on other machines; nil until it listens.
    ///   - version: The response of /version.
    ///   - isLogBlocked: Whether the reader of the process's log output has stopped reading.
    public init(
        jsonWebKeys: String, tokenAlgorithms: Set<String> = [], issuer: String, jsonWebKeysURL: String? = nil,
        version: VersionInfo = VersionInfo(),
        now: @escaping @Sendable () -> Timestamp, serverURL: @escaping @Sendable () -> String? = { nil },
        isLogBlocked: @escaping @Sendable () -> Bool = { false }
    ) {
        self.isLogBlocked = isLogBlocked
        self.version = version
        self.jsonWebKeys = jsonWebKeys
        self.tokenAlgorithms = tokenAlgorithms.sorted()
        self.issuer = issuer
        self.jsonWebKeysURL = jsonWebKeysURL
        self.serverURL = serverURL
        self.now = now
    }

    func respond(
        _ target: RequestTarget, _ request: APIRequest, _ query: QueryParameters, _ metrics: Metrics,
        _ catalog: ResourceCatalog
    ) throws(APIError) -> APIResponse {
        guard ["get", "head"].contains(target.verb) else {
            return isKnown(target.path) ? try refuseMethod() : Self.notFound
        }
        let parts = target.path.split(separator: "/")
        switch parts.first {
        case nil: return Self.index(catalog)
        case "metrics" where parts.count == 1:
            return Self.text(
                metrics.text(version: version), type: "text/plain; version=0.0.4; charset=utf-8")
        case "metrics" where target.path == "/metrics/descriptions":
            return Self.text(metrics.descriptions, type: "text/plain; version=0.0.4; charset=utf-8")
        case "openapi":
            let api = hashes.api(of: catalog)
            return try openAPI(parts.dropFirst(), request, query, api, remote: catalog.remote)
        case "openid" where target.path == Self.jsonWebKeysPath:
            return Self.text(jsonWebKeys, type: "application/jwk-set+json")
        case ".well-known" where target.path == "/.well-known/openid-configuration":
            return Self.text(openIDConfiguration, type: "application/json")
        case "api", "apis": return try discovery(target, request, documents.discovery(of: catalog))
        case "version" where parts.count == 1: return versionResponse
        default: return Self.notFound
        }
    }

    /// 404 for an unknown path.
    static let notFound = APIResponse(
        status: 404, contentType: "text/plain; charset=utf-8",
        body: .bytes(Array("404 page not found\n".utf8)))

    static func text(_ text: String, type: String) -> APIResponse {
        APIResponse(status: 200, contentType: type, body: .bytes(Array(text.utf8)))
    }

    private func refuseMethod() throws(APIError) -> APIResponse { throw .methodNotAllowed }

    private func isKnown(_ path: String) -> Bool {
        path.split(separator: "/").first.map {
            ["healthz", "livez", "readyz", "api", "apis", "version", "metrics", "openapi"].contains($0)
        } ?? true
    }

    /// Returns the paths of the server, for `GET /`.
    private static func index(_ catalog: ResourceCatalog) -> APIResponse {
        var paths: Set = [
            "/.well-known/openid-configuration", "/api", "/apis", "/apis/", "/metrics", "/openapi/v2",
            "/openapi/v3", "/openapi/v3/", jsonWebKeysPath, "/version",
        ]
        for type in catalog.types {
            let group = type.group.isEmpty ? "/api" : "/apis/\(type.group)"
            paths.formUnion([group, "\(group)/\(type.version)"])
        }
        for (endpoint, checks) in HealthCheck.names {
            paths.formUnion(["/\(endpoint)"] + checks.map { "/\(endpoint)/\($0)" })
        }
        let lines = paths.sorted().map { "    \"\($0)\"" }.joined(separator: ",\n")
        return text("{\n  \"paths\": [\n\(lines)\n  ]\n}", type: "application/json")
    }

    static let jsonWebKeysPath = "/openid/v1/jwks"

    private var openIDConfiguration: String {
        let keysURL = jsonWebKeysURL ?? (serverURL() ?? issuer) + Self.jsonWebKeysPath
        return """
            {"issuer":"\(issuer)","jwks_uri":"\(keysURL)","response_types_supported":\
            ["id_token"],"subject_types_supported":["public"],\
            "id_token_signing_alg_values_supported":[\(tokenAlgorithms.map(\.quoted).joined(separator: ","))]}
            """
    }
}
