public import APIClient
public import APIErrors
import Kubernetes
import Synchronization
public import Wire

/// An API in memory, for tests: revisions, conflicts, generations, graceful deletion, finalizers, watches with
/// history. It has no validation, defaults or garbage collection by owner.
public final class FakeAPI: APIClient {
    private let state = Mutex(FakeState())
    private let time: any TimeSource
    private let documents = Mutex<[String: String]>([:])
    private let stalls = Stalls()

    public init(time: any TimeSource) { self.time = time }

    public func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        try await stalls.pass("get", address)
        return try state.withLock { state throws(APIError) in try state.object(address) }
    }

    public func list(
        _ address: ResourceAddress, _ options: ListOptions
    ) async throws(APIError) -> ObjectList {
        try await stalls.pass("list", address)
        return try state.withLock { state throws(APIError) in
            if let failure = state.takeFailure("list", address) { throw failure }
            return state.list(address, options)
        }
    }

    public func watch(
        _ address: ResourceAddress, _ options: WatchOptions
    ) async throws(APIError) -> any WatchStream {
        try await stalls.pass("watch", address)
        return try state.withLock { state throws(APIError) in
            if let failure = state.takeFailure("watch", address) { throw failure }
            return try state.watch(address, options)
        }
    }

    public func create(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await stalls.pass("create", address)
        return try change("create", address) { state throws(APIError) in
            if address.subresource == "binding" { return try state.bind(object, address) }
            return try state.create(object, address, now: time.now)
        }
    }

    public func update(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await stalls.pass("update", address)
        return try change("update", address) { state throws(APIError) in
            try state.update(object, address)
        }
    }

    public func patch(
        _ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await stalls.pass("patch", address)
        guard let kind = ObjectPatch.Kind(rawValue: patch.kind.rawValue) else {
            throw APIError.unsupportedMediaType(accepted: ObjectPatch.Kind.allCases.map(\.rawValue))
        }
        return try change("patch", address) { state throws(APIError) in
            let old = try state.object(address)
            do {
                var issues: [String] = []
                let parsed = try ObjectPatch(kind, patch.body, issues: &issues)
                return try state.update(try parsed.apply(to: old).object, address)
            } catch let error as APIError {
                throw error
            } catch {
                throw APIError.badRequest("\(error)")
            }
        }
    }

    public func delete(
        _ address: ResourceAddress, _ options: DeleteOptions
    ) async throws(APIError) -> Message {
        try await stalls.pass("delete", address)
        return try change("delete", address) { state throws(APIError) in
            try state.delete(address, options, now: time.now)
        }
    }

    public func deleteCollection(
        _ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions
    ) async throws(APIError) {
        let list = try await list(address, selection)
        for item in list.items {
            let address = ResourceAddress(of: try item.tree())
            _ = try change("deletecollection", address) { state throws(APIError) in
                try state.delete(address, options, now: time.now)
            }
        }
    }

    public func read(_ path: String) async throws(APIError) -> Value {
        let documents = documents.withLock { $0 }
        guard let json = documents[path] else { throw .unknownPath }
        do throws(JSONError) { return try Value(json: Array(json.utf8)) } catch {
            throw APIError.internalError("\(error)")
        }
    }

    private func change(
        _ verb: String, _ address: ResourceAddress,
        _ body: (inout FakeState) throws(APIError) -> Message
    ) throws(APIError) -> Message {
        try state.withLock { state throws(APIError) in
            if let failure = state.takeFailure(verb, address) { throw failure }
            let result = try body(&state)
            state.log.append("\(verb) \(address)")
            return result
        }
    }
}

// MARK: Inspection and faults for tests

extension FakeAPI {
    /// Serves JSON at a path, for ``read(_:)``.
    public func serve(_ json: String, at path: String) { documents.withLock { $0[path] = json } }

    /// The writes so far, oldest first: `create pods default/web-1`.
    public var log: [String] { state.withLock { $0.log } }
    public func clearLog() { state.withLock { $0.log = [] } }

    /// All objects of a kind, sorted by namespace and name.
    public func all<Kind: MessageView>(_ kind: Kind.Type) -> [Kind] {
        state.withLock { $0.objects(of: Kind.messageType) }.compactMap(Kind.init)
    }

    /// Makes the next call with this verb and resource fail.
    public func failNext(_ verb: String, _ resource: String, with error: APIError) {
        state.withLock { $0.failures.append((verb, resource, error)) }
    }

    /// Makes every call with this verb and resource wait until its task is cancelled, as calls wait at a server that
    /// has lost its majority.
    public func stall(_ verb: String, _ resource: String) { stalls.add(verb, resource) }

    /// Whether a call has begun to wait because of ``stall(_:_:)``.
    public var hasStalled: Bool { stalls.haveStopped }

    /// Deletes the history: older watches receive 410.
    public func compact() { state.withLock { $0.compact() } }

    /// Whether a watch has begun since ``breakWatches()``.
    public var hasWatches: Bool { state.withLock { !$0.watches.isEmpty } }

    /// Ends all watches, like a restart of the server.
    public func breakWatches() { state.withLock { $0.breakWatches() } }
}
