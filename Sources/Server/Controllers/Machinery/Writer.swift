import APIClient
import APIErrors
import Kubernetes
import Wire

/// Executes writes, records their events, and parks the key until the informers show the results, so that the next
/// decision is based on them.
struct Writer: Sendable {
    /// Maximum number of concurrent writes of one decision.
    static let concurrencyMax = 256
    private static let options = WriteOptions(returnsMetadata: true)
    /// How long an informer has to confirm that an object is gone.
    private static let confirmationMax: Duration = .seconds(3)

    let client: any APIClient
    let informers: InformerSet
    let events: EventRecorder
    let time: any TimeSource
    var cascades: Cascades?
}

extension Writer {

    init(_ context: ControllerContext) {
        client = context.client
        informers = context.informers
        events = context.events
        time = context.time
        cascades = context.cascades
    }

    /// Executes all `writes`, and throws the first error. Returns when the informers show the successful ones.
    ///
    /// Skips the creations that exceed the ``CreationAllowance`` without an error. Writes nothing once the reconcile has
    /// exceeded its budget.
    func perform(_ writes: [Write]) async throws(APIError) {
        try Budget.require()
        try await conclude(await execute(writes, areOrdered: false))
    }

    /// As ``perform(_:)``, for one write and its announcements. If the server can, it stores `companions` in the same
    /// transaction. They may be left out or fail without an error, so a control loop has to make up for them.
    func perform(_ writes: [Write], with companions: [Write]) async throws(APIError) {
        guard let first = writes.first, !companions.isEmpty else { return try await perform(writes) }
        try Budget.require()
        var others: [Trace] = []
        let sent: (answer: Trace?, versions: StoredVersions?)
        do throws(APIError) {
            sent = try await client.send { () async throws(APIError) -> Trace? in
                try await perform(first)
            } with: {
                for write in companions { if let trace = try? await perform(write) { others.append(trace) } }
            }
        } catch {
            Attempt.current?.note(error, of: first)
            throw error
        }
        var outcome: Outcome = Outcome(traces: sent.answer.map { [$0] } ?? [])
        if let versions = sent.versions { outcome.traces = (outcome.traces + others).map { $0.stored(at: versions) } }
        outcome.add(await execute(Array(writes.dropFirst()), areOrdered: false))
        try await conclude(outcome)
    }

    private func conclude(_ outcome: Outcome) async throws(APIError) {
        let unconfirmed: APIError? = try await wait(for: outcome.traces.flatMap(expectations))
        Attempt.current?.note(created: outcome.traces.compactMap(watchedCreation))
        if let failure = outcome.failure ?? unconfirmed { throw failure }
    }

    /// Returns when to reconcile again. The loop keeps that time also if a write fails.
    @discardableResult
    func perform(_ decision: Decision) async throws(APIError) -> Duration? {
        if let pause = decision.requeueAfter { Reads.current?.expire(after: pause) }
        if let awaited = decision.awaited { Attempt.current?.note { $0.awaited = awaited } }
        try await perform(decision.writes)
        return decision.requeueAfter
    }

    /// The result of a write that must become visible in an informer.
    private enum Trace: Sendable {
        case created(sent: Message, stored: Message)
        case written(Message)
        case deleted(Message)
        /// The response says that the object is gone. A proxy or a server that is starting says so too.
        case missing(Message, APIError)

        func stored(at versions: StoredVersions) -> Trace {
            switch self {
            case .created(let sent, let stored): .created(sent: sent, stored: versions.applied(to: stored))
            case .written(let object): .written(versions.applied(to: object))
            case .deleted, .missing: self
            }
        }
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
        let attempt: Attempt? = Attempt.current
        switch write {
        case .together(let writes): return await execute(together: writes)
        case .ordered(let writes): return await execute(writes, areOrdered: true)
        case .deferred where attempt?.postpones(nil) == true: return Outcome(isPostponed: true)
        case .deferred(let make): return await execute(make())
        case .create(let object, _) where attempt?.postpones(object) == true: return Outcome(isPostponed: true)
        default: break
        }
        do throws(APIError) {
            try Budget.require()
            return Outcome(traces: try await perform(write).map { [$0] } ?? [])
        } catch {
            attempt?.note(error, of: write)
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
            if Self.areIdentical(writes) || hadFailed && !hasProgressed { break }
            if all.failure != nil { writes[batch.upperBound...].shuffle() }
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
            let trace: Trace = try await update(object, at: ResourceAddress(of: object))
            for note in notes { events.record(note) }
            return trace
        case .setOwners(let object):
            try await confirmController(of: object)
            return try await update(object, at: ResourceAddress(of: object), by: Patch(ownersOf: object))
        case .patch(let object, let patch):
            return try await self.patch(object, patch)
        case .updatePart(let object, let part):
            return try await update(object, at: ResourceAddress(of: object, subresource: part))
        case .mergeStatus(let pod, let status):
            return try await self.patch(pod.tree, subresource: "status", Patch(merging: status, into: pod))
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
            return .created(sent: object, stored: created)
        } catch {
            if error.isNamespaceTerminating { return nil }
            if let announcement { events.record(announcement.failed(error)) }
            throw error
        }
    }

