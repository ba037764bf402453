import Encodings
import Kubernetes
import Wire

/// An OpenAPI document of the API, or of a part of it.
///
/// Documents are generated on request from the schema and the served custom kinds. They are not cached.
public enum OpenAPIDocument: Hashable, Sendable {
    /// The encodings of the OpenAPI 2.0 document.
    public enum Encoding: Hashable, Sendable {
        case json
        /// `openapi.v2.Document`, which kubectl before 1.27 requests.
        case protobuf
    }

    /// The whole API, as Swagger 2.0.
    case version2(Encoding)
    /// The API below a path such as `apis/apps/v1`, as OpenAPI 3.0.
    case version3(path: String)

    /// The Kubernetes version of the API.
    public static let version: String = KubernetesVersion.tag

    /// Returns the document, or nil if nothing is served below its path.
    ///
    /// - Complexity: O(*n*) in the bytes of the document: at most 0.6 MB for a part, and 1.4 MB for the whole API.
    public func bytes(of api: DocumentedAPI = .builtIn) -> [UInt8]? {
        let swagger = DocumentWriter(dialect: .version2, returnedKinds: api.returnedKinds)
        switch self {
        case .version2(.json): return swagger.document(of: api.parts, JSONOutput(.version2))
        case .version2(.protobuf): return swagger.document(of: api.parts, GnosticOutput())
        case .version3(let path):
            guard let part = api.part(at: path) else { return nil }
            return DocumentWriter(dialect: .version3, returnedKinds: api.returnedKinds)
                .document(of: [part], JSONOutput(.version3))
        }
    }

    /// Returns a hash of the content: 64 bits in hexadecimal digits.
    ///
    /// - Source: Fowler, Noll, Vo: FNV-1a.
    public static func hash(of bytes: [UInt8]) -> String {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in bytes { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return Hexadecimal.text(hash, uppercase: true)
    }

    /// The index of all OpenAPI 3.0 documents: their paths with the hashes of their content.
    ///
    /// - Parameter remote: The links to documents of other servers, by path.
    public static func index(
        of api: DocumentedAPI = .builtIn, remote: [String: String] = [:], hash: (OpenAPIDocument) -> String
    ) -> [UInt8] {
        let paths = Set(api.paths).union(remote.keys).sorted { $0.precedes($1) }
        let links = paths.map { path in
            let link = remote[path] ?? "/openapi/v3/\(path)?hash=\(hash(.version3(path: path)))"
            return (key: path, value: Value.object(["serverRelativeURL": .string(link)]))
        }
        return Value.object(["paths": .map(ValueMap(links))]).json
    }
}

/// The different member names of the two OpenAPI versions.
enum Dialect {
    case version2, version3

    var referencePrefix: String {
        switch self {
        case .version2: "#/definitions/"
        case .version3: "#/components/schemas/"
        }
    }

    func reference(to type: MessageType) -> Value { reference(named: type.definitionName) }

    func reference(named name: String) -> Value { .object(["$ref": .string(referencePrefix + name)]) }
}

extension Value {
    /// Returns a JSON object without the members that are nil.
    static func object(_ members: KeyValuePairs<String, Value?>) -> Value {
        var map = ValueMap()
        for (key, value) in members { map[key] = value }
        return .map(map)
    }

    static func strings(_ texts: [String]) -> Value { .list(texts.map { .string($0) }) }
}
