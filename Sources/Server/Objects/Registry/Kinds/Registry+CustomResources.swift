import APIErrors
import Authorization
import Kubernetes
import StoreCore
import Wire

// Operations on custom objects use the version in the request. Objects are stored in the storage version of their
// definition.

extension Registry {
    /// Returns a catalog that contains the request's target, if it exists. The client may know a definition from
    /// another member that this one has not received yet.
    package func catalog(
        for target: RequestTarget, _ catalog: ResourceCatalog
    ) async throws(APIError) -> ResourceCatalog {
        guard storage.mayBeBehind || hub.uncachedKey != nil,
            catalog.definition(
                group: target.group, version: target.version, resource: target.resource) == nil
        else { return catalog }
        try checkCachesAreComplete()
        try await confirmNewest()
        return resources.current
    }

    /// Executes an operation on objects of a custom kind.
    func executeOnCustom(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        var operation = operation
        if operation.definition == nil {
            // A component of this process may have created the type itself.
            guard let found = resources.current.definition(of: operation.type) else { throw .unknownPath }
            (operation.definition, operation.type) = (found, found.type)
            operation.resource = found.resource
            if case .tree(let tree) = operation.body, tree.type.isCustom {
                operation.body = .tree(tree.relabeled(as: found.type))
            }
        }
        // Any object may be stored in another version, and its conversion may come from a cache.
        if let kind = operation.definition?.custom, let webhook = kind.webhook,
            let warning = ConversionWebhook(registry: self, webhook: webhook).warning(for: kind)
        {
            operation.warnings.add(warning)
        }
        var call: OutgoingCalls.Call?
        var turn: WebhookTurn?
        defer {
            turn?.recordSuccess()
            extendLifetime(call)
        }
        // Conversions are cached and shared, so the whole operation counts as one call.
        if let kind = operation.definition?.custom, kind.webhook != nil, operation.verb != .watch {
            let server: String = "the conversion of \(operation.qualified)"
            // An existing object may be stored in an older version.
            if operation.type !== kind.storage || operation.verb != .create {
                try await outgoing.turns.wait(at: server, timeout: .seconds(30), for: operation, into: &turn)
            }
            call = try await outgoing.begin(to: server, by: operation.caller)
        }
        let outcome = try await executeOnNewest(action, operation)
        switch outcome {
        case .object(let object, let status) where object.type !== operation.type:
            let tree = try await requestedForm(of: object, operation)
            return .object(EncodedObject(tree, revision: object.revision), status: status)
        default: return outcome
        }
    }

    /// Converts a stored object to the operation's version.
    func requestedForm(
        of object: EncodedObject, _ operation: Operation
    ) async throws(APIError) -> Message {
        let tree = try object.tree()
        guard let kind = operation.definition?.custom else { return tree }
        return try await convert(tree, to: operation.type, of: kind)
    }

    /// Stores a complete object in the storage version. As in Kubernetes, the defaults that it lacks by now, such as that of
    /// a new object's status, are added whenever it is read.
    func store(
        _ given: Message, of kind: CustomKind, over current: CurrentObject?, in namespace: Container?,
        _ operation: Operation
    ) async throws(APIError) -> EncodedObject {
        let stored = try await convert(given, to: kind.storage, of: kind)
        if let current, stored.isSame(as: try kind.asStored(current)), try !isOutdated(stored.metadata.name, operation)
        {
            return current.stored
        }
        var complete = stored
        let isConverted: Bool = given.type !== kind.storage || current?.stored.original != nil
        if isConverted || stored.content["status"] == nil && kind.hasDefaultStatus {
            kind.applyDefaults(to: &complete)
        }
        return try kind.current(
            try await commit(stored, over: current, in: namespace, lacksDefaults: complete != stored, operation))
    }

    /// Converts an object to the storage version, with its defaults.
    func storageForm(of tree: Message, _ operation: Operation) async throws(APIError) -> Message {
        guard let kind = operation.definition?.custom, tree.type !== kind.storage else { return tree }
        var stored = try await convert(tree, to: kind.storage, of: kind)
        kind.applyDefaults(to: &stored)
        return stored
    }

    /// Converts an object to another version of its kind.
    func convert(
        _ tree: Message, to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> Message {
        guard tree.type !== type else { return tree }
        guard kind.webhook != nil else { return kind.converted(tree, to: type) }
        return try await converter.convert([tree], to: type, of: kind)[0]
    }
}

extension CustomKind {
    /// Returns an object without what a read adds or removes.
    fileprivate func asStored(_ current: CurrentObject) throws(APIError) -> Message {
        guard let bytes = current.stored.original else { return current.tree.relabeled(as: storage) }
        return try EncodedObject(type: storage, bytes: bytes, revision: current.stored.revision).tree()
    }

    /// Converts stored bytes to a version without a webhook, for synchronous callers.
    func shown(_ bytes: [UInt8]?, as type: MessageType) throws(APIError) -> [UInt8]? {
        guard let bytes else { return nil }
        if unsafe isStored(bytes.span.bytes, as: type) { return bytes }
        return try bytes.withRawSpan { (stored) throws(APIError) in try converted(stored: stored, to: type) }
    }

    /// As ``shown(_:as:)``, for bytes that are not stored in that form.
    func converted(stored: RawSpan, to type: MessageType) throws(APIError) -> [UInt8] {
        try conversions.bytes(for: ConvertedObjects.Key(stored, as: type, of: self)) { () throws(APIError) in
            ObjectCodec.bytes(converted(try read(stored.array), to: type))
        }
    }

    /// Converts a stored object to its requested type. If that requires a webhook, the object keeps its stored version.
    func current(_ object: EncodedObject) throws(APIError) -> EncodedObject {
        let isCurrent = unsafe isStored(object.bytes.span.bytes, as: object.type)
        guard !isCurrent else { return object }
        let tree = try read(object.bytes)
        let shown = webhook == nil ? converted(tree, to: object.type) : tree
        var result = EncodedObject(shown, revision: object.revision)
        result.original = object.bytes
        result.isRemoved = object.isRemoved
        return result
    }
}
