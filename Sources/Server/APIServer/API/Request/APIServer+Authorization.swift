public import APIErrors
public import Authentication
import Authorization
import Encodings
import Kubernetes
import Registry
import Threads
import Wire

extension APIServer {
    /// Returns the user of a request, or the user that it is allowed to impersonate.
    ///
    /// - Throws: 401, or 403 for an impersonation that is not allowed.
    public func identity(of request: APIRequest) async throws(APIError) -> UserInfo {
        try await identity(of: request, path: PercentEncoding.decode(request.path), request.impersonation)
    }

    /// - Parameter path: The decoded path of the request.
    func identity(
        of request: APIRequest, path: String, _ impersonation: [(name: String, value: String)]
    ) async throws(APIError) -> UserInfo {
        let caller: UserInfo
        do throws(APIError) {
            caller = try await authenticator.identity(
                of: request.credentials, path: path, now: registry.environment.now())
        } catch {
            request.audit?.refuse(request.credentials)
            throw error
        }
        try await request.audit?.begin(by: caller)
        guard !impersonation.isEmpty, let wanted = try Impersonation(headers: impersonation) else { return caller }
        let (user, constraint) = try await impersonated(wanted, by: caller, request)
        request.audit?.record(impersonated: user, constraint: constraint)
        return user
    }

    /// Returns the impersonated user, and the verb of the mode that allows it if that is for certain requests only.
    ///
    /// - Throws: 403 with the reason of the first mode.
    private func impersonated(
        _ wanted: Impersonation, by caller: UserInfo, _ request: APIRequest
    ) async throws(APIError) -> (UserInfo, constraint: String?) {
        let target = RequestTarget(
            method: request.method, path: String(request.path), query: QueryParameters(request.query))
        var problem: APIError?
        for mode in wanted.constrainedModes(for: caller) {
            guard let found = await self.problem(of: mode, target, caller) else { return (mode.user, mode.verb) }
            problem = problem ?? found
        }
        do throws(APIError) {
            for check in wanted.checks { try await permit(Attributes(check, by: caller)) }
        } catch { throw problem ?? error }
        return (wanted.user, nil)
    }

    /// Returns why the caller may not impersonate a user in a mode.
    private func problem(
        of mode: Impersonation.Mode, _ target: RequestTarget, _ caller: UserInfo
    ) async -> APIError? {
        var asked = Attributes(of: target, by: caller)
        asked.verb = "impersonate-on:\(mode.name):\(asked.verb)"
        do throws(APIError) {
            try await permit(asked)
            if let refusal = mode.refusal {
                throw Attributes(refusal.check, by: caller).forbidden(reason: refusal.reason)
            }
            for check in mode.checks { try await permit(Attributes(check, by: caller)) }
            return nil
        } catch { return error }
    }

    /// Checks that the caller may do this. The audit log has the decision with its reason.
    ///
    /// - Parameter record: Nil if the request is not logged, so that no reason is needed.
    /// - Throws: 403; 500 if that could not be decided.
    func authorize(
        _ target: RequestTarget, _ caller: UserInfo, _ record: AuditRecord?, _ slot: (any RequestSlot)?
    ) async throws(APIError) {
        guard let record else { return try await permit(target, caller, slot) }
        let asked = Attributes(of: target, by: caller)
        let decision = await registry.authorizer.decision(on: asked, under: registry.policy.current, pausing: slot)
        record.record(decision)
        try asked.check(decision)
    }

    /// - Throws: 403; 500 if that could not be decided.
    func permit(_ target: RequestTarget, _ caller: UserInfo, _ slot: (any RequestSlot)?) async throws(APIError) {
        // Building the attributes costs more than the decision.
        guard !caller.isMaster else { return }
        try await permit(Attributes(of: target, by: caller), slot)
    }

    private func permit(_ asked: Attributes, _ slot: (any RequestSlot)? = nil) async throws(APIError) {
        let (authorizer, policy) = (registry.authorizer, registry.policy.current)
        if authorizer.allowsAtOnce(asked, under: policy) { return }
        try asked.check(await authorizer.decision(on: asked, under: policy, pausing: slot))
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
        var sent = try registry.decode(operation)
        await registry.recordOwners(of: &sent, replacing: nil, operation)
        let review = try await registry.admitted(sent: sent, operation)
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

extension APIRequest {
    var impersonation: [(name: String, value: String)] {
        headers.fields(prefix: "impersonate-")
    }
}
