import API
import ArgumentParser
import CommandSupport
import ControlPlane
import Discovery
import Glibc
import Posix

/// The program `kube-apiserver`: the API without controllers, scheduler and nodes. It takes the flags of kubeadm's
/// manifest, and those of Kubernetes' envtest.
struct APIServerProgram: AsyncParsableCommand, ServingCommand {
    static let name = "kube-apiserver"
    /// In the form that Kubernetes' components print, and scripts parse.
    static let version = "Kubernetes \(VersionInfo().gitVersion)"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace kube-apiserver.",
        discussion: """
            Runs only the API server of martlet serve, on a cluster's etcd. Under envtest, it uses the data \
            directory of the etcd binary in the same directory. With MARTLET_ENVTEST_CONTROLLERS, it also runs \
            controllers: a list such as garbagecollector,namespace, or all, which adds the scheduler and three \
            simulated nodes. MARTLET_ENVTEST_FAULTS and MARTLET_ENVTEST_FAULT_SEED are like the flags of martlet dev.

            With --client-ca-file, --requestheader-client-ca-file or a serving certificate, it trusts only the given \
            CAs, and creates no CA and no admin.kubeconfig.

            \(KubernetesDefaults.help(of: .apiServer))

            NodeRestriction is off unless it is enabled. With --requestheader-client-ca-file, the other requestheader \
            flags are empty by default.
            """, version: version, shouldDisplay: false)

    @Option(help: "IP address to listen on. Default: all interfaces, or 127.0.0.1 under envtest.")
    var bindAddress: String?
    @Option(help: "HTTPS port of the API server.")
    var securePort = 6443
    @Option(
        help: ArgumentHelp(
            "Directory for files that are generated at each start. Its apiserver.crt and apiserver.key are"
                + " used unless --tls-cert-file is set."))
    var certDir = "/var/run/kubernetes"
    @OptionGroup var flags: ServerFlags

    /// Turns NodeRestriction off unless it is enabled. The parser calls this.
    mutating func validate() {
        guard !flags.admission.enableAdmissionPlugins.split(separator: ",").contains("NodeRestriction") else { return }
        let disabled: String = flags.admission.disableAdmissionPlugins
        flags.admission.disableAdmissionPlugins = disabled.isEmpty ? "NodeRestriction" : "\(disabled),NodeRestriction"
    }

    mutating func run() async throws {
        var serve = try Serve.parse([])
        var directory: WorkingDirectory?
        let faults: InjectedFaults?
        var writes: WriteLog?
        defer { directory?.removeIfTemporary() }
        do {
            let location = try await StoreLocation(at: checkedEtcdServers())
            let host = bindAddress ?? (location == nil ? "0.0.0.0" : "127.0.0.1")
            serve.listen = "\(host.contains(":") ? "[\(host)]" : host):\(securePort)"
            serve.flags = flags
            try controllers(isUnderEnvtest: location != nil).apply(to: &serve)
            faults = try FaultFlags.fromEnvironment(isUnderEnvtest: location != nil)
            let certificate = certDir + "/apiserver.crt"
            if flags.serving.tlsCertFile == nil, flags.serving.tlsPrivateKeyFile == nil, Files.exists(certificate) {
                (serve.flags.serving.tlsCertFile, serve.flags.serving.tlsPrivateKeyFile) = (
                    certificate, certDir + "/apiserver.key"
                )
            }
            if let location {
                writes = WriteLog()
                serve.dataDir = location.directory
                serve.flags.etcdServers = nil
                serve.flags.storage.unsafeNoFsync = flags.storage.unsafeNoFsync || !location.isDurable
            } else {
                let generatesKeys =
                    serve.flags.serving.tlsCertFile == nil || flags.serviceAccounts.serviceAccountSigningKeyFile == nil
                let made = try WorkingDirectory(certDir: certDir, generatesKeys: generatesKeys)
                serve.dataDir = made.path
                directory = made
            }
        } catch { throw CommandError.endingServer(error) }
        let authorities = [
            flags.authentication.clientCaFile, flags.frontProxy.requestheaderClientCaFile,
            serve.flags.serving.tlsCertFile,
        ]
        let isGiven = authorities.contains { $0 != nil }
        try await serve.run { settings in
            settings.trust = isGiven ? .givenOnly(certificateDirectory: certDir) : .ownAuthority
            // The addresses of a test's Nodes are made up.
            settings.readsKubeletMetrics = false
            settings.alwaysChecksFlowSchemas = true
            settings.faults = faults
            settings.writes = writes
        }
        if let faults { try await EnvtestFaults.finish(faults) }
    }

    /// Checks what this program requires beyond the settings of `martlet serve`.
    func checkedEtcdServers() throws(SettingError) -> String {
        guard let servers = flags.etcdServers else { throw SettingError("--etcd-servers", "is needed") }
        return servers
    }

    /// The flag takes precedence over the variable.
    private func controllers(isUnderEnvtest: Bool) throws(SettingError) -> TestControllers {
        let hasFlag: Bool = flags.controllers.controllers != ControllerFlags.defaultNames
        let variable: String? = unsafe getenv(TestControllers.variable).map { unsafe String(cString: $0) }
        let text: String = hasFlag ? flags.controllers.controllers : variable ?? ""
        let source: String = hasFlag ? "--controllers" : TestControllers.variable
        guard isUnderEnvtest || text.isEmpty else {
            throw SettingError(source, "needs Martlet's etcd binary: with a real etcd, run kube-controller-manager")
        }
        return try TestControllers(text, source: source)
    }
}
