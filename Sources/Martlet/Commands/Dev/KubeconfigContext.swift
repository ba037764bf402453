import Wire

/// The cluster, user and context named `martlet` in a user's kubeconfig file.
struct KubeconfigContext {
    private static let name = "martlet"
    /// The lists of a kubeconfig, and the key that their entries have beside `name`.
    private static let lists = [("clusters", "cluster"), ("users", "user"), ("contexts", "context")]

    private let entries: [String: Value]
    private let server: Value?

    /// - Parameter kubeconfig: An administrator's, with one cluster and one user.
    init(_ kubeconfig: Value) {
        var entries: [String: Value] = [:]
        for (list, key) in Self.lists {
            let content = kubeconfig.items(list).first?.asMap?[key] ?? .map(ValueMap())
            entries[list] = .map(ValueMap([("name", .string(Self.name)), (key, content)]))
        }
        let names: [(key: String, value: Value)] = [("cluster", .string(Self.name)), ("user", .string(Self.name))]
        entries["contexts"] = .map(ValueMap([("name", .string(Self.name)), ("context", .map(ValueMap(names)))]))
        self.entries = entries
        server = Self.server(of: entries["clusters"])
    }

    /// Returns a file's content with the context, which becomes the current one. Replaces entries of the same name.
    func added(to file: Value) -> Value {
        var root = file.asMap ?? ValueMap()
        if root.isEmpty { root = ValueMap([("apiVersion", .string("v1")), ("kind", .string("Config"))]) }
        for (list, _) in Self.lists {
            let others = (root[list]?.asList ?? []).filter { !Self.isOurs($0) }
            root[list] = .list(others + [entries[list] ?? .null])
        }
        root["current-context"] = .string(Self.name)
        return .map(root)
    }

    /// Returns a file's content without the context; nil if nothing else is in it. Leaves the context of another
    /// control plane, which has replaced this one.
    ///
    /// - Parameter original: The content before the context was added, for the current context.
    func removed(from file: Value, original: Value) -> Value? {
        var root = file.asMap ?? ValueMap()
        let own = file.items("clusters").first(where: Self.isOurs)
        guard Self.server(of: own) == server else { return file }
        var isEmpty = true
        for (list, _) in Self.lists {
            let others = (root[list]?.asList ?? []).filter { !Self.isOurs($0) }
            isEmpty = isEmpty && others.isEmpty
            root[list] = .list(others)
        }
        if root["current-context"] == .string(Self.name) {
            let earlier = original.asMap?["current-context"]
            root["current-context"] = earlier == .string(Self.name) ? .string("") : earlier ?? .string("")
        }
        return isEmpty && (original.asMap?.isEmpty ?? true) ? nil : .map(root)
    }

    private static func isOurs(_ entry: Value) -> Bool { entry.text("name") == name }

    private static func server(of cluster: Value?) -> Value? { cluster?.member(at: ["cluster", "server"]) }
}