    /// - Parameter patch: Has the effect of the update.
    private func update(_ object: Message, at address: ResourceAddress, by patch: Patch? = nil) async throws(APIError)
        -> Trace
    {
        let written: Message =
            if let patch { try await client.patch(address, patch, Writer.options) } else {
                try await client.update(object, at: address, Writer.options)
            }
        let version: String = written.objectMeta.resourceVersion
        let isChanged: Bool = version != object.objectMeta.resourceVersion
        if isChanged { Attempt.current?.note { $0.updates.append((object, address, version)) } }
        return trace(of: written, after: object)
    }

    private func trace(of written: Message, after object: Message) -> Trace {
        let metadata: MetaV1.ObjectMeta = written.objectMeta
        // The write that removes an object can return the revision before it.
        let isRemoved: Bool = metadata.isBeingDeleted && metadata.finalizers.isEmpty
        if metadata.resourceVersion == object.objectMeta.resourceVersion, !isRemoved {
            Attempt.current?.note { $0.unchanged = $0.unchanged ?? object }
        }
        return .written(written)
    }

    /// Patches an object. An object that is gone needs no change.
    private func patch(_ object: Message, subresource: String? = nil, _ patch: Patch) async throws(APIError) -> Trace {
        let address: ResourceAddress = ResourceAddress(of: object, subresource: subresource)
        do throws(APIError) {
            return trace(of: try await client.patch(address, patch, Writer.options), after: object)
        } catch {
            if error.isNotFound { return .missing(object, error) }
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
            let deletion: () async throws(APIError) -> Void = { [options] () async throws(APIError) in
                _ = try await client.delete(ResourceAddress(of: object), options)
            }
            if options.propagation == .foreground, let cascades {
                try await cascades.run(from: object.objectMeta.uid, deletion)
            } else {
                try await deletion()
            }
            announcement?.succeeded(object.objectMeta.name).map(events.record)
            return .deleted(object)
        } catch {
            let isAnother = error.isConflict && options.resourceVersion == nil
            if error.isNotFound || isAnother { return .missing(object, error) }
            if let announcement { events.record(announcement.failed(error)) }
            throw error
        }
    }
}

// MARK: Waiting for informers

extension Writer {
    private struct Expectation: Sendable {
        let informer: Informer
        let condition: Informer.Condition
        /// The write has failed with this error unless the informer shows the condition soon.
        var unlessShown: APIError?
    }

    /// Returns when the informer has an object of its own resource, and all older ones.
    func wait(for object: Message) async throws(APIError) {
        _ = try await wait(for: expectations(of: .written(object)))
    }

    private func watchedCreation(_ trace: Trace) -> (sent: Message, stored: Message)? {
        guard case .created(let sent, let stored) = trace, informers.existing(sent.type) != nil else { return nil }
        return (sent, stored)
    }

    private func expectations(of trace: Trace) -> [Expectation] {
        switch trace {
        case .created(_, let object), .written(let object):
            guard let revision = ResourceVersion(object.objectMeta.resourceVersion) else { return [] }
            // An update that removes a pod can return the revision before its removal. A Job would count that pod twice.
            let isRemoved: Bool = CoreV1.Pod(object)?.isBeingRemoved == true
            return expect(.revision(revision), of: object)
                + (isRemoved ? expect(.gone(ObjectKey(of: object), uid: object.objectMeta.uid), of: object) : [])
        case .deleted(let object):
            return expect(.doomed(ObjectKey(of: object), uid: object.objectMeta.uid), of: object)
        case .missing(let object, let error):
            return expect(.gone(ObjectKey(of: object), uid: object.objectMeta.uid), of: object, or: error)
        }
    }

    private func expect(_ condition: Informer.Condition, of object: Message, or error: APIError? = nil) -> [Expectation]
    {
        guard let informer = informers.existing(object.type), !informer.shows(condition) else { return [] }
        return [Expectation(informer: informer, condition: condition, unlessShown: error)]
    }

    /// Returns the error of a write whose object is not gone after all. Throws if an informer stays behind.
    private func wait(for expectations: [Expectation]) async throws(APIError) -> APIError? {
        guard !expectations.isEmpty else { return nil }
        let start: Duration = time.uptime
        func findUnmet() async -> Expectation? {
            var unconfirmed: Expectation?
            for one in expectations where one.unlessShown == nil || unconfirmed == nil {
                let deadline: Duration = start + (one.unlessShown == nil ? Informer.lagMax : Self.confirmationMax)
                if await one.informer.wait(for: one.condition, until: deadline) { continue }
                guard one.unlessShown != nil else { return one }
                unconfirmed = one
            }
            return unconfirmed
        }
        let unmet: Expectation? =
            if let attempt = Attempt.current { await attempt.park(during: findUnmet) } else { await findUnmet() }
        guard let unmet, unmet.unlessShown == nil else { return unmet?.unlessShown }
        throw .noResponse("the watch of \(GroupResource(unmet.informer.type)) has not shown a write")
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
