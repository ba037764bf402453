import APIClient
import ArgumentParser
import Controllers
import ControlPlane
import Glibc
import Logging
import PKI
import Wire

/// The program `kube-controller-manager`, with the flags of kubeadm's manifest.
struct ControllerManagerProgram: AsyncParsableCommand {
    static let name = "kube-controller-manager"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace kube-controller-manager.",
        discussion: "Runs the controllers of martlet serve for an API server that is another program.",
        shouldDisplay: false)

    @OptionGroup var component: ComponentFlags
    @Option(help: "HTTPS port of the health checks.") var securePort = 10257
    @OptionGroup var controllers: ControllerFlags
    @Option(help: "Has no effect: only clouds used it.") var clusterName = "kubernetes"
    @Option(help: "PEM file with the CA's certificate that signs certificate requests.")
    var clusterSigningCertFile: String?
    @Option(help: "PEM file with the private key of --cluster-signing-cert-file.")
    var clusterSigningKeyFile: String?
    @Option(help: "PEM file with the CA that clients in pods trust.")
    var rootCaFile: String?
    @Option(help: "PEM file with the private key that signs the tokens of Secrets for service accounts.")
    var serviceAccountPrivateKeyFile: String?
    @Option(help: "IPv4 range of cluster IPs. It must not overlap --cluster-cidr.")
    var serviceClusterIpRange: String?
    @Option(help: "Whether each controller has a service account of its own. Only true is supported.")
    var useServiceAccountCredentials = true

    mutating func run() async throws {
        do {
            guard useServiceAccountCredentials else {
                throw SettingError("--use-service-account-credentials", "false is not built yet")
            }
            let component = try Component(Self.name, component, port: securePort)
            let settings = try settings()
            let accounts = await AccountClients(
                of: component, ControllerSet.all.filter { settings.controllers.contains($0.name) }.map { $0.account })
            try await component.run {
                let set = ControllerSet(
                    clients: { accounts.client($0) }, time: component.time, logger: Logger(label: "controllers"),
                    settings: settings)
                async let renewing: Void = accounts.run()
                await set.run()
                await renewing
            }
        } catch { throw ExitReason(error) }
    }

    private func settings() throws(SettingError) -> ControllerSettings {
        var settings = try controllers.settings(hasSimulatedNodes: false, runsCloud: false)
        settings.timeZone = TimeZones.find
        if let text = serviceClusterIpRange {
            guard let services = IPv4Range(text) else {
                throw SettingError("--service-cluster-ip-range", "takes an IPv4 range such as 10.96.0.0/12")
            }
            if let pods = settings.nodeNetworks?.range, pods.overlaps(services) {
                throw SettingError("--service-cluster-ip-range", "\(services) overlaps --cluster-cidr")
            }
        }
        if let rootCaFile {
            let certificates = try SettingFile.read(rootCaFile, "--root-ca-file") {
                (pem) throws(PKIError) in _ = try Certificate.all(pem: pem)
            }
            settings.rootCertificates = String(decoding: certificates, as: UTF8.self)
        }
        switch (clusterSigningCertFile, clusterSigningKeyFile) {
        case (nil, nil): break
        case (let certificate?, let key?):
            let pair = try SettingFile.readPair(
                (certificate, "--cluster-signing-cert-file"), (key, "--cluster-signing-key-file"))
            do throws(PKIError) {
                settings.certificateAuthority = try CertificateAuthority(
                    certificate: Certificate(pem: pair.certificatePEM), key: PrivateKey(pem: pair.keyPEM))
            } catch { throw SettingError("--cluster-signing-cert-file", "\(error)") }
        default: throw SettingError("--cluster-signing-cert-file", "and --cluster-signing-key-file go together")
        }
        if let path = serviceAccountPrivateKeyFile {
            var key: PrivateKey?
            _ = try SettingFile.read(path, "--service-account-private-key-file") {
                (pem) throws(PKIError) in key = try PrivateKey(pem: pem)
            }
            if let key { settings.signToken = { claims in try JSONWebToken.sign(claims: claims.json, key: key) } }
        }
        return settings
    }
}
