import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// The kinds that objects can refer to: built-in ones, and those that CustomResourceDefinitions currently define. All
/// controllers share one instance.
public final class ServedKinds: Sendable {
    private let client: any APIClient
    private let definitions: ObservedDefinitions
    private let customTypes = Mutex(CustomTypes())

    init(client: any APIClient, time: any TimeSource, logger: Logger) {
        self.client = client
        definitions = ObservedDefinitions(client: client, time: time, logger: logger)
    }

    /// Watches the definitions until the task is cancelled.
    func run() async {
        await definitions.run { old, new in
            guard let name = (new ?? old)?.metadata.name else { return }
            customTypes.withLock { _ = $0.set(new, name) }
        }
    }

    /// Returns the type of a kind in a reference; nil if the server does not serve it.
    func type(_ apiVersion: String, _ kind: String) -> MessageType? {
        Schema.kind(apiVersion, kind) ?? customTypes.withLock { $0.type(apiVersion, kind) }
    }

    /// Returns the type of a resource's objects; nil if the server does not serve it.
    func type(group: String, resource: String) -> MessageType? {
        Schema.resourceTypes.first { $0.group == group && $0.resource?.name == resource }
            ?? customTypes.withLock { $0.followed("\(resource).\(group)") }
    }

    /// Returns the type of a resource's objects with its schema; nil if the server does not serve it.
    ///
    /// The definition of a custom resource is requested from the server, since the observed ones have no schemas.
    func describedType(group: String, version: String, resource: String) async throws(APIError) -> MessageType? {
        let builtIn = Schema.resourceTypes.first {
            $0.group == group && $0.version == version && $0.resource?.name == resource
        }
        let name = "\(resource).\(group)"
        guard builtIn == nil, definitions[name] != nil else { return builtIn }
        let found = try await client.list(
            ResourceAddress(Definition.messageType),
            ListOptions(selection: Selection(fields: "metadata.name=\(name)")))
        guard let tree = try found.items.first?.tree() else { return nil }
        let definition = Definition(unchecked: tree)
        let type = definition.type(version: version)
        guard let served = definition.spec.versions.first(where: { $0.name == version && $0.served }),
            let resource = type.resource
        else { return nil }
        do throws(SchemaError) {
            return MessageType(
                customKind: type.kind, group: group, version: version, resource: resource,
                structure: try StructuralSchema(version: served.tree))
        } catch {
            // Without a schema, nothing can be checked. The server accepted the definition and keeps all its fields.
            return nil
        }
    }
}
