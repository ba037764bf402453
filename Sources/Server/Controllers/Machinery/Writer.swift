import APIClient
import APIErrors
import Kubernetes
import Wire

/// Executes writes, records their events, and waits until the informers show the results, so that the next decision is
/// based on them.
struct Writer: Sendable {
    /// Maximum number of concurrent writes of one decision.
    static let concurrencyMax = 256
    private static let options = WriteOptions(returnsMetadata: true)

    let client: any APIClient
    let informers: InformerSet
    let events: EventRecorder
}

extension Writer {

    init(_ context: ControllerContext) {
        client = context.client
        informers = context.informers
        events = context.events
    }

    /// Executes all `writes`, and throws the first error. Returns when the informers show the successful ones.
    ///
    /// Skips the creations that exceed the ``CreationAllowance`` without an error. Writes nothing once the reconcile has
    /// exceeded its budget.
    func perform(_ writes: [Write]) async throws(APIError) {
        try Budget.require()
        let outcome = await execute(writes, areOrdered: false)
        for trace in outcome.traces { await wait(for: trace) }
        if let failure = outcome.failure { throw failure }
    }

    /// Returns when to reconcile again. The loop keeps that time also if a write fails.
    @discardableResult
    func perform(_ decision: Decision) async throws(APIError) -> Duration? {
        if let pause = decision.requeueAfter { Reads.current?.expire(after: pause) }
        try await perform(decision.writes)
        return decision.requeueAfter
    }

    /// The result of a write that must become visible in an informer.
    private enum Trace: Sendable {
        case written(Message)
        case deleted(Message)
    }

    private struct Outcome: Sendable {
        var traces: [Trace] = []
        var failure: APIError?
        var isPostponed: Bool = false

        var isComplete: Bool { failure == nil && !isPostponed }

        mutating func add(_ other: Outcome) {
            traces += other.traces
            failure = failure ?? other.failure
            isPostponed = isPostponed || other.isPostponed
        }
    }

    private func execute(_ write: Write) async -> Outcome {
        let allowance = CreationAllowance.current
        switch write {
        case .together(let writes): return await execute(together: writes)
        case .ordered(let writes): return await execute(writes, areOrdered: true)
        case .deferred where allowance?.hasRefused == true: return Outcome(isPostponed: true)
        case .deferred(let make): return await execute(make())
        case .create(let object, _) where allowance?.admits(object) == false: return Outcome(isPostponed: true)
        default: break
        }
        do throws(APIError) {
            try Budget.require()
            return Outcome(traces: try await perform(write).map { [$0] } ?? [])
        } catch {
            return Outcome(failure: error)
        }
    }

    private func execute(_ writes: [Write], areOrdered: Bool) async -> Outcome {
        var all = Outcome()
        var isLastComplete: Bool = true
        for write in writes {
            if !isLastComplete, case .announce = write { continue }
            let one = await execute(write)
            all.add(one)
            isLastComplete = one.isComplete
            if !isLastComplete, areOrdered || isAborted { break }
        }
        return all
    }

    private var isAborted: Bool { Task.isCancelled || !Budget.spend(steps: 0) }

    /// After a failed creation, identical ones are not tried. Different ones go on in a random order until a whole batch
    /// fails, so that a full quota costs few requests, and those that are always refused do not hide the others.
    private func execute(together writes: [Write]) async -> Outcome {
        var all = Outcome()
        var writes = writes
        for batch in SlowStart.batches(of: writes.count, batchMax: Writer.concurrencyMax) {
            let hadFailed: Bool = all.failure != nil
            var hasProgressed: Bool = false
            await withTaskGroup(of: Outcome.self) { group in
                for write in writes[batch] { group.addTask { await execute(write) } }
                for await one in group {
                    all.add(one)
                    hasProgressed = hasProgressed || one.isComplete
                }
            }
            if all.isComplete { continue }
            if isAborted { break }
            guard writes.allSatisfy(\.isCreation) else { continue }
            if all.isPostponed || Self.areIdentical(writes) || hadFailed && !hasProgressed { break }
            writes[batch.upperBound...].shuffle()
        }
        return all
    }

    private static func areIdentical(_ creations: [Write]) -> Bool {
        guard case .create(let first, _)? = creations.first else { return false }
        return creations.allSatisfy { if case .create(let other, _) = $0 { other == first } else { false } }
    }

    /// An owner that is gone or being deleted must adopt nothing, or the garbage collector would delete what it has
    /// orphaned. The informer may not show that yet.
    ///
    /// - Source: RecheckDeletionTimestamp in pkg/controller/controller_ref_manager.go.
    private func confirmController(of object: Message) async throws(APIError) {
        let metadata = object.objectMeta
        guard let owner = metadata.controllerReference, let type = Schema.kind(owner.apiVersion, owner.kind) else {
            return
        }
        let current = try await client.get(ResourceAddress(type, namespace: metadata.namespace, name: owner.name))
        guard current.objectMeta.uid == owner.uid, !current.objectMeta.isBeingDeleted else {
            throw .conflict(GroupResource(type), owner.name)
        }
    }

