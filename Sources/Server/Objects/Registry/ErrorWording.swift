import APIErrors
import Validation
import Wire

extension FieldError {
    /// The error as a cause in a Status.
    var cause: APIError.Cause {
        APIError.Cause(reason: causeReason, message: message, field: field)
    }
}

extension APIError {
    /// 422 with a cause for each error.
    static func invalid(_ kind: GroupKind, _ name: String, errors: [FieldError]) -> APIError {
        var error = invalid(kind, name, causes: errors.map(\.cause))
        if error.reason == .invalid { error.diagnostics = errors.map(Diagnostic.init) }
        return error
    }

    /// 500: a stored object is invalid.
    package static func damaged(_ type: MessageType, _ error: ProtobufError) -> APIError {
        .internalError("a stored \(type.kind) cannot be read: \(error)")
    }

    /// 504: the client's resourceVersion is newer than this server's.
    static func futureResourceVersion(_ requested: Int64, current: Int64) -> APIError {
        APIError(
            code: 504, reason: .timeout,
            message: "Timeout: Too large resource version: \(requested), current: \(current)",
            details: Details(
                causes: [Cause(reason: "ResourceVersionTooLarge", message: "Too large resource version")],
                retryAfterSeconds: 1))
    }

    /// 422: an update has no resourceVersion, which the kind requires.
    ///
    /// Kubernetes uses the kind's name for the resource here.
    static func missingResourceVersion(_ resource: GroupResource, _ name: String) -> APIError {
        .invalid(
            GroupKind(group: resource.group, kind: resource.resource), name,
            causes: [
                Cause(
                    reason: "FieldValueInvalid",
                    message: "Invalid value: 0: must be specified for an update",
                    field: "metadata.resourceVersion")
            ])
    }

    /// 400: the name of an object differs from the one in the path.
    static func nameMismatch(_ given: String, path: String) -> APIError {
        if given.isEmpty {
            return .badRequest(
                "the name of the object (\(path) based on URL) was undeterminable: name must be provided")
        }
        return .badRequest("the name of the object (\(given)) does not match the name on the URL (\(path))")
    }

    /// 409: the uid in an update differs from the object's. The message is that of Kubernetes' store.
    static func uidMismatch(
        _ resource: GroupResource, namespace: String?, name: String, given: String, actual: String
    ) -> APIError {
        failedPrecondition("UID", resource, namespace: namespace, name: name, given: given, actual: actual)
    }

    /// 409: the stored object has another `UID` or `ResourceVersion` than the request requires.
    static func failedPrecondition(
        _ field: String, _ resource: GroupResource, namespace: String?, name: String, given: String, actual: String
    ) -> APIError {
        let place = [namespace, name].compactMap { $0 }.joined(separator: "/")
        return .conflict(
            resource, name,
            because:
                "StorageError: invalid object, Code: 4, Key: /registry/\(resource.resource)/\(place), "
                + "ResourceVersion: 0, AdditionalErrorMsg: Precondition failed: "
                + "\(field) in precondition: \(given), \(field) in object meta: \(actual)")
    }

    /// 403: no objects can be created in a namespace that is being deleted.
    static func namespaceTerminating(
        _ resource: GroupResource, name: String, namespace: String
    ) -> APIError {
        .forbidden(
            resource, name,
            because: "unable to create new content in namespace \(namespace) because it is being terminated",
            causes: [
                Cause(
                    reason: "NamespaceTerminating", message: "namespace \(namespace) is being terminated",
                    field: "metadata.namespace")
            ])
    }
}
