import Authentication
import Encodings
import Registry

extension APIRequest {
    /// The client's IP address without brackets; empty if it is not known.
    fileprivate var remoteHost: String {
        guard let colon = remoteAddress.lastIndex(of: ":") else { return "" }
        return String(remoteAddress[..<colon].drop { $0 == "[" }.prefix { $0 != "]" })
    }
}

/// The header fields of a request that is sent on.
enum ForwardedHeaders {
    /// Fields about the connection, which the next one has for itself.
    private static let ofConnection: Set<String> = [
        "connection", "content-length", "expect", "host", "keep-alive", "proxy-authenticate", "proxy-authorization",
        "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade",
    ]

    private static let clients = "x-forwarded-for"

    /// Returns the client's fields and its address, without the fields of the connection and without its credentials, which
    /// no other server may see.
    static func passed(_ request: APIRequest) -> [(name: String, value: String)] {
        let named = Set(request.header("connection").split(separator: ",").map { String(trimmed($0)).lowercased() })
        let fields: [(name: String, value: String)] = request.headers.fields(prefix: "").compactMap { name, value in
            guard !ofConnection.contains(name), !named.contains(name), name != clients, name != "authorization",
                !name.hasPrefix("impersonate-"), !name.hasPrefix("x-remote-")
            else { return nil }
            guard name == "sec-websocket-protocol" else { return (name, value) }
            let protocols = WebSocketProtocols(value).names
            return protocols.isEmpty ? nil : (name, protocols.joined(separator: ", "))
        }
        let addresses = request.headers.values(clients) + [request.remoteHost].filter { !$0.isEmpty }
        return addresses.isEmpty ? fields : fields + [(clients, addresses.joined(separator: ", "))]
    }

    /// The fields that tell a server how the client sees it.
    ///
    /// - Parameters:
    ///   - host: The field `Host`.
    ///   - path: That of the client's request.
    static func place(_ request: APIRequest, host: String, path: String) -> [(name: String, value: String)] {
        [
            ("host", host), ("x-forwarded-host", request.header("host")), ("x-forwarded-proto", "https"),
            ("x-forwarded-uri", path),
        ]
    }

    /// The fields with which an aggregated API server learns the user. It trusts them because of this server's client
    /// certificate.
    static func user(_ user: UserInfo) -> [(name: String, value: String)] {
        var fields = [(name: "x-remote-user", value: user.name)]
        if !user.uid.isEmpty { fields.append(("x-remote-uid", user.uid)) }
        for group in user.groups { fields.append(("x-remote-group", group)) }
        for (key, values) in user.extra.sorted(by: { $0.key < $1.key }) {
            for value in values { fields.append(("x-remote-extra-\(escaped(key))", value)) }
        }
        return fields
    }

    /// Escapes what a field's name cannot contain.
    private static func escaped(_ key: String) -> String {
        PercentEncoding.encode(key) { PercentEncoding.isUnreserved($0) || "!#$&'*+^`|".utf8.contains($0) }
    }
}
