import APIErrors
import Authorization
import OpenAPI
import Registry
import Synchronization
import Validation
import Wire

/// A cache of the hashes of requested documents. A hash is sufficient for a 304 response.
///
/// There is at most one entry for each document. The documents themselves are not cached.
final class DocumentHashes: Sendable {
    private struct Entry {
        let hash: String
        /// The custom kinds in the document. The document changes with them.
        let kinds: [MessageType]
    }

    private let known = Mutex<[OpenAPIDocument: Entry]>([:])
    private let newest = Mutex<(generation: Int, api: DocumentedAPI)>(
        (0, DocumentedAPI(custom: [], returnedKinds: returnedKinds)))
    /// Without namespaces, which kube-apiserver does not list: usually they are returned while they still exist.
    private static let returnedKinds = Set(
        Schema.resourceTypes.filter {
            $0.traits.contains(.deletionReturnsObject) && $0 != Schema.kind("v1", "Namespace")
        })

    /// Returns the API with the served custom kinds.
    func api(of catalog: ResourceCatalog) -> DocumentedAPI {
        let generation = catalog.generation
        if let api = newest.withLock({ $0.generation == generation ? $0.api : nil }) { return api }
        let custom = catalog.types.filter(\.isCustom)
        let listKinds = custom.compactMap { type in catalog.definition(of: type).map { (type, $0.listKind) } }
        let api = DocumentedAPI(
            custom: custom, listKinds: Dictionary(listKinds) { $1 }, optionalAPIs: catalog.optionalAPIs,
            returnedKinds: Self.returnedKinds)
        let isNewest = newest.withLock { newest in
            guard newest.generation < generation else { return false }
            newest = (generation, api)
            return true
        }
        if isNewest { known.withLock { known in known = known.filter { api.has($0.key) } } }
        return api
    }

    /// Returns the hash of a served document. Generates the document if the hash is not cached.
    func hash(of document: OpenAPIDocument, _ api: DocumentedAPI) -> String? {
        knownHash(of: document, api) ?? document.bytes(of: api).map { record($0, for: document, api) }
    }

    private func knownHash(of document: OpenAPIDocument, _ api: DocumentedAPI) -> String? {
        guard let entry = known.withLock({ $0[document] }),
            entry.kinds.elementsEqual(api.customKinds(in: document), by: { $0 === $1 })
        else { return nil }
        return entry.hash
    }

    /// Caches and returns the hash of `bytes`.
    func record(_ bytes: [UInt8], for document: OpenAPIDocument, _ api: DocumentedAPI) -> String {
        if let hash = knownHash(of: document, api) { return hash }
        let entry = Entry(hash: OpenAPIDocument.hash(of: bytes), kinds: api.customKinds(in: document))
        known.withLock { $0[document] = entry }
        return entry.hash
    }
}

// The endpoints below /openapi.
extension NonResourceEndpoints {
    private static let protobuf = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"

    /// The media types of the version 2 document. Clients also request the last name, but cannot parse it in a
    /// response: `@` is invalid in a media type.
    private static let version2 = [
        "application/json", protobuf, "application/com.github.proto-openapi.spec.v2@v1.0+protobuf",
    ]

    /// - Throws: 406 if the client accepts none of the supported media types.
    func openAPI(
        _ path: ArraySlice<Substring>, _ request: APIRequest, _ query: QueryParameters,
        _ api: DocumentedAPI, remote: RemoteAPITable
    ) throws(APIError) -> APIResponse {
        let rest = path.dropFirst().joined(separator: "/")
        switch path.first {
        case "v2" where rest.isEmpty:
            let isJSON = try accepted(Self.version2, request) == Self.version2[0]
            return isJSON
                ? send(.version2(.json), as: Self.version2[0], request, api)
                : send(.version2(.protobuf), as: Self.protobuf, request, api)
        case "v3" where rest.isEmpty: return index(request, api, remote)
        case "v3":
            let document = OpenAPIDocument.version3(path: rest)
            guard api.has(document) else { return Self.notFound }
            let type = try accepted(["application/json"], request)
            guard let asked = query["hash"], let hash = hashes.hash(of: document, api) else {
                return send(document, as: type, request, api)
            }
            guard asked == hash else { return Self.moved(to: "/openapi/v3/\(rest)?hash=\(hash)") }
            var response = send(document, as: type, request, api)
            response.headers.append(("cache-control", "public, immutable"))
            return response
        default: return Self.notFound
        }
    }

    private func index(
        _ request: APIRequest, _ api: DocumentedAPI, _ remote: RemoteAPITable
    ) -> APIResponse {
        var links: [String: String] = [:]
        for (_, entry) in remote.all {
            if let link = entry.contents?.openAPI { links["apis/\(entry.api.apiVersion)"] = link }
        }
        let bytes = OpenAPIDocument.index(of: api, remote: links) { hashes.hash(of: $0, api) ?? "" }
        let etag = "\"\(OpenAPIDocument.hash(of: bytes))\""
        if Self.isUnchanged(etag, request) { return Self.unchanged(etag) }
        return APIResponse(
            status: 200, contentType: "text/plain; charset=utf-8", headers: [("etag", etag)],
            body: .bytes(bytes))
    }

    /// Returns the document, or 304 if the client has the current one.
    private func send(
        _ document: OpenAPIDocument, as type: String, _ request: APIRequest, _ api: DocumentedAPI
    ) -> APIResponse {
        if !request.headers.values("if-none-match").isEmpty, let hash = hashes.hash(of: document, api),
            Self.isUnchanged("\"\(hash)\"", request)
        {
            return Self.unchanged("\"\(hash)\"")
        }
        guard let bytes = document.bytes(of: api) else { return Self.notFound }
        let etag = "\"\(hashes.record(bytes, for: document, api))\""
        return APIResponse(
            status: 200, contentType: type, headers: [("etag", etag), ("vary", "Accept")],
            body: .bytes(bytes))
    }

    private static func isUnchanged(_ etag: String, _ request: APIRequest) -> Bool {
        let matching: [String] = [etag, "*", "W/\(etag)"]
        return request.header("if-none-match").split(separator: ",").contains { matching.contains(String(trimmed($0))) }
    }

    private static func unchanged(_ etag: String) -> APIResponse {
        APIResponse(
            status: 304, contentType: "application/json", headers: [("etag", etag)],
            body: .bytes([]))
    }

    /// Redirects a request with an outdated hash to the current document.
    private static func moved(to place: String) -> APIResponse {
        APIResponse(
            status: 301, contentType: "text/plain; charset=utf-8", headers: [("location", place)],
            body: .bytes([]))
    }

    /// Returns the media type among `types` that the Accept header prefers; the first one if there is no header.
    private func accepted(
        _ types: [String], _ request: APIRequest
    ) throws(APIError) -> String {
        for clause in ResponseFormat.clauses(request.header("accept")) {
            let asked = trimmed(clause.prefix { $0 != ";" })
            if asked == "*/*" || asked == "application/*" { return types[0] }
            if let type = types.first(where: { $0 == asked }) { return type }
        }
        throw .notAcceptable(accepted: types)
    }
}
