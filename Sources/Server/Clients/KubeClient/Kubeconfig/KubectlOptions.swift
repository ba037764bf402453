public import ArgumentParser
import FoundationEssentials
import Wire

/// The flags of `kubectl options`. Pass a command line through ``normalized(_:for:)`` before it is parsed.
public struct KubectlOptions: ParsableArguments, Sendable {
    /// From this `--v` on, kubectl logs its requests.
    private static let requestVerbosity: Int = 6

    @OptionGroup var file: KubeconfigOptions
    @Option(
        name: .customLong("as"),
        help: ArgumentHelp("User to impersonate. See kubectl options for more such flags.", valueName: "user"))
    var asUser: String?
    @Option(help: .hidden) var asGroup: [String] = []
    @Option(help: .hidden) var asUid: String?
    @Option(help: .hidden) var asUserExtra: [String] = []
    @Option(help: .hidden) var requestTimeout: String = "0"
    @Option(help: .hidden) var cluster: String?
    @Option(help: .hidden) var user: String?
    @Option(help: .hidden) public var namespace: String?
    @Option(help: .hidden) var server: String?
    @Option(help: .hidden) var tlsServerName: String?
    @Option(help: .hidden) var certificateAuthority: String?
    @Option(help: .hidden) var insecureSkipTlsVerify: Bool = false
    @Option(help: .hidden) var clientCertificate: String?
    @Option(help: .hidden) var clientKey: String?
    @Option(help: .hidden) var token: String?
    @Option(help: .hidden) var username: String?
    @Option(help: .hidden) var password: String?
    @Option(help: .hidden) var kuberc: String?
    @Option(name: .customLong("v"), help: .hidden) var verbosity: Int = 0

    public init() {}

    /// Whether a flag selects a cluster or a user.
    public var isSet: Bool {
        file.isSet || cluster != nil || user != nil || !overrides.cluster.entries.isEmpty
            || !overrides.user.entries.isEmpty
    }

    public func validate() throws {
        if asUser == nil, !asGroup.isEmpty || asUid != nil || !asUserExtra.isEmpty {
            throw ValidationError("--as-group, --as-uid and --as-user-extra need a user in --as")
        }
        if let extra = asUserExtra.first(where: { !$0.contains("=") }) {
            throw ValidationError("--as-user-extra takes KEY=VALUE, not \(extra)")
        }
        if requestLimit == nil {
            throw ValidationError("--request-timeout takes a duration such as 30s, not \(requestTimeout)")
        }
    }

    /// For a command that would act on all namespaces, although the user has named one.
    public func rejectNamespace() throws(ValidationError) {
        guard let namespace else { return }
        throw ValidationError(
            "--namespace does not limit a plan: use --namespace-selector kubernetes.io/metadata.name=\(namespace)")
    }

    /// Loads the configuration, and gets its credential, so that a credential plugin can log in first.
    public func load() async throws(KubeconfigError) -> Kubeconfig {
        var environment: [String: String] = ProcessInfo.processInfo.environment
        if let kuberc { environment["KUBERC"] = kuberc }
        var config: Kubeconfig = try await file.load(overrides, environment: environment)
        config.requestTimeout = requestLimit == .zero ? nil : requestLimit
        config.logsRequests = verbosity >= Self.requestVerbosity
        return config
    }

    /// As in kubectl, a number without a unit means seconds. Nil if the flag is invalid.
    private var requestLimit: Duration? {
        let text: String = UInt32(requestTimeout) == nil ? requestTimeout : "\(requestTimeout)s"
        guard let limit = try? GoDuration(parsing: text).duration, limit >= .zero else { return nil }
        return limit
    }

    private var overrides: KubeconfigOverrides {
        func absolute(_ path: String?) -> String? {
            path.map { $0.hasPrefix("/") ? $0 : "\(FileManager.default.currentDirectoryPath)/\($0)" }
        }
        func fields(_ texts: KeyValuePairs<String, String?>) -> ValueMap {
            var map = ValueMap()
            for (key, text) in texts { map[key] = text.map { Value.string($0) } }
            return map
        }
        var result = KubeconfigOverrides(clusterName: cluster, userName: user, namespace: namespace)
        result.cluster = fields([
            "server": server, "tls-server-name": tlsServerName, "certificate-authority": absolute(certificateAuthority),
        ])
        if insecureSkipTlsVerify { result.cluster["insecure-skip-tls-verify"] = .bool(true) }
        result.user = fields([
            "client-certificate": absolute(clientCertificate), "client-key": absolute(clientKey), "token": token,
            "username": username, "password": password, "as": asUser, "as-uid": asUid,
        ])
        if !asGroup.isEmpty { result.user["as-groups"] = .list(asGroup.map { Value.string($0) }) }
        if !asUserExtra.isEmpty { result.user["as-user-extra"] = .map(extras) }
        return result
    }

    private var extras: ValueMap {
        var map = ValueMap()
        for (key, pairs) in Dictionary(grouping: asUserExtra, by: { String($0.prefix { $0 != "=" }) }) {
            map[key] = .list(pairs.map { Value.string(String($0.drop { $0 != "=" }.dropFirst())) })
        }
        return map
    }
}
