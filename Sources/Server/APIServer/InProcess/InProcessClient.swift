import API
public import APIClient
public import APIErrors
public import Authentication
import Registry
public import Wire

import struct StoreCore.Revision

/// A client within the process. Its requests take the same path as external ones from authorization on, without sockets
/// and serialization. They are authorized for ``identity``.
public struct InProcessClient: APIClient {
    private let server: APIServer
    private let identity: UserInfo

    @TaskLocal private static var joined: ComponentTransaction?

    public init(server: APIServer, as identity: UserInfo) {
        self.server = server
        self.identity = identity
    }

    public func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        if let remote = remote(address) { return try await remote.get(address) }
        return try await tree(operation(.get, address))
    }

    public func list(
        _ address: ResourceAddress, _ options: ListOptions
    ) async throws(APIError) -> ObjectList {
        if let remote = remote(address) { return try await remote.list(address, options) }
        var operation = try operation(.list, address)
        operation.list = ListParameters(options)
        guard case .list(let answer) = try await server.execute(operation) else {
            throw .unexpected(operation)
        }
        var items: [StoredObject] = []
        try answer.forEachObject { object throws(APIError) in items.append(StoredObject(object)) }
        return ObjectList(
            items: items, resourceVersion: ResourceVersion(answer.revision),
            continuation: answer.continueToken, remainingItemCount: answer.remainingCount)
    }

    public func watch(
        _ address: ResourceAddress, _ options: WatchOptions
    ) async throws(APIError) -> any WatchStream {
        if let remote = remote(address) { return try await remote.watch(address, options) }
        var operation = try operation(.watch, address)
        operation.list = ListParameters(options)
        guard case .watch(let session) = try await server.execute(operation) else {
            throw .unexpected(operation)
        }
        return InProcessWatch(session)
    }

    public func create(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        if let remote = remote(address) { return try await remote.create(object, at: address, options) }
        return try await tree(operation(.create, address, object, options), options)
    }

    public func update(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        if let remote = remote(address) { return try await remote.update(object, at: address, options) }
        return try await tree(operation(.update, address, object, options), options)
    }

    public func patch(
        _ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        if let remote = remote(address) { return try await remote.patch(address, patch, options) }
        var operation = try operation(.patch, address, nil, options)
        operation.write.patch = PatchKind(rawValue: patch.kind.rawValue)
        operation.body = .encoded(patch.body, mediaType: patch.kind.rawValue)
        return try await tree(operation, options)
    }

    public func delete(
        _ address: ResourceAddress, _ options: DeleteOptions
    ) async throws(APIError) -> Message {
        if let remote = remote(address) { return try await remote.delete(address, options) }
        var operation = try operation(.delete, address)
        operation.write = WriteParameters(options)
        return try await tree(operation)
    }

    public func deleteCollection(
        _ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions
    ) async throws(APIError) {
        if let remote = remote(address) { return try await remote.deleteCollection(address, options, selection) }
        var operation = try operation(.deletecollection, address)
        operation.write = WriteParameters(options)
        operation.list = ListParameters(selection)
        _ = try await server.execute(operation)
    }

    public func read(_ path: String) async throws(APIError) -> Value {
        try await server.read(path, as: identity)
    }

    public func transaction(_ work: () async -> Void) async -> StoredVersions? {
        guard let transaction = server.beginTransaction() else { return nil }
        await Self.$joined.withValue(transaction) { await work() }
        guard let revisions = await server.commit(transaction) else { return nil }
        return StoredVersions { ResourceVersion(revisions[Revision(Int64(clamping: $0.revision))]) }
    }

    /// Returns a client of the extension API server that has the resource; nil if this server has it.
    private func remote(_ address: ResourceAddress) -> RESTClient<AggregatedAPIs>? {
        server.isAggregated(address.type) ? RESTClient(AggregatedAPIs(server: server, identity: identity)) : nil
    }

    private func operation(
        _ verb: Operation.Verb, _ address: ResourceAddress, _ object: Message? = nil,
        _ options: WriteOptions = WriteOptions()
    ) throws(APIError) -> Operation {
        // The server itself needs its built-in objects.
        if server.isDisabled(address.type), identity.name != UserInfo.system.name { throw .unknownPath }
        var subresource: Resource.Subresource?
        if let name = address.subresource {
            subresource = address.resource.subresources.first { $0.name == name }
            if subresource == nil { throw .unknownPath }
        }
        var operation = Operation(
            caller: identity, verb: verb, type: address.type, resource: address.resource,
            subresource: subresource, namespace: address.namespace, name: address.name)
        if let object { operation.body = .tree(object) }
        operation.write.isDryRun = options.isDryRun
        operation.write.fieldManager = options.fieldManager ?? identity.fieldManager
        operation.write.isForced = options.force
        operation.channel = .component
        return operation
    }

    private func tree(
        _ operation: Operation, _ options: WriteOptions = WriteOptions()
    ) async throws(APIError) -> Message {
        let outcome: Outcome =
            if let joined = Self.joined { try await server.execute(operation, in: joined) } else {
                try await server.execute(operation)
            }
        switch outcome {
        case .object(let object, _):
            return options.returnsMetadata ? try StoredObject(object).metadataTree() : try object.tree()
        case .tree(let tree, _): return tree
        case .list, .watch: throw .unexpected(operation)
        }
    }
}

