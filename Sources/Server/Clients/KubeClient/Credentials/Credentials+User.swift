import Encodings
import Posix
import Synchronization
import Transport
import Wire

extension Credentials {
    /// Kubelets and installers replace token and certificate files well before these expire.
    private static let fileLifetime: Duration = .seconds(60)
    private static let secretKeys: [String] = [
        "token", "tokenFile", "username", "exec", "auth-provider", "client-key", "client-key-data",
    ]

    /// Returns the credentials of a kubeconfig's user.
    ///
    /// - Parameter tls: Has the user's certificate, as it is now. Without TLS there are no credentials, as in client-go.
    static func of(
        _ user: KubeconfigEntry, at cluster: KubeconfigEntry, _ tls: ClientTLSConfiguration?,
        environment: [String: String], plugins: PluginPolicy?
    ) throws(KubeconfigError) -> Credentials {
        guard tls != nil else {
            if secretKeys.contains(where: { user.fields[$0] != nil }) {
                LogOutput.writeLine(
                    "warning: no credentials are sent to \(try cluster.text("server") ?? ""), which is not https://")
            }
            return Credentials { (ClientCredential(), nil) }
        }
        if let provider = try user.entry("auth-provider") {
            throw KubeconfigError(
                "auth-provider: \(try provider.text("name") ?? "it") is not supported; use an exec credential plugin")
        }
        let first: ClientCredential
        do throws(KubeconfigError) { first = try stored(user) } catch {
            // As in client-go, the token is used until the token file can be read.
            guard try user.text("token") != nil else { throw error }
            var withoutFile: KubeconfigEntry = user
            withoutFile.fields["tokenFile"] = nil
            first = try stored(withoutFile)
        }
        // As in client-go, a token or a certificate takes precedence over a plugin.
        if let exec = try user.entry("exec"), first == ClientCredential() {
            let plugin = try ExecPlugin(
                exec, for: cluster, authorities: tls?.serverCAsPEM ?? [], environment: environment)
            try plugins?.check(plugin.command)
            return Credentials { () async throws(KubeconfigError) in try await plugin.issue() }
        }
        let last = LastCredential(first)
        return Credentials {
            // A file that is being replaced may be missing, empty or without its key for a moment.
            do throws(KubeconfigError) {
                let credential: ClientCredential = try stored(user)
                last.credential.withLock { $0 = credential }
            } catch {}
            return (last.credential.withLock { $0 }, fileLifetime)
        }
    }

    /// As in Go, the password in a URL takes precedence over a user's token. The user's certificate stays.
    nonisolated func replacingAuthorization(by header: String) -> Credentials {
        Credentials { () async throws(KubeconfigError) in
            var credential: ClientCredential = try await self.current()
            credential.authorization = header
            return (credential, Credentials.fileLifetime)
        }
    }

    private final class LastCredential: Sendable {
        let credential: Mutex<ClientCredential>

        init(_ first: ClientCredential) { credential = Mutex(first) }
    }

    /// Reads what the kubeconfig and its files have now.
    private static func stored(_ user: KubeconfigEntry) throws(KubeconfigError) -> ClientCredential {
        var token: String? = try user.text("token")
        if let file = try user.text("tokenFile") {
            let text = String(decoding: try user.contents(file, for: "tokenFile"), as: UTF8.self).filter {
                !$0.isWhitespace
            }
            token = text.isEmpty ? token : text
            guard token != nil else { throw KubeconfigError("tokenFile: \(user.path(file)) is empty") }
        }
        var credential = ClientCredential(token: token)
        if let name = try user.text("username") {
            guard token == nil else { throw KubeconfigError("username: the user also has a token; remove one of them") }
            credential.authorization =
                "Basic \(Base64.encode(Array("\(name):\(try user.text("password") ?? "")".utf8)))"
        }
        credential.certificatePEM = try user.material("client-certificate") ?? []
        credential.keyPEM = try user.clientKey()
        guard credential.certificatePEM.isEmpty == credential.keyPEM.isEmpty else {
            throw KubeconfigError("client-certificate and client-key go together")
        }
        return credential
    }
}
