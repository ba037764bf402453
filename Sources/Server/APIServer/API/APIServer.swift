import APIErrors
public import Audit
import Authentication
import Authorization
import Crashes
import Encodings
import Kubernetes
public import Registry
import Threads
import Wire

/// The API server without sockets.
public final class APIServer: Sendable {
    let authenticator: Authenticator
    let nonResourceEndpoints: NonResourceEndpoints
    let registry: Registry
    let metrics: Metrics
    let limits: RequestLimits
    let longRequests: LongRequests
    let responseMemory: UserPool = UserPool(ResponseDelivery.limits)
    let uploadMemory: UserPool = UserPool(SlowUpload.limits)
    let watchMemory: WatchMemory = WatchMemory()
    let connections: UserPool
    let operatorPaths: (any OperatorPaths)?
    let forwarding: ForwardingSettings
    /// Nil if requests are not logged.
    let audit: AuditLog?
    let isStopping = Latch()
    let hasBuiltInObjects: @Sendable () -> Bool
    let healthStatistics = HealthStatistics()
    /// The flags of the process with their values, for /flagz.
    let flags: [String: String]
    let advisor: (any SchedulingAdvisor)?

    /// - Parameters:
    ///   - connectionsMax: The limit of the transport, which users share.
    ///   - advisor: Answers the requests for PodPlacements and SchedulingSimulations.
    ///   - flags: The flags of the process with their values, for /flagz. They must have no secrets.
    ///   - hasBuiltInObjects: Whether the objects of every cluster exist. /readyz fails until they do.
    public init(
        authenticator: Authenticator, nonResourceEndpoints: NonResourceEndpoints, registry: Registry,
        metrics: Metrics, limits: RequestLimits = RequestLimits(), longRequests: LongRequests = LongRequests(),
        connectionsMax: Int = 20_000,
        operatorPaths: (any OperatorPaths)? = nil, forwarding: ForwardingSettings = ForwardingSettings(),
        audit: AuditLog? = nil, advisor: (any SchedulingAdvisor)? = nil, flags: [String: String] = [:],
        hasBuiltInObjects: @escaping @Sendable () -> Bool = { true }
    ) {
        self.advisor = advisor
        self.flags = flags
        self.hasBuiltInObjects = hasBuiltInObjects
        self.audit = audit
        self.forwarding = forwarding
        self.operatorPaths = operatorPaths
        self.authenticator = authenticator
        self.nonResourceEndpoints = nonResourceEndpoints
        self.registry = registry
        self.metrics = metrics
        self.limits = limits
        self.longRequests = longRequests
        connections = UserPool(ConnectionShare.limits(connectionsMax: connectionsMax))
        followFlowControl()
    }

    /// Makes /readyz fail from now on, so that load balancers send requests to other members.
    public func beginShutdown() { isStopping.set() }

    /// Ends every watch when the server stops.
    public func stop() { registry.hub.endAll() }
}

// Requests come in through three functions: ``respond(to:)-(APIRequest)`` over HTTP, which parses less for a
// ``PreparedRequest``, ``respond(to:)-(ObjectRequest)`` over gRPC, and ``execute(_:)`` from components of this
// process. They differ in how they read requests and write responses.
// ``execute(_:by:_:)`` stands behind all of them.

extension APIServer {
    /// Returns the response to a client's request, in a format that the client accepts.
    public func respond(to request: APIRequest) async -> APIResponse {
        var context = RequestContext(request)
        return await respond(in: &context)
    }

    /// Takes an HTTP request through all its steps.
    func respond(in context: inout RequestContext) async -> APIResponse {
        let arrival = metrics.begin(method: context.request.method)
        context.waiting = arrival.waiting
        beginAudit(of: &context)
        var response: APIResponse
        do throws(APIError) { response = try await responseOrRefusal(to: &context) } catch {
            context.request.audit?.record(error)
            response = ResponseEncoder.encode(error, accept: context.request.header("accept"))
        }
        if let warning = context.request.credentials.warning { response.warn(warning) }
        if let admission = context.place?.admission { response.add(admission) }
        let audit = context.request.audit
        response.addCommonHeaders { audit?.id ?? context.options.auditID ?? registry.environment.makeUID() }
        if context.options.wantsIndentation { response.indent() }
        if let place = context.place.take() { response.charge(to: responseMemory, place) }
        response.asksToReconnect = response.status == 429 && registry.cutOffProblem != nil
        response.closesConnection = response.status == 429 && context.request.connection?.isCharged == false
        response.isForUnauthenticated = context.caller.name.isEmpty || context.caller.name == UserInfo.Name.anonymous
        response.hold(metrics.observe(requestClass(of: context), code: response.status, since: arrival))
        // The audit log may wait for its webhook.
        if audit != nil, case .bytes = response.body { context.slot?.release() }
        await audit?.answer(&response)
        return response
    }

