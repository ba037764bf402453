import APIErrors
import Kubernetes
import Store
package import StoreCore
import Validation
import Wire

extension Registry {
    /// Deletes an object, or marks it as deleted while it has finalizers, dependents or a grace period.
    ///
    /// - Parameter listedUID: An object with another UID counts as not found.
    func delete(
        _ operation: Operation, from origin: WriteOrigin = .direct, listedUID: String? = nil
    ) async throws(APIError) -> Outcome {
        let name = operation.name ?? ""
        var operation: Operation = operation
        for _ in 0...Self.retriesMax {
            guard let stored = try find(operation, name: name) else {
                throw .notFound(operation.qualified, name)
            }
            if operation.isAuthorized(before: stored.revision) { try await authorizeAgain(operation) }
            if let removed = try await removeUnreadable(stored, operation) { return removed }
            let tree = try await requestedForm(of: stored, operation)
            if let listedUID, listedUID != tree.metadata.uid { throw .notFound(operation.qualified, name) }
            try checkPreconditions(tree, operation)
            try await Admission.validate(
                AdmissionRequest(
                    verb: .delete, operation: operation, object: tree, old: tree, from: origin, registry: self))
            var step = DeletionStep(
                of: tree, operation.write.delete, now: environment.now().wholeSeconds)
            if case .mark(let marked) = step {
                step = .mark(try await storageForm(of: marked, operation))
            }
            do throws(StoreError) {
                return try await apply(step, stored, tree, operation)
            } catch {
                guard case .conflict = error else { throw APIError(store: error) }
                operation.isRetry = true
            }
        }
        throw .conflict(operation.qualified, name)
    }

    /// Returns the uid that an object had at a revision of this member; nil if there was none.
    package func uid(of definition: ResourceDefinition, namespace: String?, name: String, at revision: Revision) throws
        -> String?
    {
        let resource = definition.resource
        let key = layout.key(definition.type, resource, namespace: resource.isNamespaced ? namespace : nil, name: name)
        guard let entry = try hub.store.get(key, at: revision) else { return nil }
        return try entry.withValue { (bytes) throws(ProtobufError) in
            let isReadable = hub.readability.problem(of: bytes, as: definition.type, entry.modRevision) == nil
            return isReadable ? try ObjectHeader(bytes).uid : nil
        }
    }

    func checkPreconditions(_ tree: Message, _ operation: Operation) throws(APIError) {
        let options = operation.write.delete
        let meta = tree.metadata
        if let uid = options.preconditionUID, uid != meta.uid {
            throw .uidPrecondition(GroupKind(tree.type), meta.name, wanted: uid, actual: meta.uid)
        }
        if let version = options.preconditionResourceVersion, version != meta.resourceVersion {
            throw .resourceVersionPrecondition(
                GroupKind(tree.type), meta.name, wanted: version, actual: meta.resourceVersion)
        }
    }

    private func apply(
        _ step: DeletionStep, _ stored: EncodedObject, _ tree: Message, _ operation: Operation
    ) async throws(StoreError) -> Outcome {
        let acceptance = operation.write.delete.isAcceptedIfPending ? 202 : 200
        switch step {
        case .wait: return .object(stored, status: acceptance)
        case .mark(let marked): return .object(try await mark(stored, tree, as: marked, operation), status: acceptance)
        case .markAndRemove(let marked):
            return .object(try await markAndRemove(stored, tree, as: marked, operation), status: 200)
        case .remove:
            let removed: EncodedObject = try await remove(
                stored, tree, operation, from: storage(forLastWriteOf: operation))
            guard tree.type.traits.contains(.deletionReturnsObject) else {
                return .tree(deleted(tree, operation), status: 200)
            }
            return .object(removed, status: 200)
        }
    }

    /// Stores an object with its deletion timestamp. Quotas stop counting a pod's resources when its grace period is over.
    private func mark(
        _ stored: EncodedObject, _ tree: Message, as marked: Message, _ operation: Operation
    ) async throws(StoreError) -> EncodedObject {
        var object = EncodedObject(marked, revision: stored.revision)
        guard writes(operation) else { return object }
        object.json = SharedJSON()
        let usage = ObjectStorage.Companions(usage: usage(from: tree, to: marked, operation))
        // The object uses no more of any quota, so it cannot be refused.
        guard
            case .written(let revision) = try await put(
                object, at: key(operation, name: tree.metadata.name), with: usage)
        else { throw .conflict(current: stored.revision) }
        object.revision = revision
        operation.receipt?.add(revision)
        return object
    }

    /// Returns the object with the revision of its removal.
    private func remove(
        _ stored: EncodedObject, _ tree: Message, _ operation: Operation, from storage: ObjectStorage
    ) async throws(StoreError) -> EncodedObject {
        guard writes(operation) else { return stored }
        var removed = stored
        let key: [UInt8] = key(operation, name: tree.metadata.name)
        removed.revision = try await hub.removing(stored, at: key, from: storage) { () async throws(StoreError) in
            try await storage.delete(key, expecting: stored.revision, with: companions(ofDeleted: tree, operation))
        }
        operation.noteWrite(at: removed.revision)
        return removed
    }

