import APIErrors
import Kubernetes
import Store
import StoreCore
import Wire

extension Registry {
    /// Stores a complete object. Writes nothing if the object is unchanged. Deletes the object if this update removes
    /// its last finalizer.
    ///
    /// - Parameter namespace: The one that admission has seen for a new object.
    func store(_ proposal: Proposal, in namespace: Container?, _ operation: Operation) async throws(APIError)
        -> EncodedObject
    {
        var object: Message = proposal.object
        let current: CurrentObject? = proposal.current
        try Budget.chargeRequest()
        // Kubernetes checks this when it writes, so that the client reads first what validation and admission say.
        if current == nil, !operation.write.isDryRun, UInt64(object.metadata.resourceVersion) ?? 0 != 0 {
            throw .failure("resourceVersion should not be set on objects to be created")
        }
        rehearsal?.check(object)
        guard let kind = operation.definition?.custom else {
            return try await commit(object, over: current, in: namespace, operation)
        }
        if case .apply(mayHaveNulls: true) = proposal.origin { try object.removeUnknownFields() }
        return try await store(object, of: kind, over: current, in: namespace, operation)
    }

    /// Stores an object that has its stored type.
    func commit(
        _ object: Message, over current: CurrentObject?, in namespace: Container?, lacksDefaults: Bool = false,
        _ operation: Operation
    ) async throws(APIError) -> EncodedObject {
        let name = object.metadata.name
        try Budget.chargeRequest()
        if current == nil, operation.write.isDryRun { try checkIsFree(name, operation) }
        if current == nil, case .batch(let batch) = storage, hub.store.isCopy,
            batch.hasDeletedStored(key(operation, name: name))
        {
            throw .badRequest(
                "on etcd, an atomic batch cannot delete \(operation.qualified) \(name.quoted) and create it again, "
                    + "because watches would miss the deletion: use two batches, or another name")
        }
        let hooks = object.type.hooks
        var overtaken: APIError { APIError.conflict(operation.qualified, name).triggered(by: .concurrentWrite) }
        var containers: [Container] = []
        if current == nil { containers = try await self.containers(ofNew: name, admittedTo: namespace, operation) }
        var retriesLeft: Int = Self.retriesMax
        var deadline: ContinuousClock.Instant?
        while retriesLeft >= 0 {
            var given = object
            let mark: RequestMark? = try newMark(uid: object.metadata.uid, name: name, operation)
            let reservation = try hooks?.reserve(for: &given, replacing: current?.tree, operation, self)
            defer { if let reservation { storage.whenSettled(reservation.release) } }
            if reservation != nil { operation.deferred?.decline() }
            let result: StoreResult
            do throws(StoreError) {
                result = try await store(
                    given, over: current, in: containers, claiming: reservation, mark, lacksDefaults, operation)
            } catch {
                guard case .conflict = error else { throw APIError(store: error) }
                guard let current else { throw try alreadyExists(operation, name) }
                guard let merged = try await merge(overtaken: given, over: current, operation) else { throw overtaken }
                operation.receipt?.add(merged.revision)
                return merged
            }
            switch result {
            case .stored(let written): return written
            case .exceedsQuota(let why):
                throw APIError.forbidden(operation.qualified, name, because: why).triggered(by: .quota)
            case .unreadable(let problem):
                let why: String =
                    problem.reason == .tooDeep
                    ? "it or its managed fields have more than \(InputLimits.depthMax) levels of nesting" : "\(problem)"
                throw .badRequest("the object could not be read again, so it was not stored: \(why)")
            case .isOvertaken: try await confirmNewest()
            }
            let tried: [Revision] = containers.map(\.revision)
            if current == nil { containers = try await self.containers(ofNew: name, admittedTo: namespace, operation) }
            // etcd refuses the write after any change of a container.
            let end: ContinuousClock.Instant = deadline ?? ContinuousClock.now + Self.changeDurationMax
            deadline = end
            if tried == containers.map(\.revision) || ContinuousClock.now > end { retriesLeft -= 1 }
            Budget.refill()
        }
        throw overtaken
    }

    /// - Throws: 409 if an object has the name.
    func checkIsFree(_ name: String, _ operation: Operation) throws(APIError) {
        guard try findUnconverted(operation, name: name) == nil else { throw try alreadyExists(operation, name) }
    }

    /// 409 for a new object whose name is taken. Says so if the other object is being deleted, as a client may wait then.
    func alreadyExists(_ operation: Operation, _ name: String) throws(APIError) -> APIError {
        var error = APIError.alreadyExists(operation.qualified, name)
        if let other = try findUnconverted(operation, name: name), problem(of: other) == nil, try other.isBeingDeleted()
        {
            error.message = "object is being deleted: \(error.message)"
        }
        return error
    }

    func isOutdated(_ name: String, _ operation: Operation) throws(APIError) -> Bool {
        do throws(StoreError) { return try isOutdated(key(operation, name: name), operation) } catch {
            throw APIError(store: error)
        }
    }

    /// Whether writing an unchanged object encrypts it with another key, or stores it in another version.
    private func isOutdated(_ key: [UInt8], _ operation: Operation) throws(StoreError) -> Bool {
        if try storage.isOutdated(key) { return true }
        guard let kind = operation.definition?.custom, let entry = try storage.get(key) else { return false }
        return !kind.isOfStorageVersion(entry.value)
    }

    private enum StoreResult {
        case stored(EncodedObject)
        case isOvertaken
        case exceedsQuota(String)
        case unreadable(ProtobufError)
    }

