import Encodings
import Posix
public import Transport
import Wire

/// The address of a cluster and the credentials, from one context of a kubeconfig.
public struct Kubeconfig: Sendable {
    public let host: String
    public let port: Int
    /// Prefix of `/api` in every path; usually empty.
    public let pathPrefix: String
    public private(set) var tls: ClientTLSConfiguration?
    public private(set) var credentials: Credentials
    /// The name of the context.
    public let context: String
    /// The namespace of commands that name none; nil for `default`.
    public let namespace: String?
    /// Replaces the time limit of each request to the API, except for watches.
    public var requestTimeout: Duration?
    /// Whether each request to the API is written to standard error.
    var logsRequests: Bool = false
    let proxy: HTTPProxy?
    /// The headers that name the user to act as.
    private(set) var impersonation = HTTPHeaders()

    /// `127.0.0.1:6443`, `[::1]:6443`
    public var authority: String { "\(host.contains(":") ? "[\(host)]" : host):\(port)" }

    init(
        context: String, namespace: String?, cluster: KubeconfigEntry, user: KubeconfigEntry,
        environment: [String: String], plugins: PluginPolicy? = nil
    ) throws(KubeconfigError) {
        var cluster: KubeconfigEntry = cluster
        let login: String? = try Self.removeLogin(from: &cluster)
        let server = try ServerURL(of: cluster)
        let tls: ClientTLSConfiguration? = server.isSecure ? try Self.tls(cluster, user) : nil
        self.context = context
        self.namespace = namespace
        self.tls = tls
        host = server.host
        port = server.port
        pathPrefix = server.path
        let own = try Credentials.of(user, at: cluster, tls, environment: environment, plugins: plugins)
        credentials = login.map(own.replacingAuthorization) ?? own
        impersonation = try Self.impersonation(user)
        let url: String? = try cluster.text("proxy-url")
        proxy =
            url.map { HTTPProxy($0) }
            ?? HTTPProxies { environment[$0] }.proxy(for: host, port: port, isSecure: server.isSecure)
        if let problem = proxy?.problem {
            throw KubeconfigError("\(url == nil ? "HTTPS_PROXY" : "proxy-url"): \(problem)")
        }
    }

    /// Returns the configuration for another user of the same cluster. Without TLS, it has no credentials.
    public func with(_ credentials: Credentials) -> Kubeconfig {
        var config: Kubeconfig = self
        if tls != nil { config.credentials = credentials }
        config.impersonation = HTTPHeaders()
        config.tls?.certificateChainPEM = []
        config.tls?.privateKeyPEM = []
        return config
    }

    /// Acts as this user, instead of any that the file names.
    public mutating func impersonate(_ user: String, groups: [String]) {
        impersonation = HTTPHeaders()
        impersonation.add("impersonate-user", user)
        for group in groups { impersonation.add("impersonate-group", group) }
    }

    /// Without the credential of the moment.
    var configuration: HTTPClientConfiguration {
        var configuration = HTTPClientConfiguration(host: host, port: port, tls: tls)
        configuration.proxy = proxy
        configuration.headers = impersonation
        return configuration
    }

    /// Returns the configuration of one connection, with the present credential.
    public func currentConfiguration() async throws(KubeconfigError) -> HTTPClientConfiguration {
        let credential: ClientCredential = try await credentials.current()
        var configuration: HTTPClientConfiguration = credential.certifying(configuration)
        if let authorization = credential.authorization { configuration.headers.add("authorization", authorization) }
        return configuration
    }

    /// Takes `USER:PASSWORD@` out of the server's URL, so that no message shows it. Returns it as an Authorization header.
    static func removeLogin(from cluster: inout KubeconfigEntry) throws(KubeconfigError) -> String? {
        guard let text = try cluster.text("server"), let url = WebURL(lenient: text), url.user != nil else {
            return nil
        }
        cluster.fields["server"] = .string("\(url.scheme)://\(url.host)\(url.path)")
        return url.basicAuthorization
    }

    private static func tls(
        _ cluster: KubeconfigEntry, _ user: KubeconfigEntry
    ) throws(KubeconfigError) -> ClientTLSConfiguration {
        var tls = ClientTLSConfiguration(
            serverCAsPEM: try cluster.material("certificate-authority") ?? [],
            certificateChainPEM: try user.material("client-certificate") ?? [],
            privateKeyPEM: try user.clientKey(), serverName: try cluster.text("tls-server-name"))
        tls.verifiesServer = try !cluster.flag("insecure-skip-tls-verify")
        guard tls.verifiesServer || tls.serverCAsPEM.isEmpty else {
            throw KubeconfigError("insecure-skip-tls-verify: the cluster also has a CA; remove one of them")
        }
        return tls
    }

    private static func impersonation(_ user: KubeconfigEntry) throws(KubeconfigError) -> HTTPHeaders {
        var headers = HTTPHeaders()
        var hasDetails: Bool = false
        func add(_ name: String, _ values: [String]) {
            for value in values { headers.add("impersonate-\(name)", value) }
            hasDetails = hasDetails || !values.isEmpty
        }
        add("uid", try user.text("as-uid").map { [$0] } ?? [])
        add("group", try user.texts("as-groups"))
        let extra: KubeconfigEntry = try user.entry("as-user-extra") ?? KubeconfigEntry()
        for key in extra.fields.entries.map(\.key) { add("extra-\(PercentEncoding.encode(key))", try extra.texts(key)) }
        if let name = try user.text("as") {
            add("user", [name])
        } else if hasDetails {
            throw KubeconfigError("as-uid, as-groups and as-user-extra need a user in as")
        }
        return headers
    }
}

/// Why a kubeconfig file is invalid, or its credentials cannot be obtained.
public struct KubeconfigError: Error, Hashable, CustomStringConvertible {
    public let description: String

    public init(_ description: String) { self.description = description.printable }
}
