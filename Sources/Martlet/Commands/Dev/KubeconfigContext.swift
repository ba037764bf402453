import Wire

/// The cluster, user and context of one `martlet dev` in a user's kubeconfig file.
///
/// Their name is random, so they neither replace an entry of that file nor hide one of another file in `KUBECONFIG`.
struct KubeconfigContext {
    /// The lists of a kubeconfig, and the key that their entries have beside `name`.
    private static let lists = [("clusters", "cluster"), ("users", "user"), ("contexts", "context")]

    private let name: String
    private let entries: [String: Value]

    /// - Parameter kubeconfig: An administrator's, with one cluster and one user.
    init(_ kubeconfig: Value, suffix: UInt64 = .random(in: 0..<(1 << 48))) {
        let name: String = "martlet-dev-" + String(suffix, radix: 16)
        var entries: [String: Value] = [:]
        for (list, key) in Self.lists {
            let content = kubeconfig.items(list).first?.asMap?[key] ?? .map(ValueMap())
            entries[list] = .map(ValueMap([("name", .string(name)), (key, content)]))
        }
        // Without a namespace, clients in a pod would use the pod's.
        let names: [(key: String, value: Value)] = [
            ("cluster", .string(name)), ("user", .string(name)), ("namespace", .string("default")),
        ]
        entries["contexts"] = .map(ValueMap([("name", .string(name)), ("context", .map(ValueMap(names)))]))
        self.name = name
        self.entries = entries
    }

    /// Returns a file's content with the context, which becomes the current one.
    func added(to file: Value) -> Value {
        var root = file.asMap ?? ValueMap()
        if root.isEmpty { root = ValueMap([("apiVersion", .string("v1")), ("kind", .string("Config"))]) }
        for (list, _) in Self.lists { root[list] = .list((root[list]?.asList ?? []) + [entries[list] ?? .null]) }
        root["current-context"] = .string(name)
        return .map(root)
    }

    /// Returns a file's content without the context; nil if nothing else is in it.
    ///
    /// - Parameter original: The content before the context was added, for the current context.
    func removed(from file: Value, original: Value) -> Value? {
        guard var root = file.asMap else { return file }
        var isEmpty = true
        for (list, _) in Self.lists {
            let others = (root[list]?.asList ?? []).filter { $0.text("name") != name }
            isEmpty = isEmpty && others.isEmpty
            root[list] = .list(others)
        }
        if root["current-context"] == .string(name) {
            let earlier: String = original.text("current-context") ?? ""
            // It may have been that of another `martlet dev`, which has ended.
            let isGone: Bool = Self.hasContext(earlier, in: original) && !Self.hasContext(earlier, in: file)
            root["current-context"] = .string(isGone ? "" : earlier)
        }
        return isEmpty && (original.asMap?.isEmpty ?? true) ? nil : .map(root)
    }

    private static func hasContext(_ name: String, in file: Value) -> Bool {
        file.items("contexts").contains { $0.text("name") == name }
    }
}
