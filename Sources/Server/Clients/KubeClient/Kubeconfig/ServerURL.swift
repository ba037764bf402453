import Encodings
import Posix
import Wire

/// The parts of a URL such as `https://127.0.0.1:6443/prefix`.
public struct ServerURL: Hashable, Sendable {
    public let isSecure: Bool
    /// A name or an IP address, without brackets.
    public let host: String
    public let port: Int
    public let path: String

    /// `127.0.0.1:6443`, `[::1]:6443`
    public var authority: String { "\(host.contains(":") ? "[\(host)]" : host):\(port)" }

    /// Whether traffic to a host stays on this machine. Resolves no name.
    public static func isThisMachine(_ host: String) -> Bool {
        host == "localhost" || IPAddress(host)?.isLoopback == true || Files.hostAddresses.contains(host)
    }

    /// As in kubectl, a server without a scheme uses plain HTTP.
    init(of cluster: KubeconfigEntry) throws(KubeconfigError) {
        guard let text = try cluster.text("server") else { throw KubeconfigError("server: not set") }
        try self.init(text.dropLast().contains("/") ? text : "http://\(text)")
    }

    public init(_ text: String) throws(KubeconfigError) {
        // No message shows a password.
        let shown: String = text.contains("@") ? "the URL" : "\"\(text)\""
        let noScheme = KubeconfigError("server: \(shown) does not begin with https://")
        let noPort = KubeconfigError("server: \(shown) has no port that is a number")
        let noHost = KubeconfigError("server: \(shown) has no valid host")
        let url: WebURL
        do throws(WebURL.Failure) { url = try WebURL(parsingLeniently: text) } catch {
            switch error.problem {
            case .missingScheme, .colonInFirstSegment: throw noScheme
            case .invalidPort: throw noPort
            default: throw noHost
            }
        }
        isSecure = url.scheme == "https"
        guard isSecure || url.scheme == "http" else { throw noScheme }
        guard url.user == nil else { throw KubeconfigError("server: remove the user and password from the URL") }
        guard !url.hostname.isEmpty else { throw noHost }
        guard let server = url.server(defaultPort: isSecure ? 443 : 80) else { throw noPort }
        host = server.host
        port = server.port
        path = String(url.path.dropLast { $0 == "/" })
    }
}
