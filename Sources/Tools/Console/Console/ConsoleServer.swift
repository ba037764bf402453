import APIClient
public import KubeClient
import Synchronization
public import Transport
import Wire

/// Serves the console's page to the browsers of this machine, and sends their requests on to a cluster.
public final class ConsoleServer: Sendable {
    /// What a console serves, and for which cluster.
    public struct Settings: Sendable {
        public var cluster: Kubeconfig
        /// A loopback address.
        public var address: String
        /// 0 lets the system choose a free port.
        public var port: Int
        public var isReadOnly: Bool
        /// The program's version, which the page shows.
        public var version: String
        /// The directory with the strategies for forecasts that the console computes.
        public var pluginDirectory: String
        /// A folder with the page's files; nil for those in the program.
        public var pageFolder: String?

        public init(
            cluster: Kubeconfig, address: String, port: Int, isReadOnly: Bool, version: String,
            pluginDirectory: String, pageFolder: String? = nil
        ) {
            (self.cluster, self.address, self.port) = (cluster, address, port)
            (self.isReadOnly, self.version, self.pageFolder) = (isReadOnly, version, pageFolder)
            self.pluginDirectory = pluginDirectory
        }
    }

    private static let shutdownGrace = Duration.seconds(1)

    private let settings: Settings
    private let gateway: ClusterGateway
    private let handler: ConsoleHandler
    private let server: HTTPServer

    /// - Throws: `TLSError` if the kubeconfig's certificates or key are invalid.
    public init(_ settings: Settings) throws(TLSError) {
        self.settings = settings
        gateway = try ClusterGateway(settings.cluster)
        handler = ConsoleHandler(settings, gateway)
        server = try HTTPServer(
            ServerConfiguration(host: settings.address, port: settings.port, tls: nil, threadCount: 2),
            handler: handler)
    }

    /// Starts to listen.
    ///
    /// - Returns: The page's address with the key.
    /// - Throws: ``ListenError`` if the address cannot be used.
    public func start() async throws(ListenError) -> String {
        let address = try await server.start()
        let access = AccessCheck(key: AccessCheck.makeKey(), address: address.host, port: address.port)
        handler.access.withLock { $0 = access }
        let host = address.host.contains(":") ? "[\(address.host)]" : address.host
        return "http://\(host):\(address.port)/?key=\(access.key)"
    }

    /// Ends all streams and connections.
    public func stop() async {
        await server.shutdown(grace: Self.shutdownGrace)
        await gateway.shutdown()
    }
}

/// Answers the requests of browsers.
private final class ConsoleHandler: RequestHandler {
    private static let clusterPath = "/cluster"
    /// Sent with every response. The page has no scripts or styles in its HTML, and loads nothing from elsewhere.
    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    /// For what the cluster sends, which may be any application's HTML.
    private static let clusterPolicy = "default-src 'none'; sandbox"

    /// Nil until the port is known.
    let access = Mutex<AccessCheck?>(nil)
    private let settings: ConsoleServer.Settings
    private let gateway: ClusterGateway
    private let files: PageFiles
    private let forecasts: LocalForecasts

    init(_ settings: ConsoleServer.Settings, _ gateway: ClusterGateway) {
        (self.settings, self.gateway) = (settings, gateway)
        files = PageFiles(folder: settings.pageFolder)
        forecasts = LocalForecasts(client: HTTPAPIClient(gateway.http), pluginDirectory: settings.pluginDirectory)
    }

    func respond(to request: HTTPRequest) async -> HTTPResponse {
        guard let access = access.withLock({ $0 }) else { return .failure(503, "the console is starting") }
        let path = request.target.prefix { $0 != "?" }
        let isOfCluster = path.hasPrefix(Self.clusterPath + "/")
        var response: HTTPResponse
        do throws(AccessCheck.Refusal) {
            if isOfCluster || path == "/console" {
                try access.check(request.headers)
                response = isOfCluster ? await cluster(request) : about
            } else if path.hasPrefix(LocalForecasts.pathPrefix) {
                try access.check(request.headers)
                response = await forecasts.respond(to: request)
            } else {
                try access.checkHost(request.headers)
                response = file(at: String(path), request.method)
            }
        } catch { response = .failure(error == .noKey ? 401 : 403, error.message, reason: "Console") }
        guard response.status != 101 else { return response }
        response.headers.set("content-security-policy", isOfCluster ? Self.clusterPolicy : Self.policy)
        response.headers.set("x-content-type-options", "nosniff")
        response.headers.set("referrer-policy", "no-referrer")
        response.headers.set("cross-origin-resource-policy", "same-origin")
        response.headers.set("cache-control", isOfCluster ? "no-store" : "no-cache")
        return response
    }

    private func file(at path: String, _ method: HTTPMethod) -> HTTPResponse {
        guard method == .get || method == .head else { return .failure(405, "files can only be read") }
        guard let file = files.file(at: path) else { return .failure(404, "there is no such file") }
        return HTTPResponse(status: 200, headers: ["content-type": file.mediaType], body: .bytes(file.bytes))
    }

    /// What the page shows of the console and its kubeconfig.
    private var about: HTTPResponse {
        let cluster = settings.cluster
        let value = Value.map(
            ValueMap([
                ("version", .string(settings.version)), ("readOnly", .bool(settings.isReadOnly)),
                ("context", .string(cluster.context)), ("server", .string("\(cluster.host):\(cluster.port)")),
                ("namespace", .string(cluster.namespace ?? "")),
            ]))
        return HTTPResponse(status: 200, headers: ["content-type": "application/json"], body: .bytes(value.json))
    }

    private func cluster(_ request: HTTPRequest) async -> HTTPResponse {
        let query = PageQuery(request.target.dropFirst(Self.clusterPath.count))
        guard
            !settings.isReadOnly
                || ReadOnlyRule.permits(request.method.name, query.target, hasBody: !request.body.isEmpty)
        else {
            return .failure(
                403, "the console was started with --read-only", reason: "Console")
        }
        guard let upgrade = request.upgrade else { return await gateway.respond(to: request, query) }
        guard upgrade.name.lowercased() == "websocket" else { return .failure(400, "only WebSockets are served") }
        let isTerminal = query.target.prefix { $0 != "?" }.hasSuffix("/exec")
        return isTerminal
            ? await PodTerminal(gateway: gateway, target: query.target).response(to: request, upgrade)
            : ClusterStream(gateway: gateway, query: query).response(to: request, upgrade)
    }
}