    private func store(
        _ new: Message, over current: CurrentObject?, in containers: [Container], claiming reservation: Reservation?,
        _ mark: RequestMark?, _ lacksDefaults: Bool,
        _ operation: Operation
    ) async throws(StoreError) -> StoreResult {
        let key = key(operation, name: new.metadata.name)
        let revision = current?.stored.revision ?? .none
        var object = EncodedObject(new, revision: revision, lacksDefaults: lacksDefaults)
        if let current, new.canBeRemoved, writes(operation) {
            var removal: ObjectStorage.Companions = try companions(ofDeleted: current.tree, operation)
            removal.mark = mark
            object.revision = try await storage.delete(key, expecting: revision, with: removal)
            operation.receipt?.add(object.revision)
            if operation.channel == .rest {
                object.revision = revision
                object.isRemoved = true
            }
            return .stored(object)
        }
        // Most changes show in the size, which saves encoding both for a comparison.
        if let current, !new.type.isCustom, object.bytes.count == current.stored.bytes.count || !current.tree.isEncoded,
            new.isSame(as: current.tree), try !isOutdated(key, operation)
        {
            return .stored(current.stored)
        }
        let keepsSpec: Bool = operation.subresource.map { $0.name == "status" } ?? false
        let problem: ProtobufError? = object.roundTripProblem(replacing: current?.stored, keepsSpec: keepsSpec)
        if let problem, problem.reason != .tooBig { return .unreadable(problem) }
        guard writes(operation) else {
            // As in Kubernetes, the dry run of a create returns the resourceVersion that it was sent.
            guard current == nil, !new.metadata.resourceVersion.isEmpty else { return .stored(object) }
            return .stored(EncodedObject(type: new.type, bytes: ObjectCodec.bytes(new), revision: .none))
        }
        var companions = try companions(of: new, replacing: current?.tree, reservation, operation)
        companions.containers = containers
        companions.mark = mark
        if operation.wantsJSON { object.json = SharedJSON() }
        let result: ObjectStorage.WriteResult
        do throws(StoreError) {
            guard problem == nil, fits(new, as: object, over: current, operation) else { throw .tooLarge }
            result = try await put(object, at: key, with: companions, for: operation)
        } catch {
            // As in Kubernetes, other writes than an apply give up the managed fields.
            guard case .tooLarge = error, operation.write.patch != .apply, new.managedFields != nil else { throw error }
            var smaller = new
            smaller.managedFields = nil
            object = EncodedObject(smaller, revision: revision, lacksDefaults: lacksDefaults)
            guard object.roundTripProblem(replacing: current?.stored) == nil,
                fits(smaller, as: object, over: current, operation)
            else { throw .tooLarge }
            result = try await put(object, at: key, with: companions, for: operation)
        }
        switch result {
        case .written(let revision): object.revision = revision
        case .isOvertaken: return .isOvertaken
        case .exceedsQuota(let why): return .exceedsQuota(why)
        }
        return .stored(object)
    }

    /// Whether an object is small enough to be stored.
    ///
    /// One that is stored above the limit, by an earlier version or by an etcd with a higher limit, can be changed without
    /// growing, can grow while it is finalized, and can be undeleted.
    private func fits(_ new: Message, as object: EncodedObject, over current: CurrentObject?, _ operation: Operation)
        -> Bool
    {
        let count: Int = object.bytes.count
        if count <= EtcdSize.surelyFittingBytesMax { return true }
        // Text that JSON escapes can be longer in the store than in the body. Reads have the same limit.
        if count > InputLimits.objectBytesMax { return false }
        let limit: Int = environment.objectBytesMax
        // The dry run of Kubernetes does not reach etcd.
        if limit == .max || operation.write.isDryRun || EtcdSize.of(new) <= limit { return true }
        if case .undeleted = operation.body { return true }
        guard let current, current.stored.bytes.count > limit || EtcdSize.of(current.tree) > limit else { return false }
        return count <= current.stored.bytes.count || current.tree.metadata.isBeingDeleted
    }

    /// Writes an object over the version with its revision.
    ///
    /// - Parameter operation: The one whose last write this is. Nil for a write that may not use the ``QuotaReserve``.
    func put(
        _ object: EncodedObject, at key: [UInt8], with companions: ObjectStorage.Companions = .init(),
        for operation: Operation? = nil
    ) async throws(StoreError) -> ObjectStorage.WriteResult {
        var storage: ObjectStorage = storage
        if storage.isOverQuota {
            try await checkFitsFullStore(key, object.bytes, operation)
        } else {
            quotaReserve.refill()
            if let operation { storage = self.storage(forLastWriteOf: operation) }
        }
        let result: ObjectStorage.WriteResult = try await hub.writing(object, at: key, to: storage) {
            [storage] () async throws(StoreError) in
            try await storage.put(key, object.bytes, expecting: object.revision, with: companions)
        }
        if case .written(let revision) = result { operation?.noteWrite(at: revision) }
        return result
    }
}

extension Message {
    /// Whether the object is unchanged. A different time in the managed fields is not a change.
    func isSame(as old: Message) -> Bool {
        self == old || equalsExceptTimes(old)
    }

    /// Whether the object is being deleted, and has neither finalizers nor a grace period left.
    fileprivate var canBeRemoved: Bool {
        let meta = metadata
        guard meta.isBeingDeleted, meta.finalizers.isEmpty else { return false }
        if let isFinalized = type.hooks?.isFinalized(self) { return isFinalized }
        return (meta.deletionGracePeriodSeconds ?? 0) == 0
    }
}

extension MetaV1.ObjectMeta {
    /// Whether the object names no resourceVersion. 0 means the same as none.
    var namesNoVersion: Bool { resourceVersion.isEmpty || UInt64(resourceVersion) == 0 }
}
