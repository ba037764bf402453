import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// The kinds that a server has: built-in ones, those of CustomResourceDefinitions, and those that only its discovery
/// names, such as the kinds of aggregated APIs. All controllers share one instance.
public final class ServedKinds: Sendable {
    enum Change: Sendable {
        /// The types of `RESOURCE.GROUP`, first the one to watch; none if it is gone.
        case kind(name: String, types: [MessageType])
        /// The changes so far include all kinds that the server had at the start.
        case complete
    }

    private struct State {
        var custom = CustomTypes()
        var discovered = DiscoveredKinds()
        var isComplete: Bool = false
        var observers: [AsyncStream<Change>.Continuation] = []

        mutating func set(_ served: [MessageType], _ name: String) {
            let before: [MessageType] = custom.all[name] ?? []
            let types: [MessageType] = custom.set(served, name)
            guard types != before else { return }
            announce(.kind(name: name, types: types))
        }

        /// Also removes the streams that have ended. They must not remove themselves: `onTermination` runs while the
        /// cancelled task is locked, and `yield` waits for that task with this state locked.
        mutating func announce(_ change: Change) {
            observers.removeAll { if case .terminated = $0.yield(change) { true } else { false } }
        }
    }

    /// An extension API server can change its resources without a change of its APIService.
    private static let discoveryInterval: Duration = .seconds(30)

    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let definitions: ObservedDefinitions
    private let state = Mutex(State())
    private let isComplete = Latch()

    init(client: any APIClient, time: any TimeSource, logger: Logger) {
        self.client = client
        self.time = time
        self.logger = logger
        definitions = ObservedDefinitions(client: client, time: time, logger: logger)
    }

    /// Follows definitions and discovery until the task is cancelled.
    func run() async {
        let discoveries = Workers<String>(time: time)
        let failures = FailureLog(time: time)
        let services = Reflector(
            ResourceAddress(ApiregistrationV1.APIService.messageType), client: client, time: time, logger: logger)
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in
                await definitions.run { old, new in
                    guard let name = (new ?? old)?.metadata.name else { return }
                    state.withLock { $0.set(new?.servedTypes ?? [], name) }
                }
            }
            group.addTask { await services.runIfServed { if case .advance = $0 {} else { discoveries.add("") } } }
            await definitions.waitUntilComplete()
            discoveries.add("")
            await discoveries.run(count: 1) { [self] _ in
                defer { complete() }
                do throws(APIError) { _ = try await discover() } catch {
                    if !Task.isCancelled { failures.warn("discovery", error, logger) }
                    return .failed
                }
                return .requeue(after: Self.discoveryInterval)
            }
        }
    }

    /// Announces that the kinds at the start are known.
    func complete() {
        state.withLock { state in
            if !state.isComplete { state.announce(.complete) }
            state.isComplete = true
        }
        isComplete.open()
    }

    /// Returns when the kinds at the start are known, or the task is cancelled.
    func waitUntilComplete() async { await isComplete.wait() }

    /// Asks the server for its kinds now.
    func discover() async throws(APIError) -> DiscoveredKinds {
        var defined: [String: Set<String>] = [:]
        let found = try await state.withLock { $0.discovered }.updated(by: client) { group, version in
            let versions = defined[group] ?? Set(definitions.all(in: group).flatMap { $0.spec.versions.map(\.name) })
            defined[group] = versions
            return versions.contains(version)
        }
        state.withLock { state in
            for name in Set(state.discovered.types.keys).union(found.types.keys) where definitions[name] == nil {
                state.set(found.types[name] ?? [], name)
            }
            state.discovered = found
        }
        return found
    }

    /// Returns the kinds that are not built in, and then their changes.
    func changes() -> AsyncStream<Change> {
        let (changes, observer) = AsyncStream<Change>.makeStream()
        state.withLock { state in
            for (name, types) in state.custom.all { observer.yield(.kind(name: name, types: types)) }
            if state.isComplete { observer.yield(.complete) }
            state.observers.append(observer)
        }
        return changes
    }

    /// The kinds that are not built in, each in one version.
    var custom: [MessageType] { state.withLock { $0.custom.allFollowed } }

    /// Returns the type of a kind in a reference; nil if the server does not serve it.
    func type(_ apiVersion: String, _ kind: String) -> MessageType? {
        Schema.kind(apiVersion, kind) ?? state.withLock { $0.custom.type(apiVersion, kind) }
    }

    /// Returns the type of a kind in any version; nil if the server does not serve it.
    func type(group: String, kind: String) -> MessageType? {
        (Schema.resourceTypes + custom).first { $0.group == group && $0.kind == kind }
    }

    /// Returns the type of a resource's objects; nil if the server does not serve it.
    func type(group: String, resource: String) -> MessageType? {
        Schema.resourceTypes.first { $0.group == group && $0.resource?.name == resource }
            ?? state.withLock { $0.custom.followed("\(resource).\(group)") }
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
