import Registry
import Wire

package typealias EntryKey = SnapshotEntry.Key

extension EntryKey {
    static let namespaces: String = "core/namespaces"
    static let definitions: String = "apiextensions.k8s.io/customresourcedefinitions"
    static let accounts: String = "core/serviceaccounts"
    static let quotas: String = "core/resourcequotas"
    static let volumes: String = "core/persistentvolumes"

    package var text: String { "\(resource)/\(name)" }

    var namespaceKey: EntryKey? { namespace.isEmpty ? nil : EntryKey(Self.namespaces, name: namespace) }
    var definitionKey: EntryKey? { builtInType == nil ? EntryKey(Self.definitions, name: resource) : nil }
    /// The Namespace and the CustomResourceDefinition without which the object cannot exist.
    var containers: [EntryKey] { [namespaceKey, definitionKey].compactMap { $0 } }
}

/// The objects that the arguments of an undelete name. Pure.
struct UndeleteSelection: Sendable {
    let named: Set<EntryKey>
    /// Limits the objects of a named CustomResourceDefinition.
    private let namespace: String?

    /// - Parameters:
    ///   - arguments: Each is `RESOURCE/NAME`. Without any, the namespace is meant.
    ///   - keys: All keys of the snapshot.
    ///   - definitions: Has the snapshot's CustomResourceDefinitions.
    init(
        _ arguments: [String], namespace: String?, keys: some Collection<EntryKey>, definitions: [EntryKey: EntryState]
    ) throws(BackupError) {
        self.namespace = namespace
        var named: Set<EntryKey> = []
        for argument in arguments.isEmpty ? ["namespaces/\(namespace ?? "")"] : arguments {
            let parts = argument.split(separator: "/").map(String.init)
            guard parts.count == 2 else { throw BackupError("\"\(argument)\" is not RESOURCE/NAME, such as secret/db") }
            let found = keys.filter { $0.name == parts[1] && Self.isResource(parts[0], of: $0, definitions) }.sorted()
            let here = found.filter { $0.namespace.isEmpty || $0.namespace == namespace ?? "default" }
            // As in kubectl, a built-in resource takes precedence.
            guard let key = here.first(where: { $0.builtInType != nil }) ?? here.first else {
                throw BackupError(
                    found.first.map {
                        "the snapshot has no \(argument) in the namespace \(namespace ?? "default"): "
                            + "try --namespace \($0.namespace)"
                    } ?? "the snapshot has no \(argument): list its objects with martlet store dump --keys")
            }
            guard here.count == 1 || key.builtInType != nil else {
                throw BackupError("\(argument) is ambiguous: name \(here.map(\.text).joined(separator: " or "))")
            }
            named.insert(key)
        }
        self.named = named
    }

    /// Whether a word such as `deploy`, `Deployment` or `deployments.apps` means the resource of a key.
    private static func isResource(_ word: String, of key: EntryKey, _ definitions: [EntryKey: EntryState]) -> Bool {
        var names: [String] = [String(key.resource.prefix { $0 != "." })]
        if let type = key.builtInType {
            names += [type.kind.lowercased()] + (type.resource?.shortNames ?? [])
        } else if case .definition(let others, _)? = key.definitionKey.flatMap({ definitions[$0]?.saved?.detail }) {
            names += others
        }
        let group = key.resource.drop { $0 != "." }
        return names.contains { [$0, $0 + group].contains(word.lowercased()) }
    }

    /// Whether an object is named, or belongs to a named Namespace or CustomResourceDefinition.
    func includes(_ key: EntryKey) -> Bool {
        if named.contains(key) || key.namespaceKey.map(named.contains) == true { return true }
        return key.definitionKey.map(named.contains) == true
            && (key.namespace.isEmpty || key.namespace == namespace ?? key.namespace)
    }

    /// The namespaces that can have selected objects or their dependents; nil for all.
    var namespaces: Set<String>? {
        var names: Set<String> = []
        for key in named {
            let own: String? = key.collection == EntryKey.namespaces ? key.name : key.namespaceKey?.name
            guard let name = own ?? namespace else { return nil }
            names.insert(name)
        }
        return names
    }
}
