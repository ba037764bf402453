public import APIErrors
public import Authentication
public import Authorization
import Kubernetes
public import Registry
import StoreCore
public import Threads
public import Wire

/// A request that needs no HTTP, such as one operation of a batch.
public struct ObjectRequest: Sendable {
    public let sender: RequestSender
    public var target: RequestTarget
    /// As in the query of an HTTP request.
    public var parameters: QueryParameters
    /// The media type of `body`. A protobuf body may lack the envelope.
    public var mediaType = ""
    public var body: [UInt8] = []
    /// Whether a patch whose media type says JSON is written in YAML.
    public var isPatchInYAML: Bool = false
    package var requestID: RequestID?
    package var runPlace: RunPlace?
    /// Whether it waits while its user has too many unread responses.
    public var waitsForMemory: Bool = false
    /// Returns when the request, which has its seats, may be executed. The result is paused and released with them.
    package var turn: (@Sendable () async -> any RequestSlot)?
    /// The user's threads, if the request is executed on them.
    package var threads: UserThreads?
    /// The object of a create that undeletes it, in place of `body`.
    var undeleted: Message?

    public init(from sender: RequestSender, target: RequestTarget, parameters: QueryParameters) {
        self.sender = sender
        self.target = target
        self.parameters = parameters
    }

    public init(caller: UserInfo, target: RequestTarget, parameters: QueryParameters) {
        self.init(from: RequestSender(ofOperationsBy: caller), target: target, parameters: parameters)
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
}

/// Two slots that are paused and released together.
private final class JointSlot: RequestSlot {
    private let slot: (any RequestSlot)?
    private let other: any RequestSlot

    init(_ slot: (any RequestSlot)?, _ other: any RequestSlot) {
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

    func release() {
        other.release()
        slot?.release()
    }
}

/// The result of an ``ObjectRequest``. A pause leaves its seats to others.
public struct ObjectResponse: Pausable {
    public let result: Result<Outcome, APIError>
    public let warnings: [String]
    /// Counts the request when the response is released.
    fileprivate let observation: Metrics.Observation?
    /// Held until the response is released.
    fileprivate let slot: (any RequestSlot)?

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
    let context: RequestContext
    var result: Result<Outcome, APIError>
}

extension APIServer {
    public func respond(to request: ObjectRequest) async -> ObjectResponse { await response(to: execute(request)) }

    /// Executes an operation for a component of this process, which is not authenticated, and which metrics leave out.
    public func execute(_ operation: Operation) async throws(APIError) -> Outcome {
        let executed: ExecutedRequest = await execute(ofComponent: operation, in: nil)
        await executed.context.audit?.answer(executed.result)
        guard case .success(.list(var list)) = executed.result else { return try executed.result.get() }
        list.slot = executed.context.slot
        return .list(list)
    }

    func execute(ofComponent operation: Operation, in batch: AtomicBatch?) async -> ExecutedRequest {
        var context = RequestContext(from: nil, operation.target, method: "", query: QueryParameters([]))
        context.user = operation.caller
        context.listLimit = operation.listLimit
        context.batch = batch
        let result: Result<Outcome, APIError> = await process(&context) { _ in
            .operation(operation, OperationHandler(operation.type, operation.subresource)) { outcome, _ in outcome }
        }
        return ExecutedRequest(context: context, result: result)
    }

    func response(to request: ExecutedRequest) async -> ObjectResponse {
        await response(to: request.context, request.result)
    }

    func response(to context: RequestContext, _ result: Result<Outcome, APIError>) async -> ObjectResponse {
        await context.audit?.answer(result)
        return ObjectResponse(
            result: result, warnings: context.warnings?.shortened ?? [],
            observation: observe(context, code: result.httpStatus), slot: context.slot)
    }

    /// - Parameter place: Nil for a request that needs one of its own.
    func execute(
        _ request: ObjectRequest, in batch: AtomicBatch? = nil, at place: RequestSeats? = nil, mayDefer: Bool = false
    ) async -> ExecutedRequest {
        var context = RequestContext(
            from: request.sender, request.target, method: request.method, query: request.parameters)
        context.arrival = metrics.begin(method: context.method)
        context.waitsForMemory = request.waitsForMemory
        context.threads = request.threads
        context.batch = batch
        context.mayDefer = mayDefer
        context.place = place
        let result: Result<Outcome, APIError> = await process(&context) { (context) async throws(APIError) in
            // Seats come first. In the other order, each could wait for the other.
            if place == nil, let turn = request.turn {
                let seats = context.slot
                let slot = JointSlot(seats, await turn())
                context.place?.seats = seats
                context.place?.slot = slot
            }
            return try await decode(request, &context)
        }
        return ExecutedRequest(context: context, result: result)
    }

    private func decode(_ request: ObjectRequest, _ context: inout RequestContext) async throws(APIError) -> Work<
        Outcome
    > {
        let router = Router(try await registry.catalog(for: request.target, registry.resources.current))
        var route: Router.Route = try route(&context, by: router)
        // A list of one object or none can be read at the revision of other lists.
        if route.verb == .get { route.verb = .list }
        var operation = try await Operation(
            route, context, contentType: request.mediaType, userAgent: request.sender.userAgent
        ) { [caller = context.caller] () async throws(APIError) in
            guard request.isPatchInYAML else { return request.body }
            return try await longRequests.run(for: caller) { () throws(APIError) in try Self.json(ofPatch: request.body)
            }
        }
        operation.write.requestID = request.requestID
        operation.write.runPlace = request.runPlace
        operation.list.timeoutSeconds = nil
        if let object = request.undeleted { operation.body = .undeleted(object) }
        try operation.decodePlainProtobuf()
        return .operation(operation, route.handler) { outcome, _ in outcome }
    }

    private static func json(ofPatch patch: [UInt8]) throws(APIError) -> [UInt8] {
        do throws(YAMLError) {
            return try patch.withRawSpan { (span) throws(YAMLError) in try YAMLAsJSON.body(span) }.json
        } catch { throw .badRequest("the patch is not valid YAML: \(error)") }
    }

    /// Returns a served resource by its plural name or its kind; nil if there is none.
    public func resource(apiVersion: String, name: String = "", kind: String = "") -> Resource? {
        registry.resources.current.definition(apiVersion: apiVersion, name: name, kind: kind)?.resource
    }

    /// The newest revision that this member has.
    package var revision: Revision { registry.storage.revision }

    /// Returns the uid that a target's object had at a revision, without authorization. Nil if there was no such object,
    /// if the revision is compacted, or if the object cannot be read, which a request for it reports.
    package func uid(of target: RequestTarget, at revision: Revision) -> String? {
        let apiVersion: String = target.group.isEmpty ? target.version : "\(target.group)/\(target.version)"
        guard let name = target.name,
            let definition = registry.resources.current.definition(
                apiVersion: apiVersion, name: target.resource, kind: "")
        else { return nil }
        return try? registry.uid(of: definition, namespace: target.namespace, name: name, at: revision)
    }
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

    /// As ``RequestTarget/listLimit(_:)``.
    fileprivate var listLimit: Int? {
        let hasObjects: Bool =
            verb == .list
            || verb == .watch && (list.sendsInitialEvents == true || ["", "0"].contains(list.resourceVersion))
        return hasObjects && name == nil ? list.limit : nil
    }
}