    private func perform(_ write: Write) async throws(APIError) -> Trace? {
        switch write {
        case .create(let object, let announcement):
            return try await create(object, announcement)
        case .update(let object, let notes):
            let written = try await client.update(
                object, at: ResourceAddress(of: object), Writer.options)
            for note in notes { events.record(note) }
            return .written(written)
        case .setOwners(let object):
            try await confirmController(of: object)
            let address = ResourceAddress(of: object)
            let patch = Patch(ownersOf: object)
            return .written(try await client.patch(address, patch, Writer.options))
        case .patch(let object, let patch):
            return try await self.patch(ResourceAddress(of: object), patch)
        case .updatePart(let object, let part):
            let address = ResourceAddress(of: object, subresource: part)
            return .written(try await client.update(object, at: address, Writer.options))
        case .mergeStatus(let pod, let status):
            return try await self.patch(
                ResourceAddress(of: pod.tree, subresource: "status"), Patch(merging: status, into: pod))
        case .delete(let object, let options, let announcement):
            return try await delete(object, options, announcement)
        case .announce(let note):
            events.record(note)
            return nil
        case .together, .ordered, .deferred: preconditionFailure("carried out one by one")
        }
    }

    private func create(
        _ object: Message, _ announcement: Announcement?
    ) async throws(APIError) -> Trace? {
        let address = ResourceAddress(object.type, namespace: object.objectMeta.namespace)
        do throws(APIError) {
            let created = try await client.create(object, at: address, Writer.options)
            announcement?.succeeded(created.objectMeta.name).map(events.record)
            return .written(created)
        } catch {
            if error.isNamespaceTerminating { return nil }
            if let announcement { events.record(announcement.failed(error)) }
            throw error
        }
    }

    /// Patches an object. An object that is gone needs no change.
    private func patch(
        _ address: ResourceAddress, _ patch: Patch
    ) async throws(APIError) -> Trace? {
        do throws(APIError) {
            return .written(try await client.patch(address, patch, Writer.options))
        } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }

    /// Deletes an object. It is not an error if another client has deleted it.
    private func delete(
        _ object: Message, _ options: DeleteOptions, _ announcement: Announcement?
    ) async throws(APIError) -> Trace? {
        var options = options
        options.uid = object.objectMeta.uid
        do throws(APIError) {
            _ = try await client.delete(ResourceAddress(of: object), options)
            announcement?.succeeded(object.objectMeta.name).map(events.record)
            return .deleted(object)
        } catch {
            let isAnother = error.isConflict && options.resourceVersion == nil
            if error.isNotFound || isAnother { return .deleted(object) }
            if let announcement { events.record(announcement.failed(error)) }
            throw error
        }
    }

    private func wait(for trace: Trace) async {
        switch trace {
        case .written(let object):
            let revision = ResourceVersion(object.objectMeta.resourceVersion)
            guard let revision, let informer = informers.existing(object.type) else { return }
            await informer.waitUntil(revision)
            // An update that removes a pod can return the revision before its removal. A Job would count that pod twice.
            if CoreV1.Pod(object)?.isBeingRemoved == true {
                await informer.waitUntilGone(ObjectKey(of: object), uid: object.objectMeta.uid)
            }
        case .deleted(let object):
            guard let informer = informers.existing(object.type) else { return }
            await informer.waitUntilDoomed(ObjectKey(of: object), uid: object.objectMeta.uid)
        }
    }
}

extension Patch {
    /// A patch of a pod's status. It contains the uid, so that it fails for another pod with the same name.
    fileprivate init(merging status: CoreV1.PodStatus, into pod: CoreV1.Pod) {
        let fields = String(decoding: ObjectCodec.encode(status.tree, .json), as: UTF8.self)
        self.init(
            .strategic,
            json: "{\"metadata\":{\"uid\":\"\(pod.metadata.uid)\"},\"status\":\(fields)}")
    }
}

extension Announcement {
    func succeeded(_ name: String) -> EventNote? {
        success.map { EventNote(.normal, about: regarding, $0.reason, $0.text + name + $0.end) }
    }

    func failed(_ error: APIError) -> EventNote {
        EventNote(.warning, about: regarding, failure.reason, failure.text + error.message)
    }
}

extension APIError {
    /// Whether a write failed because the namespace is being deleted. The objects in it will be deleted too.
    var isNamespaceTerminating: Bool {
        details?.causes.contains { $0.reason == "NamespaceTerminating" } ?? false
    }
}
