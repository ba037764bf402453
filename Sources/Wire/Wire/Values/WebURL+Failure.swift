import Encodings

extension WebURL.Failure: CustomStringConvertible {
    /// In the words of Go's `net/url`.
    public var description: String {
        let reason: String =
            switch problem {
            case .controlCharacter: "net/url: invalid control character in URL"
            case .empty: "empty url"
            case .notForRequests: "invalid URI for request"
            case .colonInFirstSegment: "first path segment in URL cannot contain colon"
            case .missingScheme: "missing protocol scheme"
            case .invalidUser: "net/url: invalid userinfo"
            case .missingBracket: "missing ']' in host"
            case .invalidPort(let port): "invalid port \(goQuoted(port)) after host"
            case .invalidHostCharacter(let scalar): "invalid character \(goQuoted(String(scalar))) in host name"
            case .invalidEscape(let escape): "invalid URL escape \(goQuoted(escape))"
            }
        return "parse \(goQuoted(text)): \(reason)"
    }
}
