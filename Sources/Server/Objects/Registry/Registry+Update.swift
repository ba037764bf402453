import APIErrors
import Authorization
import Kubernetes
import Validation
import StoreCore
import Wire

extension Registry {
    func update(_ operation: Operation) async throws(APIError) -> Outcome {
        let name = operation.name ?? ""
        var proposal: Proposal = try proposal(in: operation)
        if proposal.object.metadata.name.isEmpty, operation.subresource != nil, operation.channel != .rest {
            proposal.object.metadata.name = name
        }
        guard proposal.object.metadata.name == name else {
            throw .nameMismatch(proposal.object.metadata.name, path: name)
        }
        try setNamespace(of: &proposal.object, operation)
        if proposal.object.metadata.namesNoVersion { proposal.object.metadata.resourceVersion = "" }
        if operation.subresource == nil, operation.type.traits.contains(.createdByUpdate),
            try find(operation, name: name) == nil
        {
            let uid: String = proposal.object.metadata.uid
            guard uid.isEmpty else {
                throw .uidMismatch(
                    operation.qualified, namespace: operation.namespace, name: name, given: uid, actual: "")
            }
            return try await create(missing: proposal, operation)
        }
        let changed = try await change(operation, name: name, retries: proposal.object.metadata.resourceVersion.isEmpty)
        {
            [proposal] (_: Message) throws(APIError) in proposal
        }
        return .object(changed, status: 200)
    }

    /// Creates the object that an update or an apply has not found, if the caller may also do that.
    private func create(missing sent: Proposal, _ operation: Operation) async throws(APIError) -> Outcome {
        var proposal: Proposal = sent
        proposal.object.metadata.resourceVersion = ""
        var creation: RequestTarget = operation.target
        creation.verb = Operation.Verb.create.rawValue
        try authorizer.permit(Attributes(user: operation.caller, creation), under: policy.current)
        operation.audit?.record(request: proposal.object)
        if let conversion = operation.conversion { proposal.object = conversion.stored(proposal.object) }
        return .object(try await create(proposal, operation), status: 201)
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
            return Proposal(conversion?.stored(patched) ?? patched, sent: patch.details)
        }
        return .object(changed, status: 200)
    }

    /// Server-side apply: merges a configuration into an object, or creates it.
    private func apply(_ operation: Operation) async throws(APIError) -> Outcome {
        var body = try AppliedBody(operation, owners: storage.owners)
        let name = operation.name ?? ""
        let found: EncodedObject? = try find(operation, name: name)
        body.isOverOtherSchema = found?.original != nil
        let conversion = operation.conversion
        if operation.subresource == nil, found == nil {
            let tree = try await apply(body, to: nil, operation)
            guard tree.metadata.name == name else { throw .nameMismatch(tree.metadata.name, path: name) }
            guard tree.metadata.uid.isEmpty else {
                throw .conflict(
                    operation.qualified, name,
                    because:
                        "uid mismatch: the provided object specified uid \(tree.metadata.uid), and no existing object was found"
                )
            }
            do throws(APIError) { return try await create(missing: body.proposal(tree), operation) } catch {
                // Another client has created the object, so merge with it.
                guard error.reason == .alreadyExists else { throw error }
            }
        }
        let changed = try await change(operation, name: name, retries: true) {
            [body] (current: Message) async throws(APIError) in
            let applied = try await apply(body, to: conversion?.served(current) ?? current, operation)
            guard applied.metadata.name == name else { throw .nameMismatch(applied.metadata.name, path: name) }
            return body.proposal(conversion?.stored(applied) ?? applied)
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
