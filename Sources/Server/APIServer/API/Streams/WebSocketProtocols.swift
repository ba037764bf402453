import Registry

/// The header field `Sec-WebSocket-Protocol`. Browsers can't set `Authorization`, so they send their token as one of the
/// protocols, in URL-safe base64.
public struct WebSocketProtocols: Equatable, Sendable {
    private static let tokenPrefix = "base64url.bearer.authorization.k8s.io."

    /// The protocols without the token.
    public let names: [String]
    /// The tokens as they were sent, still encoded.
    public let encodedTokens: [String]

    public init(_ field: String) {
        let all = field.split(separator: ",").map { String(trimmed($0)) }
        names = all.filter { !$0.hasPrefix(Self.tokenPrefix) }
        encodedTokens = all.filter { $0.hasPrefix(Self.tokenPrefix) }
            .map { String($0.dropFirst(Self.tokenPrefix.count)) }
    }
}
