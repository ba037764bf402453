import APIErrors
import Authorization
import Kubernetes
import StoreCore
import Wire

// Lists, watches and the server's own components skip objects that cannot be decoded. A get by name returns an error
// with the reason and the command that removes the object.

extension Registry {
    /// The number of stored objects that cannot be decoded.
    public var unreadableCount: Int { hub.unreadableCount }

    /// Calls `report` for each stored object that cannot be decoded, with the command that removes it.
    public func onUnreadable(_ report: @escaping @Sendable (String) -> Void) {
        hub.onUnreadable(report)
    }

    /// - Throws: 500 for a stored object that cannot be decoded.
    func checkReadable(_ object: EncodedObject, _ operation: Operation) throws(APIError) {
        let name = operation.name ?? ""
        guard !isReadable(object) else { return }
        throw .unreadable(object, key: String(decoding: key(operation, name: name), as: UTF8.self))
    }

    private func isReadable(_ object: EncodedObject) -> Bool {
        if object.isCanonical { return true }
        return unsafe hub.readability.isReadable(object.bytes.span.bytes, as: object.type, object.revision)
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
        guard !isReadable(object) else {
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

extension APIError {
    /// 500, with the message of Kubernetes' store and the command that removes the object.
    fileprivate static func unreadable(_ object: EncodedObject, key: String) -> APIError {
        if let encrypted = unsafe EncryptedValue(object.bytes.span.bytes) {
            return .undecryptable(Array(key.utf8), encrypted)
        }
        let error = unsafe Readability.error(of: object.bytes.span.bytes, as: object.type)
        return .internalError(
            "StorageError: corrupt object, Code: 7, Key: \(key), ResourceVersion: 0, "
                + "AdditionalErrorMsg: object not decodable revision=\(object.revision): "
                + "\(error.map { "\($0)" } ?? ""); to remove it, delete it with the option "
                + "\(DeletionParameters.ignoresStoreReadErrorName)=true")
    }
}

extension APIError {
    /// 500. Unlike one that cannot be decoded, the object is not left out of lists: it is valid, and clients that take
    /// it for deleted would delete what belongs to it.
    static func undecryptable(_ key: [UInt8], _ value: EncryptedValue) -> APIError {
        .internalError("unable to transform key \(String(decoding: key, as: UTF8.self).quoted): \(value.problem)")
    }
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
