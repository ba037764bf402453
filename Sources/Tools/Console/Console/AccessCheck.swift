import Encodings
import PKI
import Transport
import WebSockets

/// Decides which requests may use the user's credentials.
///
/// Every program and every web page of the machine can connect to the console. Only the page that the console serves
/// knows its key. The key is no cookie, because browsers send cookies to all ports of a host.
public struct AccessCheck: Sendable {
    /// Why a request is refused.
    public enum Refusal: Error, Equatable {
        /// Another name than the console's own leads here: a web site that changed its address (DNS rebinding).
        case foreignHost
        case foreignOrigin
        case noKey

        /// One sentence with the remedy.
        public var message: String {
            switch self {
            case .foreignHost: "the console answers at the address that it printed, and not under other names"
            case .foreignOrigin: "pages of other addresses may not use the console"
            case .noKey: "the key is missing or out of date; open the address that martlet console printed"
            }
        }
    }

    /// The header field with the key.
    public static let keyField = "x-martlet-key"
    /// What a WebSocket, which has no header fields of its own, names among its protocols.
    static let keyProtocol = "martlet.key."
    private static let names = ["127.0.0.1", "localhost", "[::1]"]

    public let key: String
    private let hosts: Set<String>

    /// - Parameters:
    ///   - address: The address that the console listens at, without brackets.
    public init(key: String, address: String, port: Int) {
        self.key = key
        let own = address.contains(":") ? "[\(address)]" : address
        var hosts = Set((Self.names + [own]).map { "\($0):\(port)" })
        if port == 80 { hosts.formUnion(Self.names + [own]) }
        self.hosts = hosts
    }

    /// Makes a key that cannot be guessed.
    public static func makeKey() -> String { Base64.encodeForURL(SecureRandom.bytes(count: 24)) }

    /// Checks a request for a static file, which is no secret.
    public func checkHost(_ headers: HTTPHeaders) throws(Refusal) {
        guard let host = headers["host"], hosts.contains(host.lowercased()) else { throw .foreignHost }
    }

    /// Checks a request that is sent on with the user's credentials.
    public func check(_ headers: HTTPHeaders) throws(Refusal) {
        try checkHost(headers)
        if let origin = headers["origin"], origin != "http://\(headers["host"] ?? "")" { throw .foreignOrigin }
        if let site = headers["sec-fetch-site"], site != "same-origin" { throw .foreignOrigin }
        let given =
            headers[Self.keyField]
            ?? Self.protocols(headers).lazy
            .filter { $0.hasPrefix(Self.keyProtocol) }.map { String($0.dropFirst(Self.keyProtocol.count)) }.first
        guard let given, equalsInConstantTime(Array(given.utf8), Array(key.utf8)) else { throw .noKey }
    }

    /// The protocols that a WebSocket's request names.
    static func protocols(_ headers: HTTPHeaders) -> [String] {
        headers.values("sec-websocket-protocol").flatMap { $0.split(separator: ",") }
            .map { String($0.drop { $0 == " " }.prefix { $0 != " " }) }
    }
}
