import FoundationEssentials
import KubeClient
import PKI
import Posix
import Transport
import Wire

/// Verifies the certificates in this machine's kubeconfigs, as Martlet's API server and components would.
struct CertificateCheck {
    /// A component's kubeconfig, and its `--master`.
    typealias Connection = (path: String, server: String?)

    private static let kubeconfigSuffixes: [String] = [".conf", "kubeconfig"]
    private static let kubeletKubeconfig: String = "/var/lib/kubelet/kubeconfig"

    private(set) var findings: [Finding] = []
    private let server: TLSConfiguration
    private let nowSeconds: Int64 = Int64(Date().timeIntervalSince1970)
    private var verified: [String] = []

    /// - Parameters:
    ///   - components: The kubeconfigs of the controller manager and the scheduler.
    ///   - manifests: Installers keep their other kubeconfigs in this directory's parent.
    init(server: TLSConfiguration, components: [Connection], manifests: String) {
        self.server = server
        var seen: Set<String> = []
        func isNew(_ path: String, _ server: String?) -> Bool {
            seen.insert(Files.resolved(path) + "\n" + (server ?? "")).inserted
        }
        var checks: [(path: String, component: Connection?)] = components.filter(isNew).map { ($0.path, $0) }
        for path in otherKubeconfigs(in: Files.directory(of: Files.resolved(manifests)))
        where !checks.contains(where: { Files.resolved($0.path) == Files.resolved(path) }) {
            checks.append((path, nil))
        }
        for (path, component) in checks {
            do { try check(path, component: component) } catch {
                findings.append(Finding(.isNotChecked, path, "cannot be read as a kubeconfig: \(error)"))
            }
        }
        let scope: String =
            verified.isEmpty ? "none was verified" : "all but those in \(verified.joined(separator: ", "))"
        findings.append(Finding(.isNotChecked, "client certificates", "\(scope): list more files in KUBECONFIG"))
    }

    /// Aggregated API servers verify this certificate with the CAs of `--requestheader-client-ca-file`.
    static func verify(proxyClient path: String, authorities: String) throws {
        try CertificatePool(Certificate.all(pem: Files.read(authorities))).verify(
            Certificate.chain(pem: Files.read(path)), for: .client, nowSeconds: Int64(Date().timeIntervalSince1970))
    }

    private mutating func otherKubeconfigs(in directory: String) -> [String] {
        let environment: [String: String] = ProcessInfo.processInfo.environment
        var usual: [String] = [Self.kubeletKubeconfig]
        if let home = environment["HOME"] { usual.append("\(home)/.kube/config") }
        do throws(FileError) {
            let names: [String] = try Files.names(in: directory).sorted()
            usual += names.filter { Self.kubeconfigSuffixes.contains(where: $0.hasSuffix) }.map { "\(directory)/\($0)" }
        } catch { findings.append(Finding(.isNotChecked, directory, "cannot be searched for kubeconfigs: \(error)")) }
        return usual.filter(Files.isFile) + (environment["KUBECONFIG"] ?? "").split(separator: ":").map(String.init)
    }

    private mutating func check(_ path: String, component: Connection?) throws {
        let isOfComponent: Bool = component != nil
        let file = try KubernetesFile(Files.read(path), at: path, .takesLastKey)
        guard case .map(let root) = file.value, case .list(let contexts)? = root["contexts"] else {
            return try check(Kubeconfig(path: path, server: component?.server), at: path, isOfComponent: isOfComponent)
        }
        var current: String = ""
        if case .string(let name)? = root["current-context"] { current = name }
        for case .map(let context) in contexts {
            var name: String = ""
            if case .string(let text)? = context["name"] { name = text }
            let place: String = name == current ? path : "\(path) (context \(name))"
            do {
                let config: Kubeconfig =
                    try isOfComponent && name == current
                    ? Kubeconfig(path: path, server: component?.server)
                    : Kubeconfig.load(path: path, context: name, environment: [:])
                try check(config, at: place, isOfComponent: isOfComponent && name == current)
            } catch { findings.append(Finding(.isNotChecked, place, "cannot be read as a kubeconfig: \(error)")) }
        }
    }

    private mutating func check(_ config: Kubeconfig, at path: String, isOfComponent: Bool) throws {
        guard let tls = config.tls else {
            if isOfComponent {
                findings.append(Finding(.isNotChecked, path, "uses HTTP, which only a proxy can serve"))
            }
            return
        }
        let presented: [Certificate] = try Certificate.chain(pem: tls.certificateChainPEM)
        let serverProblem: ChainProblem? = try problemOfServer(for: tls, host: config.host)
        if isOfComponent, tls.verifiesServer, let serverProblem {
            // A client without a certificate may reach the server through a proxy that ends TLS.
            let isCertain: Bool = !presented.isEmpty && !tls.serverCAsPEM.isEmpty
            findings.append(
                Finding(isCertain ? .fails : .isNotChecked, path, "its CA does not verify the server: \(serverProblem)")
            )
        }
        guard !tls.certificateChainPEM.isEmpty else { return }
        guard !presented.isEmpty else {
            return findings.append(Finding(.isNotChecked, path, "its client certificate is not valid PEM"))
        }
        let proxies = CertificatePool(try Certificate.all(pem: server.proxyCAsPEM))
        var proxyProblem: ChainProblem?
        do throws(ChainProblem) { try proxies.verify(presented, for: .client, nowSeconds: nowSeconds) } catch {
            proxyProblem = error
        }
        let clients = CertificatePool(try Certificate.all(pem: server.clientCAsPEM))
        do throws(ChainProblem) {
            try clients.verify(presented, for: .client, nowSeconds: nowSeconds)
            verified.append(path)
        } catch {
            if !isOfComponent, proxyProblem == nil {
                findings.append(Finding(.isNotChecked, path, "has a front proxy's certificate, which names no user"))
            } else if !isOfComponent, error == .unknownAuthority, serverProblem == .unknownAuthority {
                findings.append(Finding(.isNotChecked, path, "shares no CA with this server, and may be another's"))
            } else if !isOfComponent, error == .expired || proxyProblem == .expired {
                findings.append(
                    Finding(.hasNoEffect, path, "its certificate has expired, so Kubernetes rejects it too"))
            } else {
                findings.append(Finding(.fails, path, "the server would reject its client certificate: \(error)"))
            }
        }
    }

    /// Returns nil if a client's CAs verify one of the server's certificates for the name that it uses.
    private func problemOfServer(for client: ClientTLSConfiguration, host: String) throws -> ChainProblem? {
        let pool = CertificatePool(Certificate.readable(inBundle: client.serverCAsPEM))
        var problem: ChainProblem = .unknownAuthority
        for chain in try server.chainsPEM.map(Certificate.all) {
            do throws(ChainProblem) {
                try pool.verify(chain, for: .server(name: client.serverName ?? host), nowSeconds: nowSeconds)
                return nil
            } catch { if problem == .unknownAuthority { problem = error } }
        }
        return problem
    }
}
