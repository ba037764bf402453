public import APIErrors
public import Wire

/// A client of a Kubernetes API, either in-process or over HTTPS. It has one identity, and every call passes
/// authentication, authorization and admission.
///
/// Single calls use decoded objects (``Wire/Message``). Lists and watches return ``StoredObject``s, so that callers
/// that only store them need not decode them. The typed calls of the extension (`client.get(CoreV1.Pod.self, ...)`) are
/// for callers that know the kind.
///
/// All calls throw an ``APIError``: the Status of the server's response, or one with code 0 if there was no response.
/// Cancelling the task makes them throw soon.
public protocol APIClient: Sendable {
    /// Returns the object at `address`, which must have a name.
    func get(_ address: ResourceAddress) async throws(APIError) -> Message

    /// Returns the objects of a resource, in one namespace or in all.
    func list(
        _ address: ResourceAddress, _ options: ListOptions
    ) async throws(APIError) -> ObjectList

    /// Watches the changes of a resource after a revision. Returns when the server has accepted the watch.
    func watch(
        _ address: ResourceAddress, _ options: WatchOptions
    ) async throws(APIError) -> any WatchStream

    /// Creates `object` and returns the created object.
    ///
    /// With a subresource (`binding`, `eviction`, `token`), `object` has the subresource's kind and the address has a
    /// name.
    func create(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message

    /// Replaces the object at `address`. Fails with 409 if `object` has a resourceVersion that is not the current one.
    func update(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message

    /// Patches the object at `address`.
    func patch(
        _ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions
    ) async throws(APIError) -> Message

    /// Deletes the object at `address`. Returns the object if it remains for now (finalizers, grace period), otherwise
    /// its final state, or a Status.
    func delete(
        _ address: ResourceAddress, _ options: DeleteOptions
    ) async throws(APIError) -> Message

    /// Deletes all objects of a resource that match `selection`.
    func deleteCollection(
        _ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions
    ) async throws(APIError)

    /// Returns the JSON at a path, for APIs whose kinds this program does not know, such as custom metrics.
    ///
    /// - Parameter path: With the query, escaped.
    func read(_ path: String) async throws(APIError) -> Value

    /// Runs `work`, and stores the writes that it makes through any client of this server in one transaction.
    ///
    /// Each request for one object sees the earlier writes, and returns a provisional resourceVersion. One that fails
    /// does not undo the others. Watches get the same events as for single writes.
    ///
    /// - Returns: Nil if the writes have to be sent one by one. `work` may not have run then.
    func transaction(_ work: () async -> Void) async -> StoredVersions?
}

/// A watch with one reader. Releasing it ends the watch.
public protocol WatchStream: Sendable {
    /// Returns the next event; nil when the server ended the watch, the connection broke, ``cancel()`` was called or
    /// the task was cancelled. Must not be called concurrently.
    func next() async -> WatchEvent?

    /// Ends the watch. Can be called from any thread at any time.
    func cancel()
}

/// An event of a watch.
public enum WatchEvent: Sendable {
    case added(StoredObject)
    case modified(StoredObject)
    /// The final state of the object, with the revision of its deletion.
    case deleted(StoredObject)
    /// All changes up to this revision have been sent. `endsInitialEvents` is true once, after the initial state that
    /// ``WatchOptions/sendInitialEvents`` requests.
    case bookmark(ResourceVersion, endsInitialEvents: Bool)
    /// The watch has ended. Code 410 means that the requested revision was compacted, and the client must list again.
    case error(APIError)
}
