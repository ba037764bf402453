public import APIErrors
public import Authentication
import Authorization
import Crashes
import Kubernetes
public import Registry
public import Threads
public import Wire

/// A request of an authenticated client that needs no HTTP, such as one operation of a batch.
public struct ObjectRequest: Sendable {
    public var caller: UserInfo
    public var target: RequestTarget
    /// As in the query of an HTTP request.
    public var parameters: QueryParameters
    /// The default field manager is made of it.
    public var userAgent = ""
    /// The media type of `body`. A protobuf body may lack the envelope.
    public var mediaType = ""
    public var body: [UInt8] = []
    /// Identifies a create that the client may repeat; empty if it will not.
    public var requestID = ""
    /// Whether no earlier request can have had this ID, so that there is no object to look for.
    public var isFirstAttempt: Bool = false
    /// The object of a create that undeletes it, in place of `body`.
    var undeleted: Message?
    /// Shared by the requests of a stream.
    public var prepared: PreparedOperation?
    /// Its place among the requests in flight, or why it has none; nil until ``APIServer/admitted(_:)`` decides.
    var place: Result<(any RequestSlot)?, APIError>?

    public init(caller: UserInfo, target: RequestTarget, parameters: QueryParameters) {
        (self.caller, self.target, self.parameters) = (caller, target, parameters)
    }

    /// Makes the pauses of an admitted request apply to `other` too.
    package mutating func hold(_ other: any Pausable) {
        place = place?.map { JointSlot($0, other) }
    }

    /// The HTTP method of the verb.
    fileprivate var method: String {
        switch target.verb {
        case "create": "POST"
        case "update": "PUT"
        case "patch": "PATCH"
        case "delete", "deletecollection": "DELETE"
        default: "GET"
        }
    }

    fileprivate var http: APIRequest {
        let body = body
        return APIRequest(
            method: method, target: "",
            headers: HeaderFields([("content-type", mediaType), ("user-agent", userAgent)]),
            credentials: Credentials(), body: { () throws(APIError) in body })
    }
}

/// A slot that pauses something else with it.
private final class JointSlot: RequestSlot {
    private let slot: (any RequestSlot)?
    private let other: any Pausable

    init(_ slot: (any RequestSlot)?, _ other: any Pausable) {
        self.slot = slot
        self.other = other
    }

    func pause() {
        slot?.pause()
        other.pause()
    }

    func resume() {
        other.resume()
        slot?.resume()
    }

    func release() { slot?.release() }
}

/// The result of an ``ObjectRequest``. A pause leaves its seats to others.
public struct ObjectResponse: Pausable {
    public let result: Result<Outcome, APIError>
    public let warnings: [String]
    /// Counts the request when the response is released.
    private let observation: Metrics.Observation
    /// Held until the response is released.
    private let slot: (any RequestSlot)?

    fileprivate init(
        _ result: Result<Outcome, APIError>, warnings: [String], _ observation: Metrics.Observation,
        _ slot: (any RequestSlot)?
    ) {
        (self.result, self.warnings, self.observation, self.slot) = (result, warnings, observation, slot)
    }

    public func pause() { slot?.pause() }
    public func resume() { slot?.resume() }
}

extension Result<Outcome, APIError> {
    /// The HTTP status of the response.
    public var httpStatus: Int {
        switch self {
        case .success(.object(_, let status)): status
        case .success(.tree(_, let status)): status
        case .success: 200
        case .failure(let error): error.code == 0 ? 500 : error.code
        }
    }
}

/// A request without its response: neither the audit log nor the metrics have its result.
struct ExecutedRequest {
    var result: Result<Outcome, APIError>
    fileprivate let warnings: [String]
    fileprivate let counted: RequestClass
    fileprivate let arrival: Metrics.RequestStart
    let record: AuditRecord?
    fileprivate let slot: (any RequestSlot)?
}

extension APIServer {
    /// Returns the request when it may be executed, or is refused. The caller limits the number of requests that wait.
    public func admitted(_ request: ObjectRequest) async -> ObjectRequest {
        var request = request
        do throws(APIError) {
            request.place = .success(
                try await place(
                    for: request.target, by: request.caller, listLimit: request.target.listLimit(request.parameters)))
        } catch { request.place = .failure(error) }
        return request
    }

    /// Returns the response to a request of a client that is authenticated.
    public func respond(to request: ObjectRequest) async -> ObjectResponse { await response(to: execute(request)) }

    func response(to request: ExecutedRequest) async -> ObjectResponse {
        await request.record?.answer(request.result)
        return ObjectResponse(
            request.result, warnings: request.warnings,
            metrics.observe(request.counted, code: request.result.httpStatus, since: request.arrival), request.slot)
    }

    /// - Parameter batch: Nil for a request of its own.
    func execute(_ request: ObjectRequest, in batch: AtomicBatch? = nil) async -> ExecutedRequest {
        let request = request.place == nil ? await admitted(request) : request
        return await RequestActivity(request.target, by: request.caller).run {
            await execute(admitted: request, in: batch)
        }
    }

