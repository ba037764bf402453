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
        let secure = "https://"
        let plain = "http://"
        guard text.hasPrefix(secure) || text.hasPrefix(plain) else {
            throw KubeconfigError("server: \"\(text)\" does not begin with https://")
        }
        isSecure = text.hasPrefix(secure)
        let rest = text.dropFirst(isSecure ? secure.count : plain.count)
        let authority = rest.prefix { $0 != "/" }
        guard !authority.contains("@") else {
            throw KubeconfigError("server: remove the user and password from the URL")
        }
        var path = String(rest.dropFirst(authority.count))
        while path.hasSuffix("/") { path.removeLast() }
        self.path = path
        // The last colon precedes the port, unless it is within the brackets of an IPv6 address.
        let colon = authority.lastIndex(of: ":").flatMap { index in
            authority[index...].contains("]") ? nil : index
        }
        host = authority[..<(colon ?? authority.endIndex)].filter { $0 != "[" && $0 != "]" }
        guard let colon else {
            port = isSecure ? 443 : 80
            return
        }
        guard let number = UInt16(authority[authority.index(after: colon)...]) else {
            throw KubeconfigError("server: \"\(text)\" has no port that is a number")
        }
        port = Int(number)
    }
}
