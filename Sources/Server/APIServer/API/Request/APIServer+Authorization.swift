import APIErrors
import Authentication
import Authorization
import Encodings
import Kubernetes
import Registry
import Threads
import Wire

extension APIServer {
    /// - Throws: 401.
    func authenticate(_ request: RequestContext) async throws(APIError) -> UserInfo {
        switch request.sender?.identity {
        case nil: return request.user
        case .authenticated(let user): return user
        case .credentials(let credentials):
            let now: Timestamp = registry.environment.now()
            let user: UserInfo
            do throws(APIError) {
                user = try await traced(as: request.activity) { () async throws(APIError) in
                    try await authenticator.identity(
                        of: credentials, path: PercentEncoding.decode(request.target.path[...]), now: now)
                }
            } catch {
                request.audit?.refuse(credentials)
                throw error
            }
            if let end = credentials.certificate?.notAfterSeconds {
                metrics.observeCertificate(secondsLeft: end - now.seconds)
            }
            return user
        }
    }

    /// Returns the user that a request may act as: its own, unless it asks for another.
    ///
    /// - Throws: 403 with the reason of the first mode of impersonation.
    func impersonate(_ request: RequestContext) async throws(APIError) -> UserInfo {
        guard let fields = request.sender?.impersonation, !fields.isEmpty,
            let wanted = try Impersonation(headers: fields)
        else { return request.user }
        var problem: APIError?
        for mode in wanted.constrainedModes(for: request.user) {
            do throws(APIError) { try await permit(mode, request) } catch {
                problem = problem ?? error
                continue
            }
            request.audit?.record(impersonated: mode.user, constraint: mode.verb)
            return mode.user
        }
        do throws(APIError) {
            for check in wanted.checks { try await permit(Attributes(check, by: request.user)) }
        } catch { throw problem ?? error }
        request.audit?.record(impersonated: wanted.user, constraint: nil)
        return wanted.user
    }

    private func permit(_ mode: Impersonation.Mode, _ request: RequestContext) async throws(APIError) {
        if !request.opensCall {
            var asked = Attributes(of: request.target, by: request.user)
            asked.verb = "impersonate-on:\(mode.name):\(asked.verb)"
            try await permit(asked)
        }
        if let refusal = mode.refusal {
            throw Attributes(refusal.check, by: request.user).forbidden(reason: refusal.reason)
        }
        for check in mode.checks { try await permit(Attributes(check, by: request.user)) }
    }

    /// Checks that the caller may do this. The audit log has the decision with its reason.
    ///
    /// - Throws: 403; 500 if that could not be decided.
    func authorize(_ request: RequestContext) async throws(APIError) {
        guard !request.opensCall else { return }
        let record: AuditRecord? = request.audit?.ifLogged
        // Building the attributes costs more than the decision.
        guard record != nil || !request.caller.isMaster else { return }
        try await permit(Attributes(of: request.target, by: request.caller), request.slot, record)
    }

    /// - Parameter record: Nil if the decision needs no reason.
    /// - Throws: 403; 500 if that could not be decided; 429 if the user waits for too many decisions of webhooks.
    func permit(_ asked: Attributes, _ slot: (any RequestSlot)? = nil, _ record: AuditRecord? = nil)
        async throws(APIError)
    {
        let (authorizer, policy) = (registry.authorizer, registry.policy.current)
        if record == nil, authorizer.allowsAtOnce(asked, under: policy) { return }
        var call: OutgoingCalls.Call?
        defer { extendLifetime(call) }
        if authorizer.mayWait {
            call = try await registry.outgoing.begin(to: "authorization", by: asked.user, patience: .zero)
        }
        let decision = await authorizer.decision(on: asked, under: policy, pausing: slot)
        record?.record(decision)
        try asked.check(decision)
    }

    /// Evaluates a review, which is not stored.
    func evaluateReview(_ operation: Operation) async throws(APIError) -> Outcome {
        try await Budget.request { () async throws(APIError) in
            let outcome = try await outcome(ofReview: operation)
            try Budget.chargeRequest()
            return outcome
        }
    }

    private func outcome(ofReview operation: Operation) async throws(APIError) -> Outcome {
        guard operation.verb == .create else { throw .methodNotAllowed }
        let registry = operation.batch.map(registry.over) ?? registry
        let review = try await registry.review(in: operation)
        let now = registry.environment.now()
        let answer: Message?
        if let review = AuthenticationV1.TokenReview(review) {
            // A token webhook may itself wait for requests to this server.
            operation.slot?.pause()
            defer { operation.slot?.resume() }
            answer = try await authenticator.evaluate(review, now: now).tree
        } else if let review = AuthenticationV1.SelfSubjectReview(review) {
            answer = operation.caller.evaluate(review, now: now).tree
        } else {
            answer = try AccessReviews(authorizer: registry.authorizer, policy: registry.policy.current)
                .evaluate(review, caller: operation.caller, namespace: operation.namespace ?? "")
        }
        guard let answer else { throw .unknownPath }
        return .tree(answer, status: 201)
    }
}
