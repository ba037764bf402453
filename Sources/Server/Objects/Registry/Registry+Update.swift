import APIErrors
import Authorization
import Kubernetes
import Validation
import StoreCore
import Wire

extension Operation {
    fileprivate func applying(_ body: AppliedBody) -> Operation {
        var operation = withOwners
        operation.write.mayHaveNulls = body.mayHaveNulls
        return operation
    }
}

extension Registry {
    func update(_ operation: Operation) async throws(APIError) -> Outcome {
        if operation.subresource?.name == "binding", case .tree(let body) = operation.body,
            let binding = CoreV1.Binding(body)
        {
            return .object(try await assign(binding, operation), status: 200)
        }
        let name = operation.name ?? ""
        var tree = try decode(operation)
        // The body of a bulk operation on a subresource needs neither kind nor name.
        if tree.metadata.name.isEmpty, operation.subresource != nil, !operation.write.requiresKind {
            tree.metadata.name = name
        }
        guard tree.metadata.name == name else {
            throw .nameMismatch(tree.metadata.name, path: name)
        }
        try setNamespace(of: &tree, operation)
        if tree.metadata.namesNoVersion { tree.metadata.resourceVersion = "" }
        if operation.subresource == nil, operation.type.traits.contains(.createdByUpdate),
            try find(operation, name: name) == nil
        {
            guard tree.metadata.uid.isEmpty else {
                throw .uidMismatch(
                    operation.qualified, namespace: operation.namespace, name: name,
                    given: tree.metadata.uid, actual: "")
            }
            tree.metadata.resourceVersion = ""
            var creation = operation
            creation.verb = .create
            creation.body = .tree(tree)
            try authorizer.permit(Attributes(of: creation), under: policy.current)
            return .object(try await create(creation), status: 201)
        }
        let asked = tree
        return .object(
            try await change(operation, name: name, retries: asked.metadata.resourceVersion.isEmpty) {
                (_: Message) throws(APIError) in asked
            }, status: 200)
    }

    func patch(_ operation: Operation) async throws(APIError) -> Outcome {
        if operation.write.patch == .apply { return try await apply(operation) }
        let patch = try PatchBody(operation)
        let conversion = operation.conversion
        let changed = try await change(operation, name: operation.name ?? "", retries: true) {
            (current: Message) throws(APIError) in
            let patched = try patch.applied(to: conversion?.served(current) ?? current)
            let (given, name) = (patched.metadata.name, current.metadata.name)
            guard given == name else { throw .nameMismatch(given, path: name) }
            return conversion?.stored(patched) ?? patched
        }
        return .object(changed, status: 200)
    }

    /// Server-side apply: merges a configuration into an object, or creates it.
    private func apply(_ request: Operation) async throws(APIError) -> Outcome {
        var body = try AppliedBody(request)
        let operation = request.applying(body)
        let name = operation.name ?? ""
        let found: EncodedObject? = try find(operation, name: name)
        body.isOverOtherSchema = found?.original != nil
        let conversion = operation.conversion
        if operation.subresource == nil, found == nil {
            var tree = try await apply(body, to: nil, operation)
            guard tree.metadata.name == name else { throw .nameMismatch(tree.metadata.name, path: name) }
            guard tree.metadata.uid.isEmpty else {
                throw .conflict(
                    operation.qualified, name,
                    because:
                        "uid mismatch: the provided object specified uid \(tree.metadata.uid), and no existing object was found"
                )
            }
            tree.metadata.resourceVersion = ""
            var creation = operation
            creation.verb = .create
            creation.body = .tree(tree)
            creation.write.hasEmptyOverhead = tree.type === CoreV1.Pod.messageType && operation.sendsEmptyOverhead
            try authorizer.permit(Attributes(of: creation), under: policy.current)
            do throws(APIError) {
                return .object(try await create(creation), status: 201)
            } catch {
                // Another client has created the object, so merge with it.
                guard error.reason == .alreadyExists else { throw error }
            }
        }
        let changed = try await change(operation, name: name, retries: true) {
            [body] (current: Message) async throws(APIError) in
            let applied = try await apply(body, to: conversion?.served(current) ?? current, operation)
            guard applied.metadata.name == name else { throw .nameMismatch(applied.metadata.name, path: name) }
            return conversion?.stored(applied) ?? applied
        }
        return .object(changed, status: 200)
    }

    /// Checks that an update has the uid and the resourceVersion of the current object, if it specifies them.
    func checkIdentity(
        _ new: Message, _ old: Message, _ operation: Operation
    ) throws(APIError) {
        let (oldMeta, newMeta) = (old.metadata, new.metadata)
        if operation.verb != .patch, !newMeta.uid.isEmpty, newMeta.uid != oldMeta.uid {
            throw .uidMismatch(
                operation.qualified, namespace: operation.namespace, name: oldMeta.name,
                given: newMeta.uid, actual: oldMeta.uid)
        }
        if !newMeta.namesNoVersion {
            guard Int64(newMeta.resourceVersion) != nil else {
                throw .badRequest(
                    "invalid resource version: resourceVersion: Invalid value: \"\(newMeta.resourceVersion)\": strconv.ParseUint: parsing \"\(newMeta.resourceVersion)\": invalid syntax"
                )
            }
            guard newMeta.resourceVersion == oldMeta.resourceVersion else {
                throw .conflict(operation.qualified, oldMeta.name)
            }
        } else if operation.type.traits.contains(.updateNamesVersion) {
            throw .missingResourceVersion(operation.qualified, oldMeta.name)
        }
    }
}
