import APIErrors
import Authorization
import Kubernetes
import Monitoring
import StoreCore
import Wire

// A get or a list that includes an unreadable object returns an error with the reason and the remedy.

extension Registry {
    /// The number of stored objects that cannot be read.
    public var unreadableCount: Int { hub.unreadableCount }

    /// Names the first objects that cannot be read.
    var unreadableFamily: MetricFamily {
        let samples: [MetricFamily.Sample] = hub.unreadableKeys.sorted { $0.lexicographicallyPrecedes($1) }.prefix(10)
            .map {
                MetricFamily.Sample(
                    [("object", String(decoding: $0.dropFirst(layout.prefix.count), as: UTF8.self))], .integer(1))
            }
        return MetricFamily(
            "martlet_unreadable_object_info", .gauge,
            "Up to ten objects that cannot be read, as GROUP/RESOURCE/NAMESPACE/NAME.", samples)
    }

    /// Calls `report` for each stored object that cannot be decoded, with the command that removes it.
    public func onUnreadable(_ report: @escaping @Sendable (String) -> Void) {
        hub.onUnreadable(report)
    }

    /// - Throws: 500 for a stored object that cannot be read.
    func checkReadable(_ object: EncodedObject, _ operation: Operation) throws(APIError) {
        guard let problem = problem(of: object) else { return }
        throw problem.error(key: key(operation, name: operation.name ?? ""), revision: object.revision)
    }

    func problem(of object: EncodedObject) -> ReadProblem? {
        if object.isCanonical { return nil }
        return unsafe hub.readability.problem(of: object.bytes.span.bytes, as: object.type, object.revision)
    }

    /// Calls `body` with the objects of a type, to fill a cache that observes the type.
    ///
    /// Skips unreadable objects, so that the server starts. The cache gets an encrypted one when its key is there, and
    /// writes are rejected until then.
    func load(_ type: MessageType, _ body: (Message) -> Void) throws(APIError) {
        for (key, revision) in try forEachReadable(type, body) {
            do throws(StoreError) { try hub.recordUncached(key, revision) } catch { throw APIError(store: error) }
        }
    }

    /// Calls `body` with the readable objects of a type, and returns those that cannot be decrypted.
    @discardableResult
    package func forEachReadable(
        _ type: MessageType, _ body: (Message) -> Void
    ) throws(APIError) -> [(key: [UInt8], revision: Revision)] {
        var encrypted: [(key: [UInt8], revision: Revision)] = []
        do throws(StoreError) {
            try storage.page(of: hub.range(of: type, namespace: nil)) { key, value, revision in
                if EncryptedValue.isEncrypted(value) {
                    encrypted.append((key.array, revision))
                    return true
                }
                let object = EncodedObject(type: type, bytes: value.array, revision: revision)
                do throws(APIError) { body(try object.tree()) } catch {}  // The hub reports it.
                return true
            }
        } catch { throw APIError(store: error) }
        return encrypted
    }

    /// - Throws: 503 while the caches lack an object. It may be a webhook or a quota that a write would bypass, or a
    ///   definition whose objects would seem to be gone.
    func checkCachesAreComplete() throws(APIError) {
        guard let key = hub.uncachedKey else { return }
        throw .serviceUnavailable(
            "the server needs \(String(decoding: key, as: UTF8.self)), which it cannot decrypt: restore its key, or "
                + "delete it with the option \(DeletionParameters.ignoresStoreReadErrorName)=true")
    }

    /// Removes an object that cannot be decoded, if the client requests it. Finalizers and preconditions are ignored,
    /// since they cannot be read.
    ///
    /// - Returns: Nil for an object that can be decoded, which the caller deletes normally.
    func removeUnreadable(
        _ object: EncodedObject, _ operation: Operation
    ) async throws(APIError) -> Outcome? {
        let name = operation.name ?? ""
        let isWanted = operation.write.delete.ignoresStoreReadError
        if isWanted { try checkMayRemoveUnreadable(operation) }
        guard problem(of: object) != nil else {
            guard isWanted else { return nil }
            throw .invalid(
                GroupKind(group: object.type.group, kind: operation.resource.name), name,
                causes: [
                    APIError.Cause(
                        reason: "FieldValueInvalid",
                        message: "Invalid value: true: is exclusively used to delete corrupt object(s), "
                            + "try again by removing this option",
                        field: DeletionParameters.ignoresStoreReadErrorName)
                ])
        }
        guard isWanted else {
            try checkReadable(object, operation)
            return nil
        }
        do throws(StoreError) {
            _ = try await storage.delete(key(operation, name: name), expecting: object.revision)
        } catch {
            guard case .conflict = error else { throw APIError(store: error) }
            throw .conflict(operation.qualified, name)
        }
        let details = APIError.Details(
            name: name, group: object.type.group, kind: operation.resource.name)
        return .tree(MetaV1.Status.success(details).tree, status: 200)
    }

    /// - Throws: 403. The deletion can break a cluster, so it requires a separate right.
    private func checkMayRemoveUnreadable(_ operation: Operation) throws(APIError) {
        var asked = Attributes(of: operation)
        asked.verb = "unsafe-delete-ignore-read-errors"
        try authorizer.permit(asked, under: policy.current)
    }
}

extension DeletionParameters {
    static let ignoresStoreReadErrorName = "ignoreStoreReadErrorWithClusterBreakingPotential"
}

extension KeyLayout {
    struct ObjectName {
        var namespace: String?
        var name: String
    }

    /// Returns the namespace and name of the object with a key.
    func objectName(of key: [UInt8]) -> ObjectName {
        // Group and resource follow the prefix.
        let parts = key.dropFirst(prefix.count).split(separator: UInt8(ascii: "/"))
            .dropFirst(2).map { String(decoding: $0, as: UTF8.self) }
        return ObjectName(namespace: parts.dropLast().last, name: parts.last ?? "")
    }
}
