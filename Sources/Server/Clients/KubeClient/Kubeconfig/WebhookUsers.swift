import FoundationEssentials
import Synchronization
public import Transport
import Wire

/// The kubeconfig of a WebhookAdmissionConfiguration, whose users are named after the hosts that get their credentials.
///
/// - Source: pkg/util/webhook/authentication.go of k8s.io/apiserver.
public final class WebhookUsers: Sendable {
    /// What one call presents.
    public struct Identity: Sendable {
        fileprivate let user: Kubeconfig
        fileprivate let credential: ClientCredential

        public var certificatePEM: [UInt8] { credential.certificatePEM }
        public var keyPEM: [UInt8] { credential.keyPEM }

        public var headers: HTTPHeaders {
            var headers: HTTPHeaders = user.impersonation
            if let authorization = credential.authorization { headers.add("authorization", authorization) }
            return headers
        }

        /// Gets another credential for later calls, after a 401.
        public func renew() async throws(KubeconfigError) {
            _ = try await user.credentials.current(replacing: credential)
        }
    }

    private let entries: [String: KubeconfigEntry]
    /// The user of the current context, and the `HOST:PORT` of its cluster.
    private let current: (user: String, authority: String?)?
    private let loaded: Mutex<[String: Kubeconfig]> = Mutex([:])

    public init(path: String) throws(KubeconfigError) {
        let file = try KubeconfigEntry(path: path)
        entries = try Self.entries("user", in: file)
        let clusters: [String: KubeconfigEntry] = try Self.entries("cluster", in: file)
        let contexts: [String: KubeconfigEntry] = try Self.entries("context", in: file)
        guard let name = try file.text("current-context"), let context = contexts[name],
            let user = try context.text("user"), entries[user] != nil
        else {
            current = nil
            return
        }
        var authority: String?
        if var cluster = clusters[try context.text("cluster") ?? ""], try cluster.text("server") != nil {
            _ = try Kubeconfig.removeLogin(from: &cluster)
            authority = try ServerURL(of: cluster).authority
        }
        current = (user, authority)
    }

    /// The users whose calls would fail now. As in Kubernetes, they do not prevent the start.
    public var failures: [String] {
        entries.keys.sorted().compactMap { name in
            do { try user(name).tls?.check() } catch { return "calls as the user \"\(name)\" fail: \(error)" }
            return nil
        }
    }

    /// Set if Kubernetes would send credentials to hosts that the file does not name.
    public var withheld: String? {
        guard let current, entries["*"] == nil else { return nil }
        return "the user \"\(current.user)\" of current-context is sent only to hosts that this file names: "
            + "name it \"*\" if all webhooks need it, or else remove current-context"
    }

    /// Returns nil if the file has no user for a webhook.
    ///
    /// - Parameter authority: As in its URL, or `SERVICE.NAMESPACE.svc:PORT`.
    public func identity(for authority: String) async throws(KubeconfigError) -> Identity? {
        let target: String = authority.contains(":") && !authority.hasSuffix("]") ? authority : "\(authority):443"
        var names: [String] = Self.patterns(of: target)
        if target.hasSuffix(":443") {
            names += Self.patterns(of: String(target.dropLast(4)).filter { $0 != "[" && $0 != "]" })
        }
        names.append("*")
        if let current, current.authority == target { names.append(current.user) }
        guard let name = names.first(where: { entries[$0] != nil }) else { return nil }
        let user: Kubeconfig = try user(name)
        return Identity(user: user, credential: try await user.credentials.current())
    }

    /// `a.b.c`, `*.b.c`, `*.c`
    private static func patterns(of target: String) -> [String] {
        let labels: [Substring] = target.split(separator: ".", omittingEmptySubsequences: false)
        return [target] + labels.indices.dropFirst().map { "*." + labels[$0...].joined(separator: ".") }
    }

    private func user(_ name: String) throws(KubeconfigError) -> Kubeconfig {
        if let known = loaded.withLock({ $0[name] }) { return known }
        // Each webhook has its own address and CA, so this cluster only says that the credentials go over TLS.
        let cluster = KubeconfigEntry(fields: ValueMap([("server", .string("https://localhost"))]))
        let user = try Kubeconfig(
            context: name, namespace: nil, cluster: cluster, user: entries[name] ?? KubeconfigEntry(),
            environment: ProcessInfo.processInfo.environment)
        loaded.withLock { $0[name] = user }
        return user
    }

    private static func entries(
        _ key: String, in file: KubeconfigEntry
    ) throws(KubeconfigError) -> [String: KubeconfigEntry] {
        var found: [String: KubeconfigEntry] = [:]
        for entry in try file.entries("\(key)s") {
            let name: String = try entry.text("name") ?? ""
            guard found.updateValue(try entry.entry(key) ?? KubeconfigEntry(), forKey: name) == nil else {
                throw KubeconfigError("\(key)s: \"\(name)\" appears twice; remove one of them")
            }
        }
        return found
    }
}
