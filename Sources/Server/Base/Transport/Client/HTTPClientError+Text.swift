import PKI

extension HTTPClientError {
    /// The message of Go's HTTP client for the same error, because operators know these messages and search for them.
    ///
    /// - Parameters:
    ///   - host: The address that was connected to.
    ///   - name: The name that the server's certificate must have.
    public func text(host: String, port: Int, name: String) -> String {
        let dial = "dial tcp \(host.contains(":") ? "[\(host)]" : host):\(port)"
        switch self {
        case .unreachable(_, .connectTimeout): return "\(dial): i/o timeout"
        case .unreachable(_, .unknownName): return "dial tcp: lookup \(host): no such host"
        case .unreachable(let reason, _):
            return "\(dial): connect: \(reason.prefix(1).lowercased())\(reason.dropFirst())"
        case .proxy(let reason): return reason
        case .tls(let error): return error.text(name: name)
        case .disconnected: return "EOF"
        case .timedOut: return "context deadline exceeded"
        case .malformedResponse(let reason): return "net/http: HTTP/1.x transport connection broken: \(reason)"
        case .tooManyConnections: return "too many requests wait for this server"
        case .cancelled: return "context canceled"
        }
    }
}

extension TLSError {
    fileprivate func text(name: String) -> String {
        switch self {
        case .untrustedServer(let reason):
            "tls: failed to verify certificate: x509: \(Self.verdict(reason, name))"
        case .handshakeTimedOut: "net/http: TLS handshake timeout"
        case .handshakeFailed("wrong version number"), .handshakeFailed("packet length too long"):
            "http: server gave HTTP response to HTTPS client"
        case .handshakeFailed(let reason), .connectionFailed(let reason), .unusableIdentity(let reason):
            "tls: \(reason)"
        }
    }

    /// Returns Go's message for a verification error.
    private static func verdict(_ problem: ChainProblem, _ name: String) -> String {
        switch problem {
        case .expired, .notYetValid: "certificate has expired or is not yet valid"
        case .wrongName: "certificate is not valid for \(name)"
        default: "\(problem)"
        }
    }
}
