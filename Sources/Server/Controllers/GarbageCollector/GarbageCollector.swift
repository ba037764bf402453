import APIClient
import APIErrors
import Kubernetes
import Logging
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
            context.cascades.use(self)
            await tasks.run(count: Self.workers) { task in await work(on: task) }
            context.cascades.use(nil)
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
            case .delete(let propagation):
                _ = try await delete(uid, node, propagation)
                return
            case .forget(let owners):
                try await change(node, uid) { $0.removeOwners(owners) }
                return
            case .release:
                _ = try await release(uid, node)
                return
            case .examine(let dependent): return tasks.add(state.queued(.examine(dependent)))
            }
        }
    }

    private func delete(
        _ uid: String, _ node: OwnerGraph.Node, _ propagation: DeleteOptions.Propagation
    ) async throws(APIError) -> Message {
        let options = DeleteOptions(
            uid: uid, resourceVersion: node.resourceVersion, propagation: propagation)
        return try await context.client.delete(node.address, options)
    }

    /// Ends the wait of an owner for its dependents.
    private func release(_ uid: String, _ node: OwnerGraph.Node) async throws(APIError) -> Message? {
        try await change(node, uid) { object in
            object.objectMeta.finalizers.removeAll { $0 == OwnerGraph.Node.foreground }
        }
    }

    /// Runs the foreground deletion of an object. If it is a Job with few pods, their deletions and its removal are
    /// stored in the same transaction.
    func cascade(from uid: String, _ deletion: () async throws(APIError) -> Void) async throws(APIError) {
        guard let cascade = state.claimCascade(from: uid) else { return try await deletion() }
        var removed: Set<String> = []
        defer {
            let left: [String] = ([uid] + cascade.pods.map(\.uid)).filter { !removed.contains($0) }
            state.release(left)
            for uid in left { tasks.add(state.queued(.examine(uid))) }
        }
        var provisional: Set<String> = []
        let sent = try await context.client.send(deletion) { provisional = await remove(cascade) }
        if sent.versions != nil { removed = provisional }
    }

    /// Returns the uids of the removed objects. A worker repeats a request that fails, and reports its error.
    private func remove(_ cascade: Cascade) async -> Set<String> {
        var removed: Set<String> = []
        for pod in cascade.pods {
            guard let last = try? await delete(pod.uid, pod.node, pod.propagation),
                CoreV1.Pod(last)?.isBeingRemoved == true
            else { return removed }
            removed.insert(pod.uid)
        }
        if let last = try? await release(cascade.uid, cascade.job), last.objectMeta.finalizers.isEmpty {
            removed.insert(cascade.uid)
        }
        return removed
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
    ///
    /// - Returns: The result of the update; nil without one.
    @discardableResult
    private func change(
        _ node: OwnerGraph.Node, _ uid: String, _ body: @Sendable (inout Message) -> Void
    ) async throws(APIError) -> Message? {
        let object = try await context.client.get(node.address)
        guard object.objectMeta.uid == uid else { return nil }
        var changed = object
        body(&changed)
        guard changed != object else { return nil }
        return try await context.client.update(changed, at: node.address, WriteOptions())
    }
}

extension OwnerGraph.Node {
    var address: ResourceAddress {
        ResourceAddress(type, namespace: key.namespace, name: key.name)
    }
}

extension Message {
    fileprivate mutating func removeOwners(_ uids: [String]) {
        let uids = Set(uids)
        objectMeta.ownerReferences.removeAll { uids.contains($0.uid) }
    }
}
