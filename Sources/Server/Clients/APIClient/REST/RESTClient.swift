public import APIErrors
import Kubernetes
import Synchronization
public import Wire

/// A client that uses only what every Kubernetes API server has: its paths, protobuf and JSON.
///
/// Built-in kinds use protobuf. Custom kinds use JSON, and so does a kind whose server rejects protobuf.
public struct RESTClient<Transport: RESTTransport>: APIClient {
    public let transport: Transport
    private let jsonTypes = JSONTypes()

    public init(_ transport: Transport) { self.transport = transport }

    public func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        try await object("GET", address, Query())
    }

    public func list(_ address: ResourceAddress, _ options: ListOptions) async throws(APIError) -> ObjectList {
        let response: RESTResponse = try await send("GET", address, Query(options))
        return try ResponseDecoder(response, of: address.type).list(
            try await response.bytes(upTo: ResponseDecoder.bytesMax), warn: transport.warn)
    }

    public func watch(_ address: ResourceAddress, _ options: WatchOptions) async throws(APIError) -> any WatchStream {
        // As in client-go, the server ends a watch after five to ten minutes. One that it does not end is dead.
        let seconds = Int.random(in: 300..<600)
        var query = Query(options)
        query.add("timeoutSeconds", "\(seconds)")
        let response: RESTResponse = try await send("GET", address, query, watchTimeout: .seconds(seconds + 10))
        return RESTWatch(response.body, try ResponseDecoder(response, of: address.type)) { transport.warn($0) }
    }

    public func create(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await self.object("POST", address, Query(options), .object(object))
    }

    public func update(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await self.object("PUT", address, Query(options), .object(object))
    }

    public func patch(
        _ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await object("PATCH", address, Query(options), .patch(patch))
    }

    public func delete(_ address: ResourceAddress, _ options: DeleteOptions) async throws(APIError) -> Message {
        // The body decides, but the query tells that the request may be repeated.
        try await object(
            "DELETE", address, Query(WriteOptions(isDryRun: options.isDryRun)),
            .object(MetaV1.DeleteOptions(options).tree))
    }

    public func deleteCollection(
        _ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions
    ) async throws(APIError) {
        let response = try await send("DELETE", address, Query(selection), .object(MetaV1.DeleteOptions(options).tree))
        // The response lists all deleted objects, and may be of any size.
        while try await response.body.next() != nil {}
    }

    public func read(_ path: String) async throws(APIError) -> Value {
        let bytes: [UInt8] = try await json(at: path, bytesMax: ResponseDecoder.bytesMax)
        do { return try Value(json: bytes) } catch { throw .noResponse("a response that is no JSON: \(error)") }
    }

    /// Lists objects as the server's JSON, which keeps the fields of newer versions. Built-in ones lack their kind.
    ///
    /// - Parameter path: Of a resource, escaped.
    public func jsonPager(at path: String, _ selection: Selection) -> Pager<[UInt8]> {
        Pager(selection) { (options) throws(APIError) in
            let page = try await json(at: path + Query(options).text, bytesMax: ResponseDecoder.jsonPageBytesMax)
            let list = try ResponseDecoder.parts(ofJSONList: page)
            return (list.items.map(Array.init), list.continuation)
        }
    }

    // MARK: Requests

    private func json(at target: String, bytesMax: Int) async throws(APIError) -> [UInt8] {
        let response: RESTResponse = try await response(to: RESTRequest(method: "GET", target: target))
        try await response.check()
        return try await response.bytes(upTo: bytesMax)
    }

    private enum Body {
        case object(Message)
        case patch(Patch)
    }

    private func object(
        _ method: String, _ address: ResourceAddress, _ query: Query, _ body: Body? = nil
    ) async throws(APIError) -> Message {
        let response: RESTResponse = try await send(method, address, query, body)
        return try ResponseDecoder(response, of: address.type).object(
            try await response.bytes(upTo: ResponseDecoder.bytesMax))
    }

    /// Returns a successful response.
    private func send(
        _ method: String, _ address: ResourceAddress, _ query: Query, _ body: Body? = nil, watchTimeout: Duration? = nil
    ) async throws(APIError) -> RESTResponse {
        let mediaType: MediaType = jsonTypes.contains(address.type) ? .json : .protobuf
        let preferred: String =
            mediaType == .json ? "" : "\(mediaType.rawValue)\(watchTimeout == nil ? "" : ";stream=watch"),"
        var request = RESTRequest(
            method: method, target: address.path + query.text, accept: preferred + MediaType.json.rawValue)
        if let watchTimeout { request.timeout = watchTimeout }
        switch body {
        case .object(let object):
            request.contentType = mediaType.rawValue
            request.body = ObjectCodec.encode(object, mediaType)
        case .patch(let patch):
            request.contentType = patch.kind.rawValue
            request.body = patch.body
        case nil: break
        }
        // For an eviction, 429 is the verdict of a disruption budget, and the caller decides whether to wait.
        let response: RESTResponse =
            try await response(to: request, returnsVerdicts: address.subresource == "eviction")
        if mediaType == .protobuf,
            response.status == 406 || response.status == 415 && request.contentType == mediaType.rawValue
        {
            jsonTypes.insert(address.type)
            return try await send(method, address, query, body, watchTimeout: watchTimeout)
        }
        try await response.check()
        return response
    }
}

/// The kinds that a server may have in JSON only.
private final class JSONTypes: Sendable {
    private let builtIn = Mutex<Set<MessageType>>([])

    /// A CustomResourceDefinition may provide Martlet's own kinds. If they are written in protobuf, kube-apiserver does
    /// not respond with 415, but panics.
    func contains(_ type: MessageType) -> Bool {
        type.isCustom || type.group.hasSuffix(".martlet.dev") || builtIn.withLock { $0.contains(type) }
    }

    func insert(_ type: MessageType) { builtIn.withLock { _ = $0.insert(type) } }
}

extension MetaV1.DeleteOptions {
    fileprivate init(_ options: DeleteOptions) {
        self.init {
            $0.gracePeriodSeconds = options.gracePeriodSeconds
            $0.propagationPolicy = options.propagation?.rawValue
            $0.dryRun = options.isDryRun ? ["All"] : []
            guard options.uid != nil || options.resourceVersion != nil else { return }
            $0.preconditions = MetaV1.Preconditions {
                $0.uid = options.uid
                $0.resourceVersion = options.resourceVersion?.text
            }
        }
    }
}