extension UserInfo {
    /// The field manager name of the Kubernetes component with this identity.
    fileprivate var fieldManager: String {
        switch name {
        case _ where name.hasPrefix("system:serviceaccount:kube-system:"): "kube-controller-manager"
        case _ where name.hasPrefix("system:node:"): "kubelet"
        case "system:kube-scheduler": "kube-scheduler"
        default: "kube-apiserver"
        }
    }
}

/// A watch for clients within the process.
private final class InProcessWatch: WatchStream {
    private let session: WatchSession
    private let buffer = Buffer()

    /// Buffers items that arrive together, and returns them one at a time to a single reader.
    private actor Buffer {
        private var items: ArraySlice<WatchSession.Item> = []

        func next(_ session: WatchSession) async -> WatchSession.Item? {
            if let item = items.popFirst() { return item }
            guard let more = await session.next() else { return nil }
            items = more[...]
            return items.popFirst()
        }
    }

    init(_ session: WatchSession) { self.session = session }

    deinit { session.end() }

    func next() async -> WatchEvent? { await buffer.next(session).map(WatchEvent.init) }

    func cancel() { session.end() }
}

extension WatchEvent {
    fileprivate init(_ item: WatchSession.Item) {
        switch item {
        case .initial(let object): self = .added(StoredObject(object))
        case .event(.deleted, let event): self = .deleted(StoredObject(event.shown(as: .deleted)))
        case .event(.added, let event): self = .added(StoredObject(event.shown(as: .added)))
        case .event(let type, let event): self = .modified(StoredObject(event.shown(as: type)))
        case .bookmark(let revision, let ends):
            self = .bookmark(ResourceVersion(revision), endsInitialEvents: ends)
        case .error(let error): self = .error(error)
        }
    }
}

extension ResourceVersion {
    fileprivate init(_ revision: Revision) { self.init(UInt64(revision.number)) }
}

extension StoredObject {
    fileprivate init(_ object: EncodedObject) {
        self.init(
            object.type, protobuf: object.bytes, at: ResourceVersion(object.revision), isCanonical: object.isCanonical)
    }
}

extension ListParameters {
    fileprivate init(_ options: ListOptions) {
        self.init()
        labelSelector = options.selection.labels
        fieldSelector = options.selection.fields
        limit = options.limit ?? 0
        continueToken = options.continuation ?? ""
        resourceVersion = options.resourceVersion?.text ?? ""
        if options.isExact { resourceVersionMatch = "Exact" }
    }

    fileprivate init(_ options: WatchOptions) {
        self.init()
        labelSelector = options.selection.labels
        fieldSelector = options.selection.fields
        resourceVersion = options.resourceVersion?.text ?? ""
        if options.sendInitialEvents {
            sendsInitialEvents = true
            allowsBookmarks = options.allowBookmarks
        }
    }
}

extension WriteParameters {
    fileprivate init(_ options: DeleteOptions) {
        self.init()
        isDryRun = options.isDryRun
        delete.gracePeriodSeconds = options.gracePeriodSeconds
        delete.propagation = options.propagation.flatMap {
            DeletionParameters.Propagation(rawValue: $0.rawValue)
        }
        delete.preconditionUID = options.uid
        delete.preconditionResourceVersion = options.resourceVersion?.text
    }
}

extension APIError {
    fileprivate static func unexpected(_ operation: Operation) -> APIError {
        .internalError("a \(operation.verb.rawValue) of \(operation.resource.name) was answered by something else")
    }
}
