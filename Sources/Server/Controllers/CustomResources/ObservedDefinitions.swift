import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

package typealias Definition = ApiextensionsV1.CustomResourceDefinition

/// A local copy of the cluster's CustomResourceDefinitions, without their schemas.
final class ObservedDefinitions: Sendable {
    private let reflector: Reflector
    private let state = Mutex(State())
    private let isComplete = Latch()

    private struct State {
        var definitions: [String: Definition] = [:]
        /// The names of the definitions of each group.
        var names: [String: Set<String>] = [:]
        /// Known definitions that the current list has not returned yet.
        var unlisted: Set<String> = []
    }

    init(client: any APIClient, time: any TimeSource, logger: Logger) {
        reflector = Reflector(
            ResourceAddress(Definition.messageType), client: client, time: time, logger: logger)
    }

    /// All definitions, in no particular order.
    var all: [Definition] { state.withLock { Array($0.definitions.values) } }

    /// The definitions of a group, in no particular order.
    func all(in group: String) -> [Definition] {
        state.withLock { state in
            (state.names[group] ?? []).compactMap { state.definitions[$0] }
        }
    }

    subscript(name: String) -> Definition? { state.withLock { $0.definitions[name] } }

    /// Returns when the first list is complete, or the task is cancelled.
    func waitUntilComplete() async { await isComplete.wait() }

    /// Watches the definitions until the task is cancelled.
    ///
    /// - Parameter onChange: Receives the old and the new definition; nil where there is none.
    func run(_ onChange: @Sendable (_ old: Definition?, _ new: Definition?) -> Void) async {
        await reflector.runIfServed { effect throws(APIError) in
            switch effect {
            case .page(let objects, let isFirst, let revision):
                if isFirst { state.withLock { $0.unlisted = Set($0.definitions.keys) } }
                for object in objects {
                    let definition = try Self.read(object)
                    state.withLock { _ = $0.unlisted.remove(definition.metadata.name) }
                    record(definition, onChange)
                }
                guard revision != nil else { return }
                for name in state.withLock({ $0.unlisted }) { remove(name, onChange) }
                isComplete.open()
            case .put(let object): record(try Self.read(object), onChange)
            case .remove(let object): remove(try object.metadata().name, onChange)
            case .advance: break
            }
        }
        isComplete.open()  // a server without definitions has none
    }

    /// Records a definition that this process has written, before the watch returns it.
    func record(_ written: Definition) { record(written) { _, _ in } }

    private static func read(_ object: StoredObject) throws(APIError) -> Definition {
        Definition(
            unchecked: try object.tree(
                omitting: ApiextensionsV1.CustomResourceValidation.messageType))
    }

    private func record(_ definition: Definition, _ onChange: (Definition?, Definition?) -> Void) {
        let name = definition.metadata.name
        let old = state.withLock { state in
            let old = state.definitions[name]
            if old?.isNewer(than: definition) != true {
                state.definitions[name] = definition
                state.names[definition.spec.group, default: []].insert(name)
            }
            return old
        }
        onChange(old, definition)
    }

    private func remove(_ name: String, _ onChange: (Definition?, Definition?) -> Void) {
        let old = state.withLock { state in
            let old = state.definitions.removeValue(forKey: name)
            if let group = old?.spec.group { state.names[group]?.remove(name) }
            return old
        }
        if let old { onChange(old, nil) }
    }
}

extension Definition {
    fileprivate func isNewer(than other: Definition) -> Bool {
        guard metadata.uid == other.metadata.uid else { return false }
        return (ResourceVersion(metadata.resourceVersion) ?? ResourceVersion(0))
            > (ResourceVersion(other.metadata.resourceVersion) ?? ResourceVersion(0))
    }

    /// The type of the objects in one version, as clients address them.
    package func type(version: String) -> MessageType {
        type(version: version, spec.versions.first { $0.name == version }?.subresources)
    }

    func type(version: String, _ parts: ApiextensionsV1.CustomResourceSubresources?) -> MessageType {
        let names = status.acceptedNames
        let verbs = ["get", "patch", "update"]
        var subresources: [Resource.Subresource] = []
        if parts?.status != nil {
            subresources.append(Resource.Subresource(name: "status", kind: names.kind, verbs: verbs))
        }
        if parts?.scale != nil {
            subresources.append(
                Resource.Subresource(
                    name: "scale", group: "autoscaling", version: "v1", kind: "Scale", verbs: verbs))
        }
        return MessageType(
            customKind: names.kind, group: spec.group, version: version,
            resource: Resource(
                name: spec.names.plural, singular: names.singular, shortNames: names.shortNames,
                categories: names.categories, isNamespaced: spec.scope == "Namespaced",
                verbs: ["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"],
                subresources: subresources))
    }

    /// The version in which controllers read the objects: the storage version if it is served, because it needs no
    /// conversion.
    package var observedVersion: String? {
        let served = spec.versions.filter(\.served)
        return (served.first(where: \.storage) ?? served.first)?.name
    }
}
