import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// Deletes objects whose owners are gone, and executes the deletion policies `Foreground` and `Orphan`.
public struct GarbageCollector: Controller {
    public static let name = "generic-garbage-collector"
    static let workers = 20
    /// Collection begins after this time even if some kinds could not be listed, such as custom ones whose conversion
    /// webhook does not answer.
    static let firstListsMax = Duration.seconds(30)

    private let context: ControllerContext
    private let state = GraphState()
    private let tasks: Workers<QueuedTask>

    public init(_ context: ControllerContext) {
        self.context = context
        tasks = Workers(time: context.time)
        context.settings.workQueues.show(context.name) { [weak tasks] in tasks?.statistics }
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            let types = Self.collectedTypes
            let followers = CustomFollowers()
            defer { followers.stop() }
            let areKindsKnown = Latch()
            group.addTask {
                for await change in context.kinds.changes() {
                    guard case .kind(let name, let types) = change else {
                        areKindsKnown.open()
                        continue
                    }
                    for task in state.setKind(types, name) { tasks.add(state.queued(task)) }
                    followers.set(name, types.first { $0.serves("list", "watch", "delete") }, followCustom)
                }
            }
            let firstLists = types.map { type in
                let isComplete = Latch()
                group.addTask { await follow(type, isComplete) }
                return isComplete
            }
            await withDiscardingTaskGroup { waits in
                let areComplete = Latch()
                waits.addTask {
                    await areKindsKnown.wait()
                    for isComplete in firstLists { await isComplete.wait() }
                    await followers.waitForFirstLists()
                    areComplete.open()
                }
                waits.addTask { [time = context.time] in
                    do { try await time.sleep(for: Self.firstListsMax) } catch { return }
                    areComplete.open()
                }
                await areComplete.wait()
                waits.cancelAll()
            }
            await tasks.run(count: Self.workers) { task in await work(on: task) }
            group.cancelAll()
        }
    }

    /// Adds a type's objects to the graph. Opens the latch when the first list is complete, or when the type cannot be
    /// listed.
    private func follow(_ type: MessageType, _ isComplete: Latch) async {
        let reflector = Reflector(
            ResourceAddress(type), client: context.client, time: context.time,
            logger: context.logger)
        await reflector.runIfServed { effect throws(APIError) in
            for task in try state.apply(effect, type) { tasks.add(state.queued(task)) }
            if case .page(_, _, completesAt: nil) = effect { return }
            isComplete.open()
        }
        isComplete.open()
    }

    @Sendable private func followCustom(_ type: MessageType, _ isComplete: Latch) async {
        await follow(type, isComplete)
        // The type is not served, so its objects are gone. An extension API server may come back with them.
        for task in state.forget(type) { tasks.add(state.queued(task)) }
        do { try await context.time.sleep(for: Retry.pauseMax) } catch { return }
    }

    /// Kinds that can be listed, watched and deleted, each in one version. Events are excluded, because they expire.
    private static let collectedTypes: [MessageType] = {
        var seen: Set<String> = []
        return Schema.resourceTypes.filter { type in
            guard let verbs = type.resource?.verbs, let resource = type.resource,
                verbs.contains("list"), verbs.contains("watch"), verbs.contains("delete"),
                resource.name != "events"
            else { return false }
            return seen.insert("\(resource.name).\(type.group)").inserted
        }
    }()

    // MARK: Carrying out

    private func work(on queued: QueuedTask) async -> Workers<QueuedTask>.Outcome {
        do throws(APIError) {
            switch queued.task {
            case .examine(let uid): try await examine(uid)
            case .orphan(let uid): try await leaveOrphans(uid)
            }
            return .done
        } catch {
            // Without the object's name, the server does not serve the kind at the moment.
            if error.isNotFound { return error.details?.name.isEmpty == false ? .done : .failed }
            if !error.isConflict, !Task.isCancelled {
                context.failures.warn("garbage collection", error, context.logger)
            }
            return .failed
        }
    }

    private func examine(_ uid: String) async throws(APIError) {
        for note in state.misplacements(of: uid) { context.events.record(note) }
        var existing: Set<OwnerAddress> = []
        // An object can have more owners than the graph remembers as absent.
        var missing: Set<OwnerAddress> = []
        let began = state.clock
        while true {
            guard let (node, verdict) = state.evaluate(uid, existing, missing) else { return }
            // It may have been undeleted together with its owners.
            guard missing.isEmpty || node.recordedAt <= began else { return tasks.add(state.queued(.examine(uid))) }
            switch verdict {
            case .leave: return
            case .lookUp(let owners):
                for owner in owners {
                    if try await exists(owner) {
                        existing.insert(owner)
                    } else {
                        missing.insert(owner)
                        state.markAbsent(owner, asked: began)
                    }
                }
            case .delete(let propagation): return try await delete(uid, node, propagation)
            case .forget(let owners):
                return try await change(node, uid) { $0.removeOwners(owners) }
            case .release:
                return try await change(node, uid) { object in
                    object.objectMeta.finalizers.removeAll { $0 == OwnerGraph.Node.foreground }
                }
            case .examine(let dependent): return tasks.add(state.queued(.examine(dependent)))
            }
        }
    }

    private func delete(
        _ uid: String, _ node: OwnerGraph.Node, _ propagation: DeleteOptions.Propagation
    ) async throws(APIError) {
        let options = DeleteOptions(
            uid: uid, resourceVersion: node.resourceVersion, propagation: propagation)
        _ = try await context.client.delete(node.address, options)
    }

    /// Returns whether the owner that a reference names exists on the server.
    private func exists(_ owner: OwnerAddress) async throws(APIError) -> Bool {
        if context.settings.absentOwners.contains(owner.uid) { return true }
        let address = ResourceAddress(
            owner.type, namespace: owner.key.namespace, name: owner.key.name)
        do throws(APIError) {
            return try await context.client.get(address).objectMeta.uid == owner.uid
        } catch {
            // A server that does not serve the kind also answers 404, but without the object's name.
            if error.isNotFound, error.details?.name == owner.key.name || state.wasDeleted(owner.uid) { return false }
            throw error
        }
    }

    /// Removes the owner references of the object's dependents, then removes its finalizer.
    private func leaveOrphans(_ uid: String) async throws(APIError) {
        guard let (node, dependents) = state.family(uid), node.isLeavingOrphans else { return }
        var failure: APIError?
        for (dependentUID, dependent) in dependents {
            do throws(APIError) {
                try await change(dependent, dependentUID) { $0.removeOwners([uid]) }
            } catch {
                if !error.isNotFound { failure = failure ?? error }
            }
        }
        if let failure { throw failure }
        try await change(node, uid) { object in
            object.objectMeta.finalizers.removeAll { $0 == OwnerGraph.Node.orphan }
        }
    }

    /// Updates the current object with this uid. Does nothing if another object has its name now.
    private func change(
        _ node: OwnerGraph.Node, _ uid: String, _ body: @Sendable (inout Message) -> Void
    ) async throws(APIError) {
        let object = try await context.client.get(node.address)
        guard object.objectMeta.uid == uid else { return }
        var changed = object
        body(&changed)
        guard changed != object else { return }
        _ = try await context.client.update(changed, at: node.address, WriteOptions())
    }
}

