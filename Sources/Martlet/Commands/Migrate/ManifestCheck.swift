import APIClient
import ArgumentParser
import CommandSupport
import ControlPlane
import KubeClient
import Kubernetes
import Posix
import Registry
import Scheduler
import Transport
import Wire

/// What would keep Martlet from starting with the flags in the static pod manifests of a control plane.
struct ManifestCheck {
    private static let versions: ClosedRange<Int> = 30...KubernetesVersion.minor

    private(set) var findings: [Finding] = []
    /// The flags of kube-apiserver that Martlet accepts; nil if no manifest has it.
    private(set) var server: ServerFlags?
    private var serverTLS: TLSConfiguration?
    private var components: Set<KubernetesFlag.Component> = []
    /// Those of the controller manager and the scheduler.
    private var kubeconfigs: [CertificateCheck.Connection] = []

    init(directory: String) throws {
        let names: [String]
        do throws(FileError) { names = try Files.names(in: directory) } catch {
            throw SettingError("--manifests", "\(error)")
        }
        // Like the kubelet, reads every file that is not hidden.
        for name in names.sorted() where !name.hasPrefix(".") && Files.isFile("\(directory)/\(name)") {
            let pod: CoreV1.Pod?
            do { pod = CoreV1.Pod(try ObjectCodec.decode(Files.read("\(directory)/\(name)"), .yaml).object) } catch {
                findings.append(Finding(.fails, name, "cannot be read: \(error)"))
                continue
            }
            for container in pod?.spec.containers ?? [] { try check(container, volumes: pod?.spec.volumes ?? []) }
        }
        guard !components.isEmpty || !findings.isEmpty else {
            throw SettingError(
                "--manifests", "\(directory) has no pod of a control plane component: name the kubelet's staticPodPath")
        }
        for component in KubernetesFlag.Component.migrated where !components.contains(component) {
            findings.append(Finding(.isNotChecked, component.name, "no manifest has it as its command"))
        }
        if let serverTLS {
            findings += CertificateCheck(server: serverTLS, components: kubeconfigs, manifests: directory).findings
        } else {
            findings.append(
                Finding(.isNotChecked, "client certificates", "this needs valid server settings with --tls-cert-file"))
        }
    }

    /// Checks a container that runs a component, directly or through a wrapper such as go-runner.
    private mutating func check(_ container: CoreV1.Container, volumes: [CoreV1.Volume]) throws {
        let words: [String] = container.command + container.args
        for component in KubernetesFlag.Component.migrated {
            guard let index = words.firstIndex(where: { $0.split(separator: "/").last == component.name[...] }) else {
                continue
            }
            components.insert(component)
            checkVersion(of: container.image, component)
            checkMounts(of: container, volumes, component)
            let line = GoCommandLine(words[(index + 1)...], of: [component])
            for problem in line.problems { add(problem, of: component) }
            for name in line.ignored {
                findings.append(Finding(.hasNoEffect, "\(component.name) --\(name)", "is accepted"))
            }
            switch component {
            case .apiServer:
                if let program = accepted(APIServerProgram.self, line.words, component) { try check(program) }
            case .controllerManager:
                guard let program = accepted(ControllerManagerProgram.self, line.words, component) else { break }
                checkClient(program.component, component)
                attempt(component) { _ = try program.settings(Features()) }
            case .scheduler:
                guard let program = accepted(SchedulerProgram.self, line.words, component) else { break }
                var configuration = SchedulerConfiguration()
                attempt(component) { configuration = try program.schedulerConfiguration() }
                checkClient(program.flags(with: configuration), component, lease: configuration.lease)
            case .etcd: break
            }
            return
        }
    }

    /// This command reads each file at the path that it has in the container.
    private mutating func checkMounts(
        of container: CoreV1.Container, _ volumes: [CoreV1.Volume], _ component: KubernetesFlag.Component
    ) {
        for mount in container.volumeMounts {
            let source: String? = volumes.first { $0.name == mount.name }?.volumeSource.hostPath?.path
            let hostPath: [Substring]? = source.map { "\($0)/\(mount.subPath)".split(separator: "/") }
            guard hostPath != mount.mountPath.split(separator: "/") else { continue }
            let reason: String = "is mounted from another place, but this command reads that path on this machine"
            findings.append(Finding(.isNotChecked, "\(component.name) \(mount.mountPath)", reason))
        }
    }

    private mutating func checkVersion(of image: String, _ component: KubernetesFlag.Component) {
        guard let tag = image.firstRange(of: ":v1."),
            let minor = Int(image[tag.upperBound...].prefix(while: \.isNumber))
        else {
            return findings.append(Finding(.isNotChecked, "\(component.name) version", "is not in its image's tag"))
        }
        guard !Self.versions.contains(minor) else { return }
        let reason =
            "is v1.\(minor), and Martlet replaces v1.\(Self.versions.lowerBound) to v1.\(Self.versions.upperBound)"
        findings.append(Finding(.fails, component.name, reason))
    }