    /// Makes two writes, as Kubernetes does, so that the marked pod is in clients' caches for a moment.
    ///
    /// If the second write fails, the next deletion or update removes the pod. Its node or a controller sends one.
    private func markAndRemove(
        _ stored: EncodedObject, _ tree: Message, as marked: Message, _ operation: Operation
    ) async throws(StoreError) -> EncodedObject {
        let object: EncodedObject
        do throws(StoreError) { object = try await mark(stored, tree, as: marked, operation) } catch {
            // A full disk takes only deletions, which must go on to free space.
            guard error == .noSpace || error == .tooLarge else { throw error }
            return EncodedObject(marked, revision: try await remove(stored, tree, operation, from: storage).revision)
        }
        do throws(StoreError) { return try await remove(object, marked, operation, from: storage) } catch {
            // Another request has removed the pod, or given it a finalizer. A retry could delete a new pod of this name.
            guard case .conflict(let current) = error, current != object.revision else { throw error }
            return object
        }
    }

    private func deleted(_ tree: Message, _ operation: Operation) -> Message {
        MetaV1.Status {
            $0.status = "Success"
            $0.details = MetaV1.StatusDetails {
                $0.name = tree.metadata.name
                $0.group = operation.servedType.group
                $0.kind = operation.resource.name
                $0.uid = tree.metadata.uid
            }
        }.tree
    }

    /// Deletes every object of a list, in parts, and returns the list, or a status if the store has discarded it
    /// meanwhile.
    ///
    /// - Throws: 504 if the time limit is exceeded; objects that were already deleted stay deleted.
    func deleteCollection(_ operation: Operation) async throws(APIError) -> Outcome {
        let answer = try await listConverted(operation)
        try await authorizeAgain(operation)
        let deadline = ContinuousClock.now + environment.collectionDeletionMax
        // As in Kubernetes, a webhook gets one call at a time.
        let countMax: Int = mayCallWebhooks(operation) ? 1 : Self.concurrentDeletionsMax
        // The names are read first, because a full store discards the history of what is deleted.
        for (index, batch) in try Self.batches(of: answer, countMax: countMax, operation).enumerated() {
            guard index == 0 || (ContinuousClock.now < deadline && !Task.isCancelled) else {
                throw .timeout(
                    "request did not complete within requested timeout "
                        + "- context deadline exceeded")
            }
            try await delete(batch, of: operation)
        }
        var pages = answer.pages
        do throws(APIError) { _ = try pages.next { _, _ in } } catch  where error.reason == .expired {
            let status = MetaV1.Status {
                $0.status = "Success"
                $0.details = MetaV1.StatusDetails { $0.kind = operation.type.kind }
                $0.code = 200
            }
            return .tree(status.tree, status: 200)
        }
        return .list(answer)
    }

    private static let concurrentDeletionsMax = 256
    private static let concurrentDeletionBytesMax: Int = 4 << 20

    /// Returns the names of a list's objects, in groups that may be in memory at once.
    private static func batches(
        of list: ListResult, countMax: Int, _ operation: Operation
    ) throws(APIError) -> [[ListedObject]] {
        var batches: [[ListedObject]] = []
        var bytesLeft = 0
        var pages = list.pages
        while try pages.next({ (bytes, _) throws(APIError) in
            if bytesLeft <= 0 || batches.last?.count == countMax {
                batches.append([])
                bytesLeft = concurrentDeletionBytesMax
            }
            batches[batches.count - 1].append(try operation.name(ofObject: bytes))
            bytesLeft -= bytes.byteCount
        }) {}
        return batches
    }

    /// Deletes objects concurrently, so that the store writes them in one batch.
    private func delete(_ objects: [ListedObject], of collection: Operation) async throws(APIError) {
        let failure: APIError? = await withTaskGroup(of: APIError?.self) { group in
            for object in objects {
                let operation: Operation = collection.deletion(ofObject: object.name, in: object.namespace)
                group.addTask {
                    do throws(APIError) {
                        _ = try await self.delete(operation, from: .collection, listedUID: object.uid)
                    } catch {
                        // The object is already deleted.
                        return error.reason == .notFound ? nil : error
                    }
                    return nil
                }
            }
            return await group.reduce(nil) { $0 ?? $1 }
        }
        if let failure { throw failure }
    }
}

private typealias ListedObject = (namespace: String, name: String, uid: String)

extension Operation {
    /// Returns the operation that deletes one object of a collection.
    fileprivate func deletion(ofObject name: String, in namespace: String) -> Operation {
        var one: Operation = part(.delete)
        one.write = write
        one.namespace = namespace.isEmpty ? nil : namespace
        one.name = name
        return one
    }

    fileprivate func name(ofObject bytes: RawSpan) throws(APIError) -> ListedObject {
        do throws(ProtobufError) {
            let header = try ObjectHeader(bytes)
            return (header.namespace, header.name, header.uid)
        } catch { throw .damaged(type, error) }
    }
}
