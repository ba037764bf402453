internal import COpenSSL

/// Errors of keys and certificates.
public enum PKIError: Error, Equatable, CustomStringConvertible {
    /// The bytes are truncated, damaged, or of another type. The text says what.
    case unreadable(String)
    /// Valid, but not usable for this purpose, such as a key of another kind or an invalid name.
    case unsupported(String)
    /// OpenSSL failed, for example because it had no memory or no randomness.
    case failed(String)

    /// The reason as text for users.
    public var reason: String {
        switch self {
        case .unreadable(let text), .unsupported(let text), .failed(let text): text
        }
    }

    public var description: String { reason }
}

/// Returns the oldest error in OpenSSL's queue for this thread, and clears the queue. Callers must also clear
/// the queue before the OpenSSL call, because other code may leave errors in it.
func popOpenSSLError() -> String {
    let code = ERR_get_error()
    ERR_clear_error()
    guard code != 0, let reason = unsafe ERR_reason_error_string(code) else { return "unknown" }
    return unsafe String(cString: reason)
}
