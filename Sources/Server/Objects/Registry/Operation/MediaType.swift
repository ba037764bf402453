/// The format of a response: its encoding, and the representation of objects that the client requests.
public struct ResponseFormat: Sendable, Hashable {
    public enum Encoding: Sendable, Hashable {
        case json, yaml, protobuf

        public var mediaType: String {
            switch self {
            case .json: "application/json"
            case .yaml: "application/yaml"
            case .protobuf: "application/vnd.kubernetes.protobuf"
            }
        }
    }

    public enum Shape: Sendable, Hashable {
        case object
        /// `as=Table;g=meta.k8s.io;v=v1`
        case table
        /// `as=PartialObjectMetadata`, or its list for collections
        case metadata
    }

    public var encoding: Encoding
    public var shape: Shape
    /// The apiVersion of a table or of metadata.
    public var metaVersion = "meta.k8s.io/v1"
    /// Whether metadata was requested as `PartialObjectMetadataList`.
    public var isMetadataList = false

    public static let json = ResponseFormat(encoding: .json, shape: .object)

    /// Selects the most preferred available format of an Accept header, or JSON if there is no header. Nil if none is
    /// available, which is a 406.
    ///
    /// - Parameters:
    ///   - shapes: The available representations of the resource.
    ///   - hasProtobuf: Whether whole objects are available in protobuf.
    ///   - hasYAML: Whether YAML is available. It is not for a watch.
    public init?(accept: String, shapes: [Shape] = [.object], hasProtobuf: Bool = true, hasYAML: Bool = true) {
        self.init(.read(accept), shapes: shapes, hasProtobuf: hasProtobuf, hasYAML: hasYAML)
    }

    package init?(_ accept: AcceptHeader, shapes: [Shape], hasProtobuf: Bool, hasYAML: Bool) {
        let form = accept.forms.first { form in
            guard hasYAML || form.encoding != .yaml else { return false }
            return form.shape == .object ? hasProtobuf || form.encoding != .protobuf : shapes.contains(form.shape)
        }
        guard let form else { return nil }
        self = form
    }

    public init(encoding: Encoding, shape: Shape) {
        self.encoding = encoding
        self.shape = shape
    }

    /// Returns the clauses of an Accept header in descending preference: by `q`, then exact types before wildcards,
    /// then in their order. `*/*` if there is no header.
    package static func clauses(_ accept: String) -> [Substring] {
        guard !accept.isEmpty else { return ["*/*"] }
        let clauses = accept.split(separator: ",").enumerated().map { index, clause in
            let parts = clause.split(separator: ";").map(trimmed)
            let quality = parts.first { $0.hasPrefix("q=") }?.dropFirst(2) ?? "1"
            let wildcards = parts.first?.runes.count { $0 == "*" } ?? 0
            // As in Kubernetes, an invalid `q` is 0.
            return (rank: (-(Double(quality) ?? 0), wildcards, index), clause: clause)
        }
        return clauses.sorted { $0.rank < $1.rank }.map(\.clause)
    }

    /// As ``AcceptHeader/namesServedType``.
    static func names(servedType accept: String) -> Bool {
        clauses(accept).contains { clause in
            let mediaType: Substring? = clause.split(separator: ";").first.map(trimmed)
            return encoding(mediaType) != nil && mediaType != "application/*" && mediaType != "*"
        }
    }

    private static func encoding(_ mediaType: Substring?) -> Encoding? {
        switch mediaType {
        case "application/json", "*/*", "*", "application/*": .json
        case "application/yaml": .yaml
        case "application/vnd.kubernetes.protobuf": .protobuf
        default: nil
        }
    }

    /// Parses a clause; nil if the server does not support its format.
    static func parse(_ clause: Substring) -> ResponseFormat? {
        let parts = clause.split(separator: ";").map(trimmed)
        guard let encoding = encoding(parts.first) else { return nil }
        let parameters = Dictionary(
            parts.dropFirst().compactMap(parameter), uniquingKeysWith: { first, _ in first })
        var form = ResponseFormat(encoding: encoding, shape: .object)
        switch parameters["as"] {
        case nil: return parameters["g"] == nil && parameters["v"] == nil ? form : nil
        case "Table" where encoding != .protobuf: form.shape = .table
        case "PartialObjectMetadata", "PartialObjectMetadataList": form.shape = .metadata
        default: return nil
        }
        guard parameters["g"] == "meta.k8s.io",
            let version = parameters["v"], ["v1", "v1beta1"].contains(version)
        else { return nil }
        form.isMetadataList = parameters["as"] == "PartialObjectMetadataList"
        form.metaVersion = "meta.k8s.io/\(version)"
        return form
    }

    private static func parameter(_ part: Substring) -> (String, String)? {
        guard let equals = part.firstIndex(of: "=") else { return nil }
        return (String(part[..<equals]), String(part[part.index(after: equals)...]))
    }
}

/// Returns the text without leading and trailing spaces and tabs.
package func trimmed(_ text: Substring) -> Substring {
    let isSpace = { (character: Character) in character == " " || character == "\t" }
    var text = text.drop(while: isSpace)
    while let last = text.last, isSpace(last) { text.removeLast() }
    return text
}