    /// Authenticates, limits and authorizes a request before it is answered.
    private func responseOrRefusal(to context: inout RequestContext) async throws(APIError) -> APIResponse {
        context.caller = try await caller(of: context)  // 401
        observeCertificate(of: context.request.credentials)
        if context.target.isResource || !HealthCheck.isAsked(by: context.target) {
            try charge(context.request.connection, to: context.caller)  // 429
        }
        let queued: ContinuousClock.Instant = .now
        context.place = await admit(context.target, by: context.caller, context.query)
        context.waiting?.add(since: queued)
        context.slot = context.place?.slot
        if let upload = context.request.upload, let slow = context.place.map(slowUpload) {
            context.request.body = { () async throws(APIError) in try await upload(slow) }
        }
        if let seconds = context.place?.retryAfterSeconds {  // 429
            metrics.recordTermination(requestClass(of: context), code: 429)
            return .refusal(retryAfterSeconds: seconds)
        }
        var response = try await tracedResponse(to: &context)  // 403
        if context.target.verb == "watch" || context.target.subresource == "log" {
            if let place = context.place { response.chargeWatch(to: responseMemory, place) }
            response = try response.overWebSocket(context.request, context.target)
        }
        if let slot = context.slot { response.hold(slot) }
        return response
    }

    private func caller(of context: RequestContext) async throws(APIError) -> UserInfo {
        let impersonation = context.options.impersonation
        // A prepared request has no escapes in its path, and its credentials have been read before without a crash.
        guard context.prepared == nil else {
            return try await identity(of: context.request, path: context.target.path, impersonation)
        }
        return try await RequestActivity(context.target, by: nil).run { () async throws(APIError) in
            try await identity(of: context.request, path: PercentEncoding.decode(context.request.path), impersonation)
        }
    }

    private func observeCertificate(of credentials: Credentials) {
        guard let end = credentials.certificate?.notAfterSeconds else { return }
        metrics.observeCertificate(secondsLeft: end - registry.environment.now().seconds)
    }

    /// Returns the response to an authorized request.
    func response(to context: inout RequestContext) async throws(APIError) -> APIResponse {
        guard let prepared = context.prepared else { return try await routedResponse(to: &context) }
        let body: [UInt8] = context.request.upload == nil ? [] : try await context.request.body()
        var operation: Operation = prepared.operation
        operation.reuse(by: context.caller, name: context.target.name, body: body)
        context.attach(to: &operation, prepared.form)
        return try await response(
            to: consume operation, by: prepared.handler, prepared.form, accept: prepared.accept,
            context.request.audit?.ifLogged)
    }

    private func routedResponse(to context: inout RequestContext) async throws(APIError) -> APIResponse {
        let catalog: ResourceCatalog = registry.resources.current
        switch Endpoint(context.target, catalog) {
        case .resource: break
        case .operators:
            if let response = try await undeleteResponse(to: context) { return response }
            let response = try await operatorPaths?.respond(
                verb: context.target.verb, path: context.target.path, query: context.query)
            return response ?? NonResourceEndpoints.notFound
        case .remote(let api):
            // The other server does the work, and may itself wait for requests to this one.
            context.slot?.release()
            context.place?.reservation = nil
            return await forward(context, to: api)
        case .health: return health(context.target, context.query)
        case .debuggingPage(let page): return try show(page, context.target, context.request)
        case .flowControlPage(let page): return show(page, context.target, context.query)
        case .document where context.target.path == PodResourceMetrics.path && context.target.verb == "get":
            return try await longRequests.run(for: context.caller) { [registry] () throws(APIError) in
                var page = PodResourceMetrics()
                try registry.forEachReadable(CoreV1.Pod.messageType) { page.add(CoreV1.Pod(unchecked: $0)) }
                return NonResourceEndpoints.text(page.text, type: "text/plain; version=0.0.4; charset=utf-8")
            }
        case .document:
            return try await longRequests.run(for: context.caller) { [self, context] () throws(APIError) in
                try nonResourceEndpoints.respond(  // 404, 406
                    context.target, context.request, context.query, metrics, catalog)
            }
        }
        let router = Router(try await registry.catalog(for: context.target, catalog))
        guard router.serves(group: context.target.group) else { return NonResourceEndpoints.notFound }
        let route = try router.route(context.target)  // 404, 405
        context.counted = RequestClass(route, context.target)
        if route.definition.deprecationWarning != nil {
            metrics.record(deprecated: RequestClass(route, context.target))
        }
        let handler = route.handler
        guard handler != .connection else { return try await connect(route, context) }
        let form = try ResponseFormat(context.request, for: route)  // 406
        var operation = try await Operation(  // 400, 413, 415, 422
            route, context.target, by: context.caller, request: context.request, query: context.query)
        context.counted?.add(operation.write)
        context.attach(to: &operation, form)
        return try await response(
            to: consume operation, by: handler, form, accept: context.request.header("accept"),
            context.request.audit?.ifLogged)
    }

