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
