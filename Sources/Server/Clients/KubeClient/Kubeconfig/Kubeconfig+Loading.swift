import FoundationEssentials
import Posix
import Wire

// Which files a command reads, and how several are merged.
//
// Source: tools/clientcmd/loader.go and rest.InClusterConfig of client-go.

extension Kubeconfig {
    /// The sources of ``load(path:context:environment:)``, for the help of a flag.
    public static let defaults: String = "$KUBECONFIG, ~/.kube/config, or the pod's service account"
    static let accountFolder: String = "/var/run/secrets/kubernetes.io/serviceaccount"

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
        path: String?, context: String?, _ overrides: KubeconfigOverrides, environment: [String: String],
        accountFolder: String = Kubeconfig.accountFolder
    ) throws(KubeconfigError) -> Kubeconfig {
        let listed: [String] = (environment["KUBECONFIG"] ?? "").split(separator: ":").map(String.init)
        let candidates: [String] = listed.isEmpty ? ["\(environment["HOME"] ?? "~")/.kube/config"] : listed
        let paths: [String] = path.map { [$0] } ?? candidates.filter(FileManager.default.fileExists(atPath:))
        guard !paths.isEmpty || overrides.namesServer else {
            if context == nil, overrides.clusterName == nil, overrides.userName == nil,
                let config = try inCluster(overrides, environment: environment, folder: accountFolder)
            {
                return config
            }
            let missing: String = candidates.joined(separator: " or ")
            throw KubeconfigError("there is no \(missing): name a file with --kubeconfig or KUBECONFIG")
        }
        var files: [KubeconfigEntry] = []
        for name in paths {
            do throws(KubeconfigError) { files.append(try KubeconfigEntry(path: name)) } catch {
                throw path == nil ? KubeconfigError("\(name): \(error)") : error
            }
        }
        return try Kubeconfig(
            files: files, context: context, overrides: overrides,
            defaultNamespace: podNamespace(environment: environment, folder: accountFolder), environment: environment,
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
            isTrusted: known != nil || context != nil,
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
        return try Kubeconfig(
            context: "in-cluster",
            namespace: overrides.namespace ?? podNamespace(environment: environment, folder: folder),
            cluster: overrides.applied(toCluster: KubeconfigEntry(fields: cluster, folder: folder)),
            user: overrides.applied(
                toUser: KubeconfigEntry(fields: ValueMap([("tokenFile", .string("token"))]), folder: folder)),
            environment: environment)
    }

    /// The namespace of a command in a pod, unless its flags or its context name one; nil outside of a pod.
    private static func podNamespace(environment: [String: String], folder: String) -> String? {
        func variable(_ name: String) -> String? { environment[name].flatMap { $0.isEmpty ? nil : $0 } }
        guard variable("KUBERNETES_SERVICE_HOST") != nil, variable("KUBERNETES_SERVICE_PORT") != nil,
            Files.isFile("\(folder)/token")
        else { return nil }
        let file: Data = FileManager.default.contents(atPath: "\(folder)/namespace") ?? Data()
        let own: String = String(decoding: file, as: UTF8.self).filter { !$0.isWhitespace }
        return variable("POD_NAMESPACE") ?? (own.isEmpty ? nil : own)
    }

    /// The first file that has a current context, or an entry with a name, wins.
    ///
    /// - Parameter isTrusted: False if the user may take the file for a dump.
    private init(
        files: [KubeconfigEntry], context chosen: String? = nil, overrides: KubeconfigOverrides = KubeconfigOverrides(),
        defaultNamespace: String? = nil, environment: [String: String] = ProcessInfo.processInfo.environment,
        isTrusted: Bool = true, plugins: PluginPolicy? = nil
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
        if !isTrusted, let action = try user?.riskyAction() {
            throw KubeconfigError(
                "it is a kubeconfig that \(action): if you trust it, add --context or list it in KUBECONFIG")
        }
        let namespace: String? = try context.text("namespace") ?? defaultNamespace
        try self.init(
            context: name, namespace: overrides.namespace ?? namespace,
            cluster: overrides.applied(toCluster: cluster ?? KubeconfigEntry()),
            user: overrides.applied(toUser: user ?? KubeconfigEntry()),
            environment: environment, plugins: plugins)
    }
}

extension KubeconfigEntry {
    /// What a user's entry does besides sending its own credentials.
    fileprivate func riskyAction() throws(KubeconfigError) -> String? {
        if try entry("exec") != nil { return "runs a command (exec)" }
        return try text("tokenFile") == nil ? nil : "sends another file (tokenFile)"
    }
}
