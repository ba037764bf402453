import APIClient
import ArgumentParser
import CommandSupport
import Controllers
import ControlPlane
import Glibc
import KubeClient
import Kubernetes
import Logging
import PKI
import Posix
import Transport
import Validation
import Wire

/// The program `kube-controller-manager`, with the flags of kubeadm's manifest.
struct ControllerManagerProgram: AsyncParsableCommand {
    static let name = "kube-controller-manager"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace kube-controller-manager.",
        discussion: """
            Runs the controllers of martlet serve against a separate API server.

            \(KubernetesDefaults.help(of: .controllerManager))
            """,
        version: APIServerProgram.version, shouldDisplay: false)

    @OptionGroup var component: ComponentFlags
    @Option(help: "HTTPS port of health checks and metrics; 0 for none.") var securePort = 10257
    @OptionGroup var controllers: ControllerFlags
    @OptionGroup(title: "Certificate requests") var signing: SigningFlags
    @Option(help: "PEM file with the root CA that pods use to verify the API server. Default: the CA in --kubeconfig.")
    var rootCaFile: String?
    @Option(help: "PEM file with the private key that signs the tokens in service account token Secrets.")
    var serviceAccountPrivateKeyFile: String?
    @Option(help: "Service CIDR, or one per IP family. It must not overlap --cluster-cidr.")
    var serviceClusterIpRange: String?
    @Option(help: "Whether each controller uses its own service account.")
    var useServiceAccountCredentials = false
    @Option(help: "Whether to run the garbage collector.")
    var enableGarbageCollector: Bool = true

    mutating func run() async throws {
        do {
            let component = try Component(Self.name, component, port: securePort)
            let settings = try settings(component.features, serverCAsPEM: component.kubeconfig.tls?.serverCAsPEM ?? [])
            let accounts = useServiceAccountCredentials ? AccountClients(component: component) : nil
            try await component.run(metrics: { settings.workQueues.families + settings.metrics.families }) {
                await ControllerSet(
                    clients: { accounts?.client($0) ?? component.client }, time: component.time,
                    logger: Logger(label: "controllers"), settings: settings
                ).run()
            }
        } catch { throw CommandError.endingServer(error) }
    }

    /// - Parameter serverCAsPEM: Those of the kubeconfig.
    func settings(_ features: Features, serverCAsPEM: [UInt8] = []) throws(SettingError) -> ControllerSettings {
        var settings = try controllers.settings(hasSimulatedNodes: false, runsCloud: false)
        if !enableGarbageCollector { settings.controllers.removeAll { $0 == GarbageCollector.name } }
        settings.timeZone = TimeZones.find
        settings.releasesQuotas = true
        settings.localTimeZone = TimeZones.local
        settings.optionalAPIs = OptionalAPIs(features: features)
        if let text = serviceClusterIpRange {
            guard ServiceRange(text) != nil else {
                throw SettingError(
                    "--service-cluster-ip-range", "takes a range such as 10.96.0.0/12, or one of each family")
            }
            let services = text.split(separator: ",").lazy.compactMap { IPv4Range(String($0)) }.first
            if let pods = settings.nodeNetworks?.range, let services, pods.overlaps(services) {
                throw SettingError("--service-cluster-ip-range", "\(services) overlaps --cluster-cidr")
            }
        }
        if let rootCaFile {
            let certificates = try SettingFile.readAuthorities(rootCaFile, "--root-ca-file", mayBeEmpty: true)
            settings.rootCertificates = String(decoding: certificates, as: UTF8.self)
        } else if !serverCAsPEM.isEmpty {
            do throws(PKIError) {
                settings.rootCertificates = String(decoding: try Certificate.withoutKeys(serverCAsPEM), as: UTF8.self)
            } catch { throw SettingError("--kubeconfig", "\(error)") }
        }
        settings.applyDefaults = { ObjectRules.applyDefaults(to: &$0) }
        settings.certificateAuthority = try signing.authority()
        settings.signerAuthorities = try signing.signerAuthorities()
        if let path = serviceAccountPrivateKeyFile {
            let key: PrivateKey? = try SettingFile.readTokenKey(path, "--service-account-private-key-file")
            if let key { settings.signToken = { claims in try JSONWebToken.sign(claims: claims.json, key: key) } }
        }
        return settings
    }
}
