extension Environment {
    /// The environment for expressions of admission policies and webhooks.
    ///
    /// - Parameters:
    ///   - parameter: The type of a policy's parameter; nil if it has none.
    ///   - variables: The types of a policy's own variables; nil if it has none.
    static func admission(
        object: CELType, parameter: CELType?, variables: [String: CELType]?, hasAuthorizer: Bool
    ) -> Environment {
        var types: [String: CELType] = [
            "object": object, "oldObject": object, "request": AdmissionTypes.request,
            "namespaceObject": AdmissionTypes.namespace,
        ]
        types["params"] = parameter
        if let variables { types["variables"] = AdmissionTypes.object("kubernetes.variables", variables) }
        if hasAuthorizer {
            types["authorizer"] = .opaque(.authorizer)
            types["authorizer.requestResource"] = .opaque(.resourceCheck)
        }
        return Environment(variables: types)
    }
}

/// The types of the request and the namespace in expressions.
///
/// - Source: BuildRequestType and BuildNamespaceType in compile.go of Kubernetes' admission plugins.
enum AdmissionTypes {
    static func object(_ name: String, _ fields: [String: CELType]) -> CELType {
        .object(ObjectType(source: .fields(fields, name: name)))
    }

    private static let kind = object(
        "kubernetes.GroupVersionKind", ["group": .string, "version": .string, "kind": .string])
    private static let resource = object(
        "kubernetes.GroupVersionResource", ["group": .string, "version": .string, "resource": .string])
    static let user = object(
        "kubernetes.UserInfo",
        [
            "username": .string, "uid": .string, "groups": .list(.string), "extra": .map(.string, .list(.string)),
        ])

    static let request = object(
        "kubernetes.AdmissionRequest",
        [
            "kind": kind, "resource": resource, "subResource": .string, "requestKind": kind,
            "requestResource": resource,
            "requestSubResource": .string, "name": .string, "namespace": .string, "operation": .string,
            "userInfo": user,
            "dryRun": .bool, "options": .dyn,
        ])

    private static let condition = object(
        "kubernetes.NamespaceCondition",
        [
            "status": .string, "type": .string, "lastTransitionTime": .timestamp, "message": .string, "reason": .string,
        ])
    private static let metadata = object(
        "kubernetes.NamespaceMetadata",
        [
            "name": .string, "generateName": .string, "namespace": .string, "labels": .map(.string, .string),
            "annotations": .map(.string, .string), "UID": .string, "creationTimestamp": .timestamp,
            "deletionGracePeriodSeconds": .int, "deletionTimestamp": .timestamp, "generation": .int,
            "resourceVersion": .string, "finalizers": .list(.string),
        ])

    static let namespace = object(
        "kubernetes.Namespace",
        [
            "metadata": metadata, "spec": object("kubernetes.NamespaceSpec", ["finalizers": .list(.string)]),
            "status": object("kubernetes.NamespaceStatus", ["conditions": .list(condition), "phase": .string]),
        ])
}