    /// Returns the command with the flags that it accepts. The parser stops at the first error, so each is tried alone.
    private mutating func accepted<Command: ParsableCommand>(
        _ type: Command.Type, _ words: [String], _ component: KubernetesFlag.Component
    ) -> Command? {
        func parse(_ words: [String]) throws -> Command {
            try Command.parse(KubernetesDefaults.added(to: words, of: component))
        }
        do { return try parse(words) } catch {}  // The flags at fault are named below.
        var good: [String] = []
        for word in words {
            do {
                _ = try Command.parse([word])
                good.append(word)
            } catch {
                findings.append(
                    Finding(.fails, "\(component.name) \(word.prefix { $0 != "=" })", Command.message(for: error)))
            }
        }
        var command: Command?
        attempt(component) { command = try parse(good) }
        return command
    }

    private mutating func check(_ program: APIServerProgram) throws {
        server = program.flags
        var serve = try Serve.parse([])
        serve.flags = program.flags
        attempt(.apiServer) { _ = try program.checkedEtcdServers() }
        // These are checked on their own, since the settings stop at their first error.
        attempt(.apiServer) { _ = try FeatureGates(program.flags.featureGates) }
        attempt(.apiServer) { try RuntimeConfig(program.flags.general.runtimeConfig).checkAllServed() }
        attempt(.apiServer) { _ = try program.flags.network.clusterEgress() }
        serve.flags.featureGates = ""
        serve.flags.general.runtimeConfig = ""
        serve.flags.network.egressSelectorConfigFile = nil
        // Exists, so that no directory is created.
        serve.dataDir = "/"
        var read: Settings?
        attempt(.apiServer) { read = try Settings(serve) }
        guard let settings = read else {
            let reason: String = "they are read up to the first error: correct it, and run this command again"
            return findings.append(Finding(.isNotChecked, "\(APIServerProgram.name) settings", reason))
        }
        serverTLS = try settings.givenTLS()
        attempt(.apiServer, flag: "--tls-cert-file") { [serverTLS] in try serverTLS?.check() }
        checkOutgoing(program.flags, settings)
    }

    /// Loads what the server presents to other servers. It does that after it has read its settings.
    private mutating func checkOutgoing(_ flags: ServerFlags, _ settings: Settings) {
        let pairs: [(String, String?, String?)] = [
            ("--kubelet-client-certificate", flags.kubelets.kubeletClientCertificate, flags.kubelets.kubeletClientKey),
            ("--proxy-client-cert-file", flags.frontProxy.proxyClientCertFile, flags.frontProxy.proxyClientKeyFile),
        ]
        for case (let flag, let certificate?, let key?) in pairs {
            attempt(.apiServer, flag: flag) {
                try ClientTLSConfiguration(
                    serverCAsPEM: [], certificateChainPEM: Files.read(certificate), privateKeyPEM: Files.read(key)
                ).check()
            }
        }
        if let path = flags.frontProxy.proxyClientCertFile, let authorities = flags.frontProxy.requestheaderClientCaFile
        {
            attempt(.apiServer, flag: "--proxy-client-cert-file") {
                try CertificateCheck.verify(proxyClient: path, authorities: authorities)
            }
        }
        if settings.audit != nil, let path = flags.auditWebhook.auditWebhookConfigFile {
            attempt(.apiServer, flag: "--audit-webhook-config-file") { try Kubeconfig(path: path).tls?.check() }
        }
        for (path, users) in settings.webhookUsers {
            findings += users.failures.map { Finding(.fails, path, $0) }
            if let text = users.withheld { findings.append(Finding(.fails, path, text)) }
        }
    }

    private mutating func checkClient(
        _ flags: ComponentFlags, _ component: KubernetesFlag.Component, lease: LeaseSettings? = nil
    ) {
        attempt(component) { _ = try FeatureGates(flags.featureGates) }
        attempt(component) { _ = try Settings.Log(format: flags.loggingFormat, flag: "--logging-format", verbosity: 0) }
        if flags.leaderElect != false {
            attempt(component) { _ = try flags.lease(lease ?? LeaseSettings(name: component.name)) }
        }
        attempt(component) { try Component.identity(component.name, flags).check() }
        if flags.kubeconfig == nil {
            add(SettingError("--kubeconfig", "is needed, since a static pod has no service account"), of: component)
        }
        let files: [(String, String?, String?)] = [
            ("--kubeconfig", flags.kubeconfig, flags.master),
            ("--authentication-kubeconfig", flags.authenticationKubeconfig, nil),
            ("--authorization-kubeconfig", flags.authorizationKubeconfig, nil),
        ]
        var seen: Set<String> = []
        for case (let flag, let path?, let server) in files where seen.insert(path).inserted {
            attempt(component, flag: flag) { try Kubeconfig(path: path, server: server).tls?.check() }
            kubeconfigs.append((path, server))
        }
    }

    private mutating func attempt(_ component: KubernetesFlag.Component, flag: String = "", _ body: () throws -> Void) {
        do { try body() } catch { add(error as? SettingError ?? SettingError(flag, "\(error)"), of: component) }
    }

    private mutating func add(_ error: SettingError, of component: KubernetesFlag.Component) {
        findings.append(Finding(.fails, "\(component.name) \(error.flag)", error.problem))
    }
}
