/// A problem that only strict field validation rejects.
public enum DecodingIssue: Hashable, Sendable {
    /// With a path such as `spec.containers[0].imag`.
    case unknownField(String)
    case duplicateField(String)
    /// The duplicate keys of a YAML document, each described with its line.
    case duplicateKeys([String])

    /// In Kubernetes' words: `unknown field "dta"`.
    public var text: String {
        switch self {
        case .unknownField(let path): "unknown field \"\(path)\""
        case .duplicateField(let path): "duplicate field \"\(path)\""
        case .duplicateKeys(let keys): "yaml: unmarshal errors:\n" + keys.map { "  \($0)" }.joined(separator: "\n")
        }
    }
}

extension DecodeError {
    /// The error in one sentence.
    package var explanation: String {
        switch self {
        case .unrecognized(let text): text
        case .unknownKind(let apiVersion, let kind): "no kind \"\(kind)\" is known in \"\(apiVersion)\""
        case .malformed(let text, let apiVersion, let kind): "\(kind) of \(apiVersion): \(text)"
        case .tooBig: "the object is larger than \(InputLimits.objectBytesMax) bytes"
        }
    }
}