extension OwnerGraph.Node {
    var address: ResourceAddress {
        ResourceAddress(type, namespace: key.namespace, name: key.name)
    }

    fileprivate func misplacement(
        of owner: MetaV1.OwnerReference, _ uid: String
    ) -> EventNote {
        let reference = CoreV1.ObjectReference {
            $0.kind = type.kind
            $0.apiVersion = type.apiVersion
            $0.namespace = key.namespace
            $0.name = key.name
            $0.uid = uid
        }
        let place = "namespace: \(key.namespace), name: \(owner.name), uid: \(owner.uid)"
        return EventNote(
            .warning, about: reference, "OwnerRefInvalidNamespace",
            "ownerRef [\(owner.apiVersion)/\(owner.kind), \(place)] does not exist in namespace "
                + "\"\(key.namespace)\"")
    }
}

extension Message {
    fileprivate mutating func removeOwners(_ uids: [String]) {
        let uids = Set(uids)
        objectMeta.ownerReferences.removeAll { uids.contains($0.uid) }
    }
}

/// The graph, shared by the watches and the workers.
private final class GraphState: Sendable {
    private let graph = Mutex(OwnerGraph())

    func apply(
        _ effect: ReflectorState.Effect, _ type: MessageType
    ) throws(APIError) -> [OwnerGraph.Task] {
        switch effect {
        case .page(let objects, let isFirst, let revision):
            var tasks: [OwnerGraph.Task] = []
            if isFirst { graph.withLock { $0.beginList(of: type) } }
            for object in objects {
                let metadata = try object.metadata()
                tasks += graph.withLock { $0.put(type, metadata) }
            }
            if revision != nil { tasks += graph.withLock { $0.endList(of: type) } }
            return tasks
        case .put(let object):
            let mark = MetadataMark(object)
            if let mark, graph.withLock({ $0.touch(type, mark, at: object.resourceVersion) }) { return [] }
            let metadata = try object.metadata()
            return graph.withLock { $0.put(type, metadata, mark) }
        case .remove(let object):
            let uid = try object.metadata().uid
            return graph.withLock { $0.remove(uid) }
        case .advance: return []
        }
    }

