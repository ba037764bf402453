import FoundationEssentials
public import Transport
import Wire

/// The address of a cluster and the credentials, from the current context of a kubeconfig file.
public struct Kubeconfig: Sendable {
    public var host: String
    public var port: Int
    /// Prefix of `/api` in every path; usually empty.
    public var pathPrefix: String
    public var tls: ClientTLSConfiguration?
    public var bearerToken: String?
    /// A file with the token. It is replaced before the token expires.
    public var tokenFile: String?
    /// Returns the present token, for a client whose token is renewed; nil for that of the file.
    public var renewedToken: (@Sendable () -> String?)?
    /// The name of the context.
    public let context: String
    /// The namespace of commands that name none; nil for `default`.
    public let namespace: String?

    /// The file that a command reads: the one that its flag names, else that of `KUBECONFIG`; nil without both.
    ///
    /// As in kubectl, except that only the first of several files in `KUBECONFIG` is used.
    public static func path(
        named flag: String?, environment: [String: String] = ProcessInfo.processInfo.environment
    ) -> String? {
        flag ?? environment["KUBECONFIG"]?.split(separator: ":").first.map(String.init)
    }

    /// Reads a kubeconfig file and the files that it refers to.
    ///
    /// - Throws: ``KubeconfigError``, with the position in the file.
    public init(path: String) throws(KubeconfigError) {
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        let bytes = try Self.contents(path, in: "", for: "kubeconfig")
        try self.init(yaml: bytes, folder: folder)
    }

    /// - Parameter folder: Base folder of relative file names.
    public init(yaml: [UInt8], folder: String) throws(KubeconfigError) {
        let root = try Self.parse(yaml)
        guard let name = try root.text("current-context") else {
            throw KubeconfigError("current-context: not set")
        }
        let context = try Self.entry("contexts", "context", name, root)
        let cluster = try Self.entry("clusters", "cluster", context.text("cluster") ?? "", root)
        (self.context, namespace) = (name, try context.text("namespace"))
        let user =
            try context.text("user").map { name throws(KubeconfigError) in
                try Self.entry("users", "user", name, root)
            } ?? ValueMap()
        let server = try ServerURL(cluster.text("server") ?? "")
        (host, port, pathPrefix) = (server.host, server.port, server.path)
        tls = server.isSecure ? try Self.tls(cluster, user, folder) : nil
        bearerToken = try Self.token(user, folder)
        tokenFile = try user.text("tokenFile").map { Self.path($0, in: folder) }
    }

    /// Returns the current token from the file. If the file cannot be read, returns the token that was read first.
    public func currentToken() -> String? {
        if let renewedToken { return renewedToken() }
        let bytes = tokenFile.flatMap { FileManager.default.contents(atPath: $0) }
        let token = bytes.map { String(decoding: $0, as: UTF8.self).filter { !$0.isWhitespace } }
        return token.flatMap { $0.isEmpty ? nil : $0 } ?? bearerToken
    }

    private static func parse(_ yaml: [UInt8]) throws(KubeconfigError) -> ValueMap {
        let root: Value
        do { root = try Value(yaml: yaml) } catch { throw KubeconfigError(error.description) }
        guard case .map(let map) = root else {
            throw KubeconfigError("the file is empty or no map")
        }
        return map
    }

    /// Returns the entry with this name in a list such as `clusters`.
    private static func entry(
        _ list: String, _ key: String, _ name: String, _ root: ValueMap
    ) throws(KubeconfigError) -> ValueMap {
        guard case .list(let entries)? = root[list] else {
            throw KubeconfigError("\(list): not a list")
        }
        for case .map(let entry) in entries {
            if try entry.text("name") == name, case .map(let found)? = entry[key] { return found }
        }
        throw KubeconfigError("\(list): no entry \"\(name)\" with a \(key)")
    }

    private static func tls(
        _ cluster: ValueMap, _ user: ValueMap, _ folder: String
    ) throws(KubeconfigError) -> ClientTLSConfiguration {
        if cluster["insecure-skip-tls-verify"] == .bool(true) {
            throw KubeconfigError("insecure-skip-tls-verify: not supported; name the CA instead")
        }
        return ClientTLSConfiguration(
            serverCAsPEM: try material("certificate-authority", cluster, folder) ?? [],
            certificateChainPEM: try material("client-certificate", user, folder) ?? [],
            privateKeyPEM: try material("client-key", user, folder) ?? [],
            serverName: try cluster.text("tls-server-name"))
    }

    private static func token(
        _ user: ValueMap, _ folder: String
    ) throws(KubeconfigError) -> String? {
        if let token = try user.text("token") { return token }
        guard let file = try user.text("tokenFile") else { return nil }
        let bytes = try contents(file, in: folder, for: "tokenFile")
        return String(decoding: bytes, as: UTF8.self).filter { !$0.isWhitespace }
    }

    /// Returns the base64 data under `key` with the suffix `-data`, or the content of the file that `key` names.
    private static func material(
        _ key: String, _ entry: ValueMap, _ folder: String
    ) throws(KubeconfigError) -> [UInt8]? {
        if let text = try entry.text("\(key)-data") {
            guard let data = Data(base64Encoded: text.filter { !$0.isWhitespace }) else {
                throw KubeconfigError("\(key)-data: not base64")
            }
            return [UInt8](data)
        }
        guard let file = try entry.text(key) else { return nil }
        return try contents(file, in: folder, for: key)
    }

    private static func contents(
        _ file: String, in folder: String, for key: String
    ) throws(KubeconfigError) -> [UInt8] {
        let path = path(file, in: folder)
        guard let data = FileManager.default.contents(atPath: path) else {
            throw KubeconfigError("\(key): cannot read \(path)")
        }
        return [UInt8](data)
    }

    private static func path(_ file: String, in folder: String) -> String {
        file.hasPrefix("/") || folder.isEmpty ? file : "\(folder)/\(file)"
    }
}

extension ValueMap {
    /// Returns the text under a key; nil if it is missing or empty.
    fileprivate func text(_ key: String) throws(KubeconfigError) -> String? {
        switch self[key] {
        case nil, .null?: return nil
        case .string(let text)?: return text.isEmpty ? nil : text
        default: throw KubeconfigError("\(key): not text; put its value between quotes")
        }
    }
}

/// Why a kubeconfig file is invalid.
public struct KubeconfigError: Error, Hashable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }
}

/// The parts of a URL such as `https://127.0.0.1:6443/prefix`.
public struct ServerURL: Hashable, Sendable {
    let isSecure: Bool
    /// A name or an IP address, without brackets.
    public let host: String
    public let port: Int
    let path: String

    /// `127.0.0.1:6443`, `[::1]:6443`
    public var authority: String { "\(host.contains(":") ? "[\(host)]" : host):\(port)" }

    public init(_ text: String) throws(KubeconfigError) {
        let secure = "https://"
        let plain = "http://"
        guard text.hasPrefix(secure) || text.hasPrefix(plain) else {
            throw KubeconfigError("server: \"\(text)\" does not begin with https://")
        }
        isSecure = text.hasPrefix(secure)
        let rest = text.dropFirst(isSecure ? secure.count : plain.count)
        let authority = rest.prefix { $0 != "/" }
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
