internal import COpenSSL
public import PKI

/// Errors of certificates, keys and TLS connections.
public enum TLSError: Error, Equatable, CustomStringConvertible {
    /// The certificates, the key or the CAs cannot be used. The text says which, and why.
    case unusableIdentity(String)
    /// The peer violated the protocol, or the negotiation failed. The text is OpenSSL's.
    case handshakeFailed(String)
    case handshakeTimedOut(Duration)
    /// The connection broke after the handshake.
    case connectionFailed(String)
    /// The client does not trust the server's certificate.
    case untrustedServer(ChainProblem)

    public var description: String {
        switch self {
        case .unusableIdentity(let reason): reason
        case .handshakeFailed(let reason), .connectionFailed(let reason): "TLS failed: \(reason)"
        case .handshakeTimedOut(let limit): "TLS failed: no end within \(limit)"
        case .untrustedServer(let reason): "the server's certificate is not trusted: \(reason)"
        }
    }
}

/// Returns the oldest error in OpenSSL's queue for this thread, and clears the queue. Callers must also clear
/// the queue before the OpenSSL call, because other code may leave errors in it.
func popOpenSSLError() -> String {
    let code = ERR_get_error()
    ERR_clear_error()
    guard code != 0, let reason = unsafe ERR_reason_error_string(code) else { return "unknown" }
    return unsafe String(cString: reason)
}
