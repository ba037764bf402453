import ArgumentParser
import ControlPlane
import Posix

/// The program `kube-apiserver`: the API without controllers, scheduler and nodes. It takes the flags of kubeadm's
/// manifest, and those of Kubernetes' envtest.
struct APIServerProgram: AsyncParsableCommand, ServingCommand {
    static let name = "kube-apiserver"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace kube-apiserver.",
        discussion: """
            Runs only the API server of martlet serve, on a cluster's etcd. Under envtest, it uses the data
            directory of the etcd binary in the same directory.

            With --client-ca-file, --requestheader-client-ca-file or a serving certificate, it trusts only the given
            CAs, and creates no CA and no admin.kubeconfig.
            """, shouldDisplay: false)

    @Option(help: "IP address to listen on. Default: all interfaces, or 127.0.0.1 under envtest.")
    var bindAddress: String?
    @Option(help: "HTTPS port of the API server.")
    var securePort = 6443
    @Option(
        help: ArgumentHelp(
            "Directory for files that are generated at each start. Its apiserver.crt and apiserver.key are"
                + " used unless --tls-cert-file is set."))
    var certDir = "/var/run/kubernetes"
    @Option(help: "Whether pods can have privileged containers. Only true is supported.")
    var allowPrivileged = true
    @OptionGroup var flags: ServerFlags

    mutating func run() async throws {
        var serve = try Serve.parse([])
        do {
            guard allowPrivileged else { throw SettingError("--allow-privileged", "false is not supported") }
            guard let servers = flags.etcdServers else { throw SettingError("--etcd-servers", "is needed") }
            let location = try await StoreLocation(at: servers)
            let host = bindAddress ?? (location == nil ? "0.0.0.0" : "127.0.0.1")
            serve.listen = "\(host.contains(":") ? "[\(host)]" : host):\(securePort)"
            serve.flags = flags
            serve.flags.disable = "controllers,scheduler"
            serve.dataDir = certDir + "/martlet"
            if let location {
                serve.dataDir = location.directory
                serve.flags.etcdServers = nil
                serve.flags.unsafeNoFsync = flags.unsafeNoFsync || !location.isDurable
            }
            let certificate = certDir + "/apiserver.crt"
            if flags.tlsCertFile == nil, flags.tlsPrivateKeyFile == nil, Files.exists(certificate) {
                (serve.flags.tlsCertFile, serve.flags.tlsPrivateKeyFile) = (certificate, certDir + "/apiserver.key")
            }
        } catch { throw ExitReason(error) }
        let authorities = [flags.clientCaFile, flags.frontProxy.requestheaderClientCaFile, serve.flags.tlsCertFile]
        let isGiven = authorities.contains { $0 != nil }
        try await serve.run(trusting: isGiven ? .givenOnly(certificateDirectory: certDir) : .ownAuthority)
    }
}
