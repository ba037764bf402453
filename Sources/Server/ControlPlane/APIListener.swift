import API
import APIClient
import BuiltInObjects
import CommandSupport
import HTTPAdapter
import Joining
import KubeClient
import Kubernetes
import Logging
import PKI
import Posix
import Transport
import Wire

/// The API server's HTTPS port, with its certificates and the administrator's kubeconfig.
struct APIListener: Sendable {
    let http: HTTPServer
    let address: HTTPServer.Address
    let requestTimeout: Duration
    /// Nil if the server has no CA of its own.
    let kubeconfig: AdminKubeconfig?
    private let renewal: CertificateRenewal
    private let monitor: CertificateMonitor
    private let tls: TLSConfiguration
    /// Nil if the operator provides serving certificates, whose names can change while the server runs.
    private let ownCertificate: Certificate?

    /// Listens, and writes the kubeconfig.
    init(
        _ server: APIServer, _ settings: Settings, _ identity: ClusterIdentity?, _ monitor: CertificateMonitor,
        _ time: SystemTime
    ) async throws {
        renewal = CertificateRenewal(
            identity: identity, files: settings.certificates, policy: settings.tlsPolicy, time: time,
            logger: Logger(label: "certificates"))
        self.monitor = monitor
        tls = try renewal.configuration()
        requestTimeout = settings.requestTimeout
        let given = try settings.certificates.read()
        ownCertificate =
            try given.serving == nil && given.named.isEmpty ? Certificate(leafOf: tls.certificateChainPEM) : nil
        let port = settings.port == 0 ? Restart.earlierPort ?? 0 : settings.port
        http = try HTTPServer(
            ServerConfiguration(
                host: settings.host, port: port, tls: tls, limits: OpenFiles.serverLimits(),
                onNotice: { Logger(label: "api").warning("\($0)") }),
            handler: try RequestRouter(
                server: server, frontProxies: settings.frontProxies, requestTimeout: settings.requestTimeout))
        do throws(ListenError) { address = try await http.start() } catch {
            throw SettingError("--listen", address: "\(settings.host):\(settings.port)", error)
        }
        if settings.port == 0 { Restart.keep(port: address.port) }
        defer { monitor.check(nowSeconds: time.now.seconds, listenerHasReloaded: true) }
        guard let identity else {
            kubeconfig = nil
            return
        }
        var kubeconfig = AdminKubeconfig(
            path: settings.dataDirectory + "/admin.kubeconfig", server: Self.url(of: address),
            names: [Self.localHost(of: address)] + ClusterIdentity.names
                + settings.servingNames(settings.services ?? .standard))
        try kubeconfig.adapt(to: tls)
        do { try kubeconfig.renew(identity, nowSeconds: time.now.seconds) } catch let error as FileError {
            // An existing kubeconfig remains valid while address and CA are unchanged.
            guard error.isDiskFull, Files.exists(kubeconfig.path) else { throw error }
            Logger(label: "serve").warning("\(error): the one of an earlier start stays")
        } catch let error as KeyFileError {
            Logger(label: "serve").warning("\(error)")
        }
        self.kubeconfig = kubeconfig
    }

    /// The server's URL for clients on this machine.
    var url: String { Self.url(of: address) }

    /// Renews the certificates and the kubeconfig.
    ///
    /// - Parameter rereads: Each element requests a reload of the certificate files.
    func renewing(rereads: AsyncStream<Void>, _ bootstrap: Bootstrap) -> Service {
        Service(on: .everyMember) {
            await renewal.run(server: http, shown: tls, kubeconfig: kubeconfig, monitor: monitor, requests: rereads) {
                try await bootstrap.publishAuthorities(of: $0)
            }
        }
    }

    /// Returns where pods and nodes find this server.
    func publication(
        _ settings: Settings, _ range: ServiceRange, _ backend: any StorageBackend,
        isServing: @escaping @Sendable () -> Bool
    ) -> BuiltInObjects.Publication {
        let advertised =
            settings.advertisedHost.map { APIAddress(host: $0, port: address.port) } ?? Self.advertised(address)
        var publication = BuiltInObjects.Publication(
            range: range, port: address.port, address: advertised,
            nodeURL: AdvertisedAddress.isOpenToOthers(listeningAt: address.host) ? advertised?.url ?? url : url,
            endpointURL: settings.endpoint.map { "https://\($0.authority)" }, hasOthers: settings.cluster.opensPeerPort)
        publication.hostsOfAll = backend.apiServerHosts
        publication.hasEndpoints = settings.maintainsEndpoints
        publication.isServing = isServing
        // Other members have names of their own.
        if let certificate = ownCertificate, !publication.hasOthers {
            publication.isServerName = { certificate.isValid(forServer: $0) }
        }
        // Only the endpoints have the address of such a server. Its certificate and its nodes do without.
        if settings.endpoint != nil, settings.advertisedHost == nil, !settings.cluster.opensPeerPort {
            publication.currentAddress = { [address] in Self.reachable(address) }
        }
        return publication
    }

    /// The server's address for clients on other machines; nil if they cannot reach it.
    private static func advertised(_ address: HTTPServer.Address) -> APIAddress? {
        guard let found = reachable(address) else {
            Logger(label: "serve").info(
                """
                this machine has no address that others can reach, so the service kubernetes has no \
                endpoint here
                """)
            return nil
        }
        return found
    }

    private static func reachable(_ address: HTTPServer.Address) -> APIAddress? {
        AdvertisedAddress.choose(
            host: address.host, addresses: Files.hostAddresses, routes: KernelRoute.read()
        ).map { APIAddress(host: $0, port: address.port) }
    }

    /// The server's URL for clients on this machine. Replaces a wildcard address by loopback.
    private static func url(of address: HTTPServer.Address) -> String {
        let host = localHost(of: address)
        return "https://\(host.contains(":") ? "[\(host)]" : host):\(address.port)"
    }

    private static func localHost(of address: HTTPServer.Address) -> String {
        ["0.0.0.0": "127.0.0.1", "::": "::1"][address.host] ?? address.host
    }
}