    private func execute(admitted request: ObjectRequest, in batch: AtomicBatch?) async -> ExecutedRequest {
        let arrival = metrics.begin(method: request.method)
        var slot: (any RequestSlot)?
        var counted = RequestClass(path: "", method: request.method)
        var warnings: Warnings?
        let result: Result<Outcome, APIError>
        var record: AuditRecord?
        do throws(APIError) {
            let target = request.target
            record = try await beginAudit(of: target, by: request.caller, userAgent: request.userAgent)
            slot = try request.place?.get()  // 429
            try await authorize(target, request.caller, record, slot)  // 403
            let routed = try await routed(request, &counted)
            var operation = routed.operation
            (operation.audit, operation.batch, operation.slot) = (record, batch, slot)
            warnings = operation.warnings
            operation.webhookTime = arrival.waiting
            operation.write.requestID = request.requestID
            operation.write.isFirstAttempt = request.isFirstAttempt
            operation.write.requiresKind = false
            operation.write.hidesRemoval = false
            operation.write.wantsJSON = record?.hasResponseObject == true
            if let object = request.undeleted {
                operation.body = .tree(object)
                operation.write.isUndelete = true
            }
            try operation.decodePlainProtobuf()
            operation.adjustReading(request.parameters)
            let handler = routed.handler
            result = .success(
                registry.mayTakeLong(operation)
                    ? try await longRequests.run(for: request.caller, holding: slot) {
                        [self, operation, record] () throws(APIError) in
                        try await execute(operation, by: handler, record)
                    }
                    : try await execute(operation, by: handler, record))
        } catch {
            record?.record(error)
            result = .failure(error)
        }
        return ExecutedRequest(
            result: result, warnings: warnings?.shortened ?? [], counted: counted, arrival: arrival, record: record,
            slot: slot)
    }

    /// - Parameter counted: Becomes the request's class as soon as its route is known.
    private func routed(
        _ request: ObjectRequest, _ counted: inout RequestClass
    ) async throws(APIError) -> PreparedOperation.Routed {
        let target = request.target
        let generation = registry.hub.generation
        if let routed = request.prepared?.routed(request, generation: generation) {
            counted = routed.counted
            return routed
        }
        let router = Router(try await registry.catalog(for: target, registry.resources.current))
        let route = try router.route(target)  // 404, 405
        counted = RequestClass(route, target)
        if route.definition.deprecationWarning != nil { metrics.record(deprecated: counted) }
        let operation = try await Operation(  // 400, 413, 415, 422
            route, target, by: request.caller, request: request.http, query: request.parameters)
        counted.add(operation.write)
        let routed = PreparedOperation.Routed(handler: route.handler, counted: counted, operation: operation)
        request.prepared?.keep(routed, of: request, generation: generation)
        return routed
    }

    /// Returns a served resource by its plural name or its kind; nil if there is none.
    public func resource(apiVersion: String, name: String = "", kind: String = "") -> Resource? {
        registry.resources.current.definition(apiVersion: apiVersion, name: name, kind: kind)?.resource
    }

    /// Returns the uid of a target's object as this member has it, without authorization. Nil if there is no such object,
    /// or if it cannot be read, which a request for it reports.
    package func uid(of target: RequestTarget) -> String? {
        let apiVersion: String = target.group.isEmpty ? target.version : "\(target.group)/\(target.version)"
        guard let name = target.name,
            let definition = registry.resources.current.definition(
                apiVersion: apiVersion, name: target.resource, kind: "")
        else { return nil }
        return try? registry.uid(of: definition, namespace: target.namespace, name: name)
    }

    package var isShuttingDown: Bool { isStopping.isSet }
}

extension Operation {
    /// Decodes a protobuf body without an envelope.
    fileprivate mutating func decodePlainProtobuf() throws(APIError) {
        guard case .encoded(let bytes, MediaType.protobuf.rawValue) = body, !type.isCustom,
            !bytes.starts(with: Self.envelopeStart)
        else { return }
        guard bytes.count <= InputLimits.objectBytesMax else {
            throw .requestEntityTooLarge(bytesMax: InputLimits.objectBytesMax)
        }
        do throws(ProtobufError) { body = .tree(try ObjectCodec.message(bytes, as: bodyType)) } catch {
            throw .badRequest("the object provided cannot be handled as a \(bodyType.kind): \(error)")
        }
    }

    private static let envelopeStart = Array("k8s\0".utf8)

    /// Makes a get return a list of one object or none, so that it can be read at the revision of other lists. Watches
    /// have no time limit.
    fileprivate mutating func adjustReading(_ parameters: QueryParameters) {
        if verb == .get {
            verb = .list
            list.resourceVersionMatch = parameters["resourceVersionMatch"] ?? ""
            list.labelSelector = parameters["labelSelector"] ?? ""
            list.fieldSelector = parameters["fieldSelector"] ?? ""
        }
        if verb == .watch { list.timeoutSeconds = nil }
    }
}
