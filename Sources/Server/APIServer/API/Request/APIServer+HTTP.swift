import APIErrors
import Authentication
import Authorization
import Crashes
import Kubernetes
import Registry
import Wire

extension RequestContext {
    /// - Parameter sender: Nil for a component of this process.
    init(_ request: APIRequest, from sender: RequestSender?) {
        let query = QueryParameters(request.query)
        let target = RequestTarget(method: request.method, path: String(request.path), query: query)
        self.init(from: sender, target, method: request.method, query: query)
        queryText = request.query
        auditID = request.headers.values("audit-id").first.flatMap { $0.isEmpty ? nil : $0 }
        isPatient = sender == nil
        isCrowded = request.concurrentWrites >= LongRequests.concurrentWritesMin
        waitsForMemory = sender != nil
    }
}

extension APIServer {
    /// Returns the response to a client's request, in a format that the client accepts.
    public func respond(to request: APIRequest) async -> APIResponse {
        var context = RequestContext(request, from: RequestSender(request, isAudited: audit != nil || writes != nil))
        return await respond(to: request, &context)
    }

    func respond(to request: APIRequest, _ context: inout RequestContext) async -> APIResponse {
        if context.sender != nil { context.arrival = metrics.begin(method: request.method) }
        context.unreadBytes = request.upload?.unreadBytes ?? 0
        let result: Result<APIResponse, APIError> = await process(&context) { (context) async throws(APIError) in
            try await decode(request, &context)
        }
        var response: APIResponse = response(result, to: request, context)
        let (audit, slot) = (context.audit, context.slot)
        if let warning = request.credentials.warning { response.warn(warning) }
        if let admission = context.place?.admission { response.add(admission) }
        response.addCommonHeaders { audit?.id ?? context.auditID ?? registry.environment.makeUID() }
        if request.wantsIndentation(context.query) { response.indent() }
        if let place = context.place.take() { response.charge(to: responseMemory, place) }
        let mayGoElsewhere: Bool = (response.status == 429 || response.status >= 500) && isCutOff
        response.closesConnection = mayGoElsewhere || response.status == 429 && request.connection?.isCharged == false
        response.isForUnauthenticated = context.caller.name.isEmpty || context.caller.name == UserInfo.Name.anonymous
        if let observation = observe(context, code: response.status) { response.hold(observation) }
        // The audit log may wait for its webhook.
        if audit != nil, case .bytes = response.body { slot?.release() }
        await audit?.answer(&response)
        return response
    }

    /// Counts a request whose time was over before it was answered.
    public func recordTimeout(of target: RequestTarget, method: String) {
        metrics.recordTermination(requestClass(of: target, method: method), code: 504)
    }

    // MARK: Decoding

    private func decode(_ request: APIRequest, _ context: inout RequestContext) async throws(APIError) -> Work<
        APIResponse
    > {
        let catalog: ResourceCatalog = registry.resources.current
        if let endpoint = Endpoint(context.target, catalog) {
            return .other { [self] (context) async throws(APIError) in
                try await response(of: endpoint, to: request, &context, catalog)
            }
        }
        let router = Router(try await registry.catalog(for: context.target, catalog))
        guard router.serves(group: context.target.group) else { return .other { _ in NonResourceEndpoints.notFound } }
        let route: Router.Route = try route(&context, by: router)
        guard route.handler != .connection else {
            return .other { [self] (context) async throws(APIError) in try await connect(route, request, context) }
        }
        guard request.method != "HEAD" || route.type.isCustom else { throw .methodNotAllowed }
        let form = try ResponseFormat(request, for: route)  // 406
        if route.verb.isChange { context.place?.unread = nil }
        let operation = try await Operation(route, context, request) { [context] () async throws(APIError) in
            try await body(of: request, context)
        }
        return work(consume operation, route.handler, form, context)
    }

    func body(of request: APIRequest, _ context: RequestContext) async throws(APIError) -> [UInt8] {
        guard let upload = request.upload, let place = context.place else { return try await request.body() }
        return try await upload.read(SlowUpload(memory: uploadMemory, account: place.account, slot: place.slot))
    }

    private func work(
        _ decoded: consuming Operation, _ handler: OperationHandler, _ form: ResponseFormat, _ context: RequestContext
    ) -> Work<APIResponse> {
        var operation: Operation = consume decoded
        operation.wantsJSON = form == .json
        if form.shape != .object { context.audit?.show(form) }
        return .operation(operation, handler) { [self] (outcome, operation) async throws(APIError) in
            try await encode(outcome, of: operation, as: form)
        }
    }

    // MARK: Encoding

    private func encode(
        _ outcome: Outcome, of operation: Operation, as form: ResponseFormat
    ) async throws(APIError) -> APIResponse {
        let encoder = ResponseEncoder(form: form, operation: operation, now: registry.environment.now)
        guard outcome.isLong else { return try encoder.encode(outcome) }  // 500
        var response =
            operation.verb == .get
            ? try await longRequests.run(for: operation.caller) { () throws(APIError) in try encoder.encode(outcome) }
            : try encoder.encode(outcome)
        if case .stream(let write) = response.body {
            response.body = .stream { [longRequests, user = operation.caller] body in
                try await longRequests.run(for: user) { try await write(body) }
            }
        }
        return response
    }

    private func response(
        _ result: Result<APIResponse, APIError>, to request: APIRequest, _ context: RequestContext
    ) -> APIResponse {
        var response: APIResponse
        do throws(APIError) { response = try result.get() } catch {
            guard error.trigger != .flowControl else { return .refusal(error) }
            response = ResponseEncoder.encode(error, accept: request.header("accept"))
            for text in context.warnings?.shortened ?? [] { response.warn(text) }
            return response
        }
        // A list is encoded while it is sent. Watches and connections can last for days, and would fill the work table.
        if context.target.verb == "list", case .stream(let write) = response.body, let activity = context.activity {
            response.body = .stream { body in try await activity.run { try await write(body) } }
        }
        if context.target.verb == "watch" || context.target.subresource == "log" {
            if let place = context.place { response.chargeWatch(to: responseMemory, place) }
            do throws(APIError) { response = try response.overWebSocket(request, context.target) } catch {
                context.audit?.record(error)
                return ResponseEncoder.encode(error, accept: request.header("accept"))
            }
        }
        if let slot = context.slot { response.hold(slot) }
        return response
    }
}