    /// Returns the response to an authorized operation.
    private func response(
        to operation: Operation, by handler: OperationHandler, _ form: ResponseFormat, accept: String,
        _ record: AuditRecord?
    ) async throws(APIError) -> APIResponse {
        guard registry.mayTakeLong(operation) else {
            return try await responseHere(to: operation, by: handler, form, accept: accept, record)
        }
        return try await longRequests.run(for: operation.caller, holding: operation.slot) {
            [self] () throws(APIError) in
            try await responseHere(to: operation, by: handler, form, accept: accept, record)
        }
    }

    private func responseHere(
        to operation: Operation, by handler: OperationHandler, _ form: ResponseFormat, accept: String,
        _ record: AuditRecord?
    ) async throws(APIError) -> APIResponse {
        let outcome: Outcome
        do throws(APIError) {
            outcome = try await execute(operation, by: handler, record)  // 4xx, 5xx
        } catch {
            var response = ResponseEncoder.encode(error, accept: accept)
            for text in operation.warnings.shortened { response.warn(text) }
            return response
        }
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

    /// Counts a request whose time was over before it was answered.
    public func recordTimeout(of target: RequestTarget, method: String) {
        metrics.recordTermination(requestClass(of: target, method: method, registry.resources.current), code: 504)
    }

    /// How metrics count a request, also one that was refused before its resource was looked up.
    private func requestClass(of context: RequestContext) -> RequestClass {
        context.counted ?? requestClass(of: context.target, method: context.request.method, registry.resources.current)
    }

    private func requestClass(
        of target: RequestTarget, method: String, _ catalog: ResourceCatalog
    ) -> RequestClass {
        guard target.isResource, let route = try? Router(catalog).route(target) else {
            return RequestClass(path: target.path, method: method)
        }
        return RequestClass(route, target)
    }

    /// Executes an operation for a component of this process. Authentication is skipped; priority and authorization are
    /// not.
    public func execute(_ operation: Operation) async throws(APIError) -> Outcome {
        let slot = try await place(for: operation)
        defer { extendLifetime(slot) }
        var operation = operation
        // A watch here has begun when there is one: its reader may wait for another request.
        if operation.verb != .watch { operation.slot = slot }
        let outcome =
            registry.mayWait(operation)
            ? try await longRequests.run(for: operation.caller, holding: slot) {
                [self, operation] () throws(APIError) in
                try await executeNow(operation)
            }
            : try await executeNow(operation)
        guard case .list(var list) = outcome else { return outcome }
        list.slot = slot
        return .list(list)
    }

    private func executeNow(_ operation: Operation) async throws(APIError) -> Outcome {
        let (target, handler) = (
            operation.target, OperationHandler(operation.type, operation.subresource)
        )
        guard let record = try await beginAudit(of: target, by: operation.caller) else {
            try await permit(target, operation.caller, operation.slot)
            return try await execute(operation, by: handler, nil)
        }
        var operation = operation
        operation.audit = record
        operation.write.wantsJSON = record.hasResponseObject
        let result: Result<Outcome, APIError>
        do throws(APIError) {
            try await authorize(target, operation.caller, record, operation.slot)
            result = .success(try await execute(operation, by: handler, record))
        } catch {
            record.record(error)
            result = .failure(error)
        }
        await record.answer(result)
        return try result.get()
    }

    /// Executes an authorized operation.
    ///
    /// - Parameter record: Gets what the client sent, and the outcome.
    func execute(
        _ operation: Operation, by handler: OperationHandler, _ record: AuditRecord?
    ) async throws(APIError) -> Outcome {
        RequestActivity.trapIfInjected()
        defer { record?.record(patchOf: operation) }
        var outcome: Outcome
        do throws(APIError) {
            switch handler {
            case .registry(let action) where operation.verb == .watch && !operation.list.isInProcess:
                let account: any WatchAccount = try watchMemory.account(for: operation)
                outcome = try await registry.execute(action, operation)
                if case .watch(let session) = outcome { session.charge(to: account) }
            case .registry(let action): outcome = try await registry.execute(action, operation)
            case .resourceMetrics: outcome = try await registry.resourceMetrics(operation)
            case .review: outcome = try await evaluateReview(operation)
            case .placement, .simulation:
                // The advisor has its own limits, and both wait for requests that need seats themselves.
                operation.slot?.pause()
                defer { operation.slot?.resume() }
                outcome = try await handler == .placement ? placement(operation) : simulation(operation)
            // Only an HTTP request has the client's connection.
            case .connection: throw .unknownPath
            }
        } catch {
            record?.record(error)
            throw error
        }
        await record?.record(&outcome, of: operation)
        return outcome
    }
}
