internal import COpenSSL
import Encodings
import Glibc

/// The HTTP proxies that an environment names with `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY`, as Go's clients use them.
///
/// - Source: golang.org/x/net/http/httpproxy.
public struct HTTPProxies: Sendable {
    /// The entry of `NO_PROXY` that a server has to match.
    fileprivate enum Exception {
        case everything
        /// An address with a prefix of this many bits. Port 0 is any.
        case addresses([UInt8], bits: Int, port: Int)
        /// A domain with its subdomains, or these alone if it begins with a dot.
        case domain(String, port: Int)
    }

    private let plain: HTTPProxy?
    private let secure: HTTPProxy?
    private var exceptions: [Exception] = []

    /// Those of this process, as they were at the first use.
    public static let ofProcess = HTTPProxies { name in unsafe getenv(name).map { unsafe String(cString: $0) } }

    /// - Parameter variable: Returns a variable of the environment. Names in upper case come first.
    public init(_ variable: (String) -> String?) {
        func text(_ name: String) -> String {
            let upper = variable(name) ?? ""
            return upper.isEmpty ? variable(name.lowercased()) ?? "" : upper
        }
        plain = HTTPProxy(text("HTTP_PROXY"))
        secure = HTTPProxy(text("HTTPS_PROXY"))
        exceptions = text("NO_PROXY").split(separator: ",").compactMap { Exception($0) }
    }

    /// Returns the proxy for requests to a server; nil for a direct connection, which servers of this machine always have.
    public func proxy(for host: String, port: Int, isSecure: Bool) -> HTTPProxy? {
        guard let proxy = isSecure ? secure : plain else { return nil }
        let name = host.lowercased()
        let address = addressBytes(name)
        if name == "localhost" || address?.isLoopback == true { return nil }
        return exceptions.contains { $0.matches(name, address, port) } ? nil : proxy
    }
}

extension HTTPProxies.Exception {
    /// Nil for a text without a host.
    init?(_ text: Substring) {
        var host = String(decoding: trimmed(text.utf8), as: UTF8.self).lowercased()
        guard host != "*" else {
            self = .everything
            return
        }
        if let slash = host.lastIndex(of: "/"), let address = addressBytes(String(host[..<slash])),
            let bits = Int(host[host.index(after: slash)...]), (0...address.count * 8).contains(bits)
        {
            self = .addresses(address, bits: bits, port: 0)
            return
        }
        var port = 0
        // An IPv6 address has more than one colon, unless it is in brackets.
        if let colon = host.lastIndex(of: ":"), host.hasPrefix("[") || host.firstIndex(of: ":") == colon,
            let number = UInt16(host[host.index(after: colon)...])
        {
            (port, host) = (Int(number), String(host[..<colon]))
        }
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        if let address = addressBytes(host) {
            self = .addresses(address, bits: address.count * 8, port: port)
            return
        }
        if host.hasPrefix("*.") { host.removeFirst() }
        guard !host.isEmpty else { return nil }
        self = .domain(host, port: port)
    }

    func matches(_ host: String, _ address: [UInt8]?, _ port: Int) -> Bool {
        switch self {
        case .everything: return true
        case .addresses(let network, let bits, let only):
            guard let address, address.count == network.count, only == 0 || only == port else { return false }
            return (0..<bits).allSatisfy { (bit: Int) in
                let byte = bit / 8
                let mask: UInt8 = 0x80 >> (bit % 8)
                let difference = address[byte] ^ network[byte]
                return difference & mask == 0
            }
        case .domain(let domain, let only):
            guard only == 0 || only == port else { return false }
            return domain.hasPrefix(".") ? host.hasSuffix(domain) : host == domain || host.hasSuffix(".\(domain)")
        }
    }
}

/// An HTTP proxy, which connects a client with other servers.
public struct HTTPProxy: Hashable, Sendable {
    public var host: String
    public var port: Int
    /// The value of the header field `Proxy-Authorization`; nil if the proxy needs none.
    public var authorization: String?
    /// The reason for which this client cannot use the proxy; nil if it can.
    public private(set) var problem: String?

    /// Parses `http://[USER[:PASSWORD]@]HOST[:PORT]`, where the scheme may be missing; nil for an empty text.
    ///
    /// A proxy of another kind is one with a ``problem``, so that no request goes past it.
    public init?(_ text: String) {
        guard !text.isEmpty else { return nil }
        let url = WebURL(lenient: text.contains("://") ? text : "http://\(text)")
        let server: (host: String, port: Int)? = url?.server(defaultPort: 80)
        host = server?.host ?? ""
        port = server?.port ?? 0
        authorization = url?.basicAuthorization
        if let scheme = url?.scheme, scheme != "http" {
            problem = "the proxy has the scheme \(scheme), and only http is supported"
        } else if port == 0 {
            problem = "the proxy's address is none"
        }
    }
}

/// Returns the 4 or 16 bytes of an IP address; nil for any other text.
private func addressBytes(_ text: String) -> [UInt8]? {
    var v4 = in_addr()
    if unsafe inet_pton(AF_INET, text, &v4) == 1 { return unsafe withUnsafeBytes(of: &v4) { unsafe Array($0) } }
    var v6 = in6_addr()
    guard unsafe inet_pton(AF_INET6, text, &v6) == 1 else { return nil }
    let bytes = unsafe withUnsafeBytes(of: &v6) { unsafe Array($0) }
    let isMapped = bytes.prefix(10).allSatisfy { $0 == 0 } && bytes[10] == 0xFF && bytes[11] == 0xFF
    return isMapped ? Array(bytes[12...]) : bytes
}

extension [UInt8] {
    /// Whether an address is one of this machine.
    fileprivate var isLoopback: Bool {
        count == 4 ? self[0] == 127 : last == 1 && dropLast().allSatisfy { $0 == 0 }
    }
}
