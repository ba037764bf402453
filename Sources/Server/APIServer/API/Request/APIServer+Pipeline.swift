import APIErrors
import Authentication
import Authorization
import Crashes
import Registry
import StoreCore
import Threads

/// What an authorized request asks for.
enum Work<Answer: Sendable> {
    /// An operation on objects, and how its outcome is sent.
    case operation(Operation, OperationHandler, encode: @Sendable (Outcome, Operation) async throws(APIError) -> Answer)
    /// Anything else, such as a document or a connection to a pod.
    case other((inout RequestContext) async throws(APIError) -> Answer)
}

extension APIServer {
    /// Takes a request through every step. HTTP, the bulk service and the components of this process only decode and
    /// encode. They also complete the audit record, when the last byte of the response is sent.
    ///
    /// - Parameter decode: Reads the request's parameters and its body, which only an authorized request may make it do.
    func process<Answer: Sendable>(
        _ request: inout RequestContext, decode: (inout RequestContext) async throws(APIError) -> Work<Answer>
    ) async -> Result<Answer, APIError> {
        request.audit = audit.map { AuditRecord($0, of: request, registry.environment) }
        let result: Result<Answer, APIError>
        do throws(APIError) {
            request.user = try await authenticate(request)  // 401
            try await request.audit?.begin(by: request.user)
            request.caller = try await impersonate(request)  // 403
            try await admit(&request)  // 429
            let answer: Answer = try await traced(as: request.activity) { () async throws(APIError) -> Answer in
                let authorizedAt: Revision? = request.mayOutliveRights ? registry.storage.revision : nil
                try await authorize(request)  // 403
                switch try await decode(&request) {  // 4xx
                case .other(let respond):
                    request.authorizedAt = authorizedAt
                    return try await respond(&request)
                case .operation(var operation, let handler, let encode):
                    operation.authorizedAt = authorizedAt
                    let record: AuditRecord? = request.attach(to: &operation)
                    request.loggedWrite = writes?.begin(&operation, of: request)
                    let fault: InjectedFaults.Effect? = try faults?.inject(into: &operation, of: request)  // 429, 5xx
                    if request.mayDefer, fault == nil, handler == .registry(.objects) {
                        request.deferred = DeferredWrite(of: operation)
                        operation.deferred = request.deferred
                    }
                    return try await onSuitableThread(operation, isCrowded: request.isCrowded, on: request.threads) {
                        [self] (operation) async throws(APIError) in
                        let outcome: Outcome = try await execute(operation, by: handler, record)  // 4xx, 5xx
                        try fault?(outcome)
                        return try await encode(outcome, operation)
                    }
                }
            }
            result = .success(answer)
        } catch { result = .failure(error) }
        if !request.isDeferred { conclude(request, result) }
        return result
    }

    /// Gives the audit record and the write log the result of a request. Called once for each request.
    func conclude<Answer>(_ request: RequestContext, _ result: Result<Answer, APIError>) {
        switch result {
        case .success(let answer):
            // A request for a group that is not served gets a response, not an error.
            writes?.end(
                request.loggedWrite, of: request,
                error: (answer as? APIResponse)?.status == 404 ? APIError.unknownPath : nil, registry)
        case .failure(let error):
            writes?.end(request.loggedWrite, of: request, error: error, registry)
            // As in Kubernetes, a request without a seat has only a code.
            if error.trigger != .flowControl { request.audit?.record(error) }
        }
    }

    /// Runs `work` so that the log names the request if the process dies meanwhile.
    func traced<Value>(
        as activity: RequestActivity?, _ work: () async throws(APIError) -> Value
    ) async throws(APIError) -> Value {
        guard let activity else { return try await work() }
        return try await activity.run(work)
    }

    /// - Parameter threads: Those that the request runs on already, if any.
    func onSuitableThread<Answer: Sendable>(
        _ operation: Operation, isCrowded: Bool, on threads: UserThreads?,
        _ work: @escaping @Sendable (Operation) async throws(APIError) -> Answer
    ) async throws(APIError) -> Answer {
        if let threads {
            return try await HeldResources.holding(seats: operation.slot, threads: threads) {
                () async -> Result<Answer, APIError> in
                do throws(APIError) { return .success(try await work(operation)) } catch { return .failure(error) }
            }.get()
        }
        // A component has no connection whose thread it could keep from others.
        guard
            isCrowded
                || (operation.channel == .component ? registry.mayWait(operation) : registry.mayTakeLong(operation))
        else {
            return try await work(operation)
        }
        return try await longRequests.run(for: operation.caller, holding: operation.slot) { () async throws(APIError) in
            try await work(operation)
        }
    }

    /// - Parameter record: Gets what the client sent, and the outcome unless that is provisional.
    func execute(
        _ operation: Operation, by handler: OperationHandler, _ record: AuditRecord?
    ) async throws(APIError) -> Outcome {
        defer { record?.record(patchOf: operation) }
        var outcome: Outcome
        if let pending = PendingWrites.current, !pending.isEmpty {
            outcome = try await pending.execute(operation) { () async throws(APIError) in
                try await dispatch(operation, to: handler)
            }
        } else {
            outcome = try await dispatch(operation, to: handler)
        }
        if operation.deferred?.isTaken != true { await record?.record(&outcome, of: operation) }
        return outcome
    }

    private func dispatch(_ operation: Operation, to handler: OperationHandler) async throws(APIError) -> Outcome {
        RequestActivity.trapIfInjected()
        let outcome: Outcome
        switch handler {
        case .registry(let action) where operation.verb == .watch && operation.channel != .component:
            let account: any WatchAccount = try watchMemory.account(for: operation)
            outcome = try await registry.execute(action, operation)
            if case .watch(let session) = outcome { session.charge(to: account) }
        case .registry(let action) where operation.write.requestID?.rejection != nil:
            outcome = try await registry.executeOncePerDelivery(action, operation)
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
        return outcome
    }

    /// Looks up the resource of a request, and notes how metrics count it.
    ///
    /// - Throws: 404, 405.
    func route(_ request: inout RequestContext, by router: Router) throws(APIError) -> Router.Route {
        let route: Router.Route = try router.route(request.target)
        let counted = RequestClass(route, request.target)
        request.counted = counted
        if route.definition.deprecationWarning != nil { metrics.record(deprecated: counted) }
        return route
    }

    /// Counts a request when the result is released. Nil for a request that metrics leave out.
    func observe(_ request: RequestContext, code: Int) -> Metrics.Observation? {
        request.arrival.map { metrics.observe(requestClass(of: request), code: code, since: $0) }
    }

    /// How metrics count a request, also one that was refused before its resource was looked up.
    func requestClass(of request: RequestContext) -> RequestClass {
        request.counted ?? requestClass(of: request.target, method: request.method)
    }

    func requestClass(of target: RequestTarget, method: String) -> RequestClass {
        guard target.isResource, let route = try? Router(registry.resources.current).route(target) else {
            return RequestClass(path: target.path, method: method)
        }
        return RequestClass(route, target)
    }
}
