import FoundationEssentials
import Posix
import Wire

// Which files a command reads, and how several are merged.
//
// Source: tools/clientcmd/loader.go and rest.InClusterConfig of client-go.

extension Kubeconfig {
    /// The sources of ``load(path:context:environment:)``, for the help of a flag.
    public static let defaults: String = "$KUBECONFIG, \(localPath), ~/.kube/config, or the pod's service account"
    /// What `martlet serve` writes in the working directory.
    static let localPath: String = "martlet-data/admin.kubeconfig"
    private static let accountFolder: String = "/var/run/secrets/kubernetes.io/serviceaccount"

    /// Finds the configuration of a command, as kubectl does.
    ///
    /// - Parameters:
    ///   - path: The value of `--kubeconfig`.
    ///   - context: The value of `--context`.
    public static func load(
        path: String?, context: String?, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws(KubeconfigError) -> Kubeconfig {
        try load(path: path, context: context, KubeconfigOverrides(), environment: environment)
    }

    static func load(
        path: String?, context: String?, _ overrides: KubeconfigOverrides, environment: [String: String]
    ) throws(KubeconfigError) -> Kubeconfig {
        let listed: [String] = (environment["KUBECONFIG"] ?? "").split(separator: ":").map(String.init)
        let usual: [String] = [localPath] + (environment["HOME"].map { ["\($0)/.kube/config"] } ?? [])
        let exists: (String) -> Bool = FileManager.default.fileExists(atPath:)
        let paths: [String] =
            path.map { [$0] } ?? (listed.isEmpty ? Array(usual.filter(exists).prefix(1)) : listed.filter(exists))
        guard !paths.isEmpty || overrides.namesServer else {
            if context == nil, overrides.clusterName == nil, overrides.userName == nil,
                let config = try inCluster(overrides, environment: environment, folder: accountFolder)
            {
                return config
            }
            let missing: String = (listed.isEmpty ? usual : listed).joined(separator: " or ")
            throw KubeconfigError("there is no \(missing): name a file with --kubeconfig or KUBECONFIG")
        }
        var files: [KubeconfigEntry] = []
        for name in paths {
            do throws(KubeconfigError) { files.append(try KubeconfigEntry(path: name)) } catch {
                throw path == nil ? KubeconfigError("\(name): \(error)") : error
            }
        }
        let trust: KubeconfigTrust = path == nil && listed.isEmpty && paths == [localPath] ? .workingDirectory : .named
        return try Kubeconfig(
            files: files, context: context, overrides: overrides, environment: environment, trust: trust,
            plugins: PluginPolicy(environment: environment))
    }

    /// Loads a file that a command has recognized as a kubeconfig by its content.
    ///
    /// It can run a plugin or send a token file only if the user has chosen a context, or kubectl uses the file too.
    public static func load(
        recognized path: String, context: String?, environment: [String: String] = ProcessInfo.processInfo.environment
    ) throws(KubeconfigError) -> Kubeconfig {
        var own: [String] = (environment["KUBECONFIG"] ?? "").split(separator: ":").map(String.init)
        if let home = environment["HOME"] { own.append("\(home)/.kube/config") }
        // The user's own name for the file: relative commands must not be found beside a link to it.
        let known: String? = own.first { Files.resolved($0) == Files.resolved(path) }
        return try Kubeconfig(
            files: [try KubeconfigEntry(path: known ?? path)], context: context, environment: environment,
            trust: known == nil && context == nil ? .recognized : .named,
            plugins: PluginPolicy(environment: environment))
    }

    /// Reads one kubeconfig file and the files that it refers to.
    ///
    /// - Parameter server: Replaces the server of the context.
    public init(path: String, server: String? = nil) throws(KubeconfigError) {
        var overrides = KubeconfigOverrides()
        overrides.cluster["server"] = server.map { Value.string($0) }
        try self.init(files: [try KubeconfigEntry(path: path)], overrides: overrides)
    }

    /// - Parameter folder: Base directory of relative file names.
    public init(yaml: [UInt8], folder: String) throws(KubeconfigError) {
        try self.init(files: [try KubeconfigEntry(yaml: yaml, folder: folder)])
    }

    /// Returns the configuration of a pod's service account; nil outside of a pod.
    public static func inCluster(
        environment: [String: String] = ProcessInfo.processInfo.environment, folder: String? = nil
    ) throws(KubeconfigError) -> Kubeconfig? {
        try inCluster(KubeconfigOverrides(), environment: environment, folder: folder ?? accountFolder)
    }

    private static func inCluster(
        _ overrides: KubeconfigOverrides, environment: [String: String], folder: String
    ) throws(KubeconfigError) -> Kubeconfig? {
        guard let host = environment["KUBERNETES_SERVICE_HOST"], let port = environment["KUBERNETES_SERVICE_PORT"],
            !host.isEmpty
        else { return nil }
        let server = "https://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        let cluster = ValueMap([("server", .string(server)), ("certificate-authority", .string("ca.crt"))])
        let namespace: Data? = FileManager.default.contents(atPath: "\(folder)/namespace")
        return try Kubeconfig(
            context: "in-cluster",
            namespace: overrides.namespace
                ?? namespace.map { String(decoding: $0, as: UTF8.self).filter { !$0.isWhitespace } },
            cluster: overrides.applied(toCluster: KubeconfigEntry(fields: cluster, folder: folder)),
            user: overrides.applied(
                toUser: KubeconfigEntry(fields: ValueMap([("tokenFile", .string("token"))]), folder: folder)),
            environment: environment)
    }

    /// The first file that has a current context, or an entry with a name, wins.
    private init(
        files: [KubeconfigEntry], context chosen: String? = nil, overrides: KubeconfigOverrides = KubeconfigOverrides(),
        environment: [String: String] = ProcessInfo.processInfo.environment, trust: KubeconfigTrust = .named,
        plugins: PluginPolicy? = nil
    ) throws(KubeconfigError) {
        // As in client-go, a name that is left out is the empty name, which an entry can have.
        func lookUp(_ key: String, _ name: String) throws(KubeconfigError) -> KubeconfigEntry? {
            for file in files {
                for entry in try file.entries("\(key)s") where try entry.text("name") ?? "" == name {
                    return try entry.entry(key) ?? KubeconfigEntry()
                }
            }
            return nil
        }
        func missing(_ key: String, _ name: String) -> KubeconfigError {
            KubeconfigError("\(key)s: no entry \"\(name)\" with a \(key)")
        }
        var current: String? = chosen
        for file in files where current == nil { current = try file.text("current-context") }
        let name: String = current ?? ""
        guard let context = try lookUp("context", name) ?? (current == nil ? KubeconfigEntry() : nil) else {
            throw missing("context", name)
        }
        let (ownCluster, ownUser) = (try context.text("cluster"), try context.text("user"))
        let clusterName: String = overrides.clusterName ?? ownCluster ?? ""
        let cluster: KubeconfigEntry? = try lookUp("cluster", clusterName)
        guard cluster != nil || overrides.namesServer && overrides.clusterName == nil else {
            throw current == nil && clusterName.isEmpty
                ? KubeconfigError("current-context: not set") : missing("cluster", clusterName)
        }
        // As in kubectl, a user without an entry is anonymous, unless a flag names it.
        let user: KubeconfigEntry? = try lookUp("user", overrides.userName ?? ownUser ?? "")
        if user == nil, let userName = overrides.userName { throw missing("user", userName) }
        try trust.check(cluster: cluster ?? KubeconfigEntry(), user: user ?? KubeconfigEntry())
        let namespace: String? = try context.text("namespace")
        try self.init(
            context: name, namespace: overrides.namespace ?? namespace,
            cluster: overrides.applied(toCluster: cluster ?? KubeconfigEntry()),
            user: overrides.applied(toUser: user ?? KubeconfigEntry()),
            environment: environment, plugins: plugins)
    }
}
