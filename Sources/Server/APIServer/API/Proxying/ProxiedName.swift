import APIErrors
import Encodings

/// The name in a path of `proxy`: `NAME`, `NAME:PORT` or `SCHEME:NAME:PORT`.
struct ProxiedName: Equatable {
    /// `http` or `https`; empty for the default.
    let scheme: String
    let name: String
    /// A number or a name; empty for the default.
    let port: String

    /// - Parameter kind: `pod`, `service` or `node`, for the error.
    /// - Throws: 400.
    init(_ text: String, kind: String) throws(APIError) {
        var parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        scheme = parts.count == 3 ? parts.removeFirst() : ""
        name = parts[0]
        port = parts.count == 2 ? parts[1] : ""
        guard parts.count <= 2, !name.isEmpty, ["", "http", "https"].contains(scheme) else {
            throw .badRequest("invalid \(kind) request \(text.quoted)")
        }
    }

    /// The port as a number; 80 or 443 if there is none.
    var portNumber: Int? { port.isEmpty ? (scheme == "https" ? 443 : 80) : UInt16(port).map(Int.init) }
}

/// The path that follows `.../proxy`, as the client wrote it.
struct ProxiedPath: Equatable {
    /// Begins with a slash, or is empty for a request that ends with `proxy`.
    let rest: String
    /// What comes before, with which links of the server are completed.
    let prefix: String

    /// - Parameter isNamespaced: Whether the path has a namespace.
    init(_ path: Substring, isNamespaced: Bool) {
        // /api/v1/namespaces/NAMESPACE/pods/NAME/proxy or /api/v1/nodes/NAME/proxy
        var left = isNamespaced ? 7 : 5
        var index = path.startIndex
        var isInSegment = false
        while index < path.endIndex {
            if path[index] == "/" {
                if isInSegment { left -= 1 }
                isInSegment = false
                if left == 0 { break }
            } else {
                isInSegment = true
            }
            index = path.index(after: index)
        }
        prefix = String(path[..<index])
        rest = String(path[index...])
    }

    /// Returns the `Location` of a response to a client, which must follow it through this server.
    ///
    /// - Parameter authorities: The server that sent the response, under each name that it knows.
    func location(_ location: String, from authorities: [String]) -> String {
        var path: String = location
        if !location.hasPrefix("/"), let url = WebURL(lenient: location), ["http", "https"].contains(url.scheme) {
            guard url.user == nil, authorities.contains(url.host) else { return location }
            path = url.target + (url.fragment.isEmpty ? "" : "#\(url.fragment)")
        }
        guard path.hasPrefix("/"), !path.hasPrefix("//"), !path.hasPrefix(prefix + "/") else { return path }
        return prefix + path
    }
}
