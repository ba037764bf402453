import Encodings
import FoundationEssentials
import Glibc
import Posix
import Transport
import Wire

/// A credential plugin: a command that prints a token or a certificate, as those of EKS, GKE, AKS and OIDC logins do.
///
/// - Source: plugin/pkg/client/auth/exec of client-go.
struct ExecPlugin: Sendable {
    private static let versions: [String] = ["client.authentication.k8s.io/v1", "client.authentication.k8s.io/v1beta1"]
    private static let outputBytesMax: Int = 1 << 20
    /// Long enough for a login in a browser.
    private static let timeout: Duration = .seconds(600)
    /// Go's zero time, the start of year 1.
    private static let neverSeconds: Int64 = -62_135_596_800

    private let apiVersion: String
    private let words: [String]
    private let environment: [String: String]
    private let installHint: String?
    private let isInteractive: Bool
    /// Nil unless the plugin asks for it.
    private let cluster: ValueMap?

    var command: String { words[0] }

    init(
        _ exec: KubeconfigEntry, for cluster: KubeconfigEntry, authorities: [UInt8], environment: [String: String]
    ) throws(KubeconfigError) {
        guard let command = try exec.text("command") else { throw KubeconfigError("exec: command is not set") }
        apiVersion = try exec.text("apiVersion") ?? ""
        guard Self.versions.contains(apiVersion) else {
            throw KubeconfigError("exec: apiVersion \"\(apiVersion)\" is not supported; use \(Self.versions[0])")
        }
        words = [command.contains("/") ? exec.path(command) : command] + (try exec.texts("args"))
        var environment: [String: String] = environment
        for variable in try exec.entries("env") {
            guard let name = try variable.text("name") else {
                throw KubeconfigError("exec: an entry of env has no name")
            }
            environment[name] = try variable.text("value") ?? ""
        }
        self.environment = environment
        installHint = try exec.text("installHint")?.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        let hasTerminal: Bool = isatty(STDIN_FILENO) == 1
        switch try exec.text("interactiveMode") ?? "IfAvailable" {
        case "Never": isInteractive = false
        case "IfAvailable": isInteractive = hasTerminal
        case "Always" where hasTerminal: isInteractive = true
        case "Always": throw KubeconfigError("exec: interactiveMode is Always, and standard input is not a terminal")
        case let other: throw KubeconfigError("exec: interactiveMode \"\(other)\" is not Never, IfAvailable or Always")
        }
        self.cluster = try exec.flag("provideClusterInfo") ? try Self.information(about: cluster, authorities) : nil
    }

    private static func information(
        about cluster: KubeconfigEntry, _ authorities: [UInt8]
    ) throws(KubeconfigError) -> ValueMap {
        var information = ValueMap()
        for key in ["server", "tls-server-name", "insecure-skip-tls-verify", "proxy-url", "disable-compression"] {
            information[key] = cluster.fields[key]
        }
        if !authorities.isEmpty { information["certificate-authority-data"] = .string(Base64.encode(authorities)) }
        for entry in try cluster.entries("extensions")
        where try entry.text("name") == "client.authentication.k8s.io/exec" {
            information["config"] = entry.fields["extension"]
        }
        return information
    }

    /// Runs the command.
    func issue() async throws(KubeconfigError) -> Credentials.Issued {
        var spec = ValueMap([("interactive", .bool(isInteractive))])
        spec["cluster"] = cluster.map(Value.map)
        let request = ValueMap([
            ("kind", .string("ExecCredential")), ("apiVersion", .string(apiVersion)), ("spec", .map(spec)),
        ])
        var environment: [String: String] = environment
        environment["KUBERNETES_EXEC_INFO"] = String(decoding: Value.map(request).json, as: UTF8.self)
        let result: (status: Int32, output: [UInt8])
        do throws(FileError) {
            result = try await ChildProcess.output(
                of: words, environment: environment.map { "\($0)=\($1)" }, readsInput: isInteractive,
                bytesMax: Self.outputBytesMax, timeout: Self.timeout)
        } catch { throw KubeconfigError("exec: \(error)\(installHint.map { ". \($0)" } ?? "")") }
        guard result.status == 0 else { throw KubeconfigError("exec: \(words[0]) exited with status \(result.status)") }
        do throws(KubeconfigError) { return try issued(result.output, nowSeconds: Int64(time(nil))) } catch {
            throw KubeconfigError("exec: the output of \(words[0]) is invalid: \(error)")
        }
    }

    private func issued(_ output: [UInt8], nowSeconds: Int64) throws(KubeconfigError) -> Credentials.Issued {
        let root = try KubeconfigEntry(yaml: output, folder: "")
        guard try root.text("apiVersion") == apiVersion, let status = try root.entry("status") else {
            throw KubeconfigError("it is no ExecCredential of \(apiVersion) with a status")
        }
        var credential = ClientCredential(token: try status.text("token"))
        credential.certificatePEM = Array((try status.text("clientCertificateData") ?? "").utf8)
        credential.keyPEM = Array((try status.text("clientKeyData") ?? "").utf8)
        guard credential != ClientCredential(), credential.certificatePEM.isEmpty == credential.keyPEM.isEmpty else {
            throw KubeconfigError("it has neither a token nor a certificate with its key")
        }
        guard let text = try status.text("expirationTimestamp") else { return (credential, nil) }
        let expiry: Timestamp
        do { expiry = try Timestamp(parsing: text) } catch { throw KubeconfigError("expirationTimestamp: \(error)") }
        guard expiry.seconds != Self.neverSeconds else { return (credential, nil) }
        return (credential, .seconds(max(0, expiry.seconds - nowSeconds)))
    }
}