    func setKind(_ types: [MessageType], _ name: String) -> [OwnerGraph.Task] {
        graph.withLock { $0.setKind(types, name) }
    }

    func forget(_ type: MessageType) -> [OwnerGraph.Task] {
        graph.withLock { $0.forget(type) }
    }

    func wasDeleted(_ uid: String) -> Bool { graph.withLock { $0.deleted[uid] != nil } }

    func evaluate(_ uid: String, _ existing: Set<OwnerAddress>, _ missing: Set<OwnerAddress>) -> (
        OwnerGraph.Node, Verdict
    )? {
        graph.withLock { graph in
            graph.node(uid).map { ($0, graph.evaluate(uid, existing: existing, missing: missing)) }
        }
    }

    /// Warnings about owners in namespaces that the object cannot refer to.
    func misplacements(of uid: String) -> [EventNote] {
        graph.withLock { graph in
            let owners = graph.misplacedOwners(of: uid)
            return graph.node(uid).map { node in owners.map { node.misplacement(of: $0, uid) } }
                ?? []
        }
    }

    func family(_ uid: String) -> (OwnerGraph.Node, [(String, OwnerGraph.Node)])? {
        graph.withLock { graph in
            guard let node = graph.node(uid) else { return nil }
            let dependents = graph.dependents(of: uid).compactMap { uid in
                graph.node(uid).map { (uid, $0) }
            }
            return (node, dependents)
        }
    }

    func queued(_ task: OwnerGraph.Task) -> QueuedTask {
        QueuedTask(task: task, queueNamespace: graph.withLock { $0.node(task.subject.name)?.key.namespace ?? "" })
    }

    var clock: Int { graph.withLock { $0.clock } }

    func markAbsent(_ owner: OwnerAddress, asked: Int) { graph.withLock { $0.markAbsent(owner, asked: asked) } }
}

/// A task with the namespace of its object.
private struct QueuedTask: WorkKey {
    let task: OwnerGraph.Task
    let queueNamespace: String

    var subject: ObjectKey { task.subject }
}

extension OwnerGraph.Task {
    var subject: ObjectKey {
        switch self {
        case .examine(let uid), .orphan(let uid): ObjectKey(name: uid)
        }
    }
}
