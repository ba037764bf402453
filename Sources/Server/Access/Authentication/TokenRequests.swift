public import APIErrors
public import Kubernetes
public import Wire

/// How long service account tokens are valid.
public struct TokenLifetime: Hashable, Sendable {
    /// The longest lifetime; longer requests are reduced to it. Nil for no limit.
    public var secondsMax: Int?
    /// Whether the tokens that every pod gets are valid for a year, also above the limit.
    public var isExtendedInPods: Bool

    public init(secondsMax: Int? = nil, isExtendedInPods: Bool = true) {
        self.secondsMax = secondsMax
        self.isExtendedInPods = isExtendedInPods
    }
}

/// Issues tokens for service accounts: the subresource `serviceaccounts/token`.
public struct TokenRequests: Sendable {
    public let issuer: String
    /// The audiences of a token if the request has none.
    public let audiences: [String]
    public let lifetime: TokenLifetime
    private let sign: @Sendable (Value) throws -> String

    public static let lifetimeSecondsDefault = 3600
    static let lifetimeSecondsMin = 600

    /// - Parameter sign: Returns a compact JWT with the given payload.
    public init(
        issuer: String, audiences: [String], lifetime: TokenLifetime = TokenLifetime(),
        sign: @escaping @Sendable (Value) throws -> String
    ) {
        self.issuer = issuer
        self.audiences = audiences
        self.lifetime = lifetime
        self.sign = sign
    }

    /// The object that a request binds its token to.
    public struct BoundObject: Hashable, Sendable {
        public let what: ServiceAccountTokens.Bound
        public let name: String
        /// Empty if the request has no uid.
        public let uid: String
    }

    /// The stored objects that a token is bound to.
    public struct Binding: Sendable {
        public var pod: CoreV1.Pod?
        public var secret: MetaV1.ObjectMeta?
        public var node: MetaV1.ObjectMeta?

        public init(
            pod: CoreV1.Pod? = nil, secret: MetaV1.ObjectMeta? = nil,
            node: MetaV1.ObjectMeta? = nil
        ) {
            self.pod = pod
            self.secret = secret
            self.node = node
        }
    }

    /// Returns the request with the account's metadata, and with defaults.
    ///
    /// - Throws: 422 if it has another account's name or an expiration out of bounds; 409 if it has another uid, as a
    ///   client has that knows an earlier account of this name.
    public func completed(
        _ request: AuthenticationV1.TokenRequest, for account: MetaV1.ObjectMeta, now: Timestamp
    ) throws(APIError) -> AuthenticationV1.TokenRequest {
        let (name, uid) = (request.metadata.name, request.metadata.uid)
        guard name.isEmpty || name == account.name else {
            let problem = "Invalid value: \(name.quoted): must match the service account name if specified"
            let cause = APIError.Cause(reason: "FieldValueInvalid", message: problem, field: "metadata.name")
            throw .invalid(GroupKind(AuthenticationV1.TokenRequest.messageType), account.name, causes: [cause])
        }
        guard uid.isEmpty || uid == account.uid else {
            throw .conflict(
                GroupResource(group: "authentication.k8s.io", resource: "TokenRequest"), account.name,
                because: "the UID in the token request (\(uid)) does not match the UID of the service account "
                    + "(\(account.uid))")
        }
        var request = request
        request.metadata.name = account.name
        request.metadata.namespace = account.namespace
        request.metadata.uid = account.uid
        request.metadata.creationTimestamp = Timestamp(seconds: now.seconds)
        if request.spec.audiences.isEmpty { request.spec.audiences = audiences }
        let seconds = request.spec.expirationSeconds ?? Self.lifetimeSecondsDefault
        request.spec.expirationSeconds = seconds
        request.status = AuthenticationV1.TokenRequestStatus()
        try check(lifetimeSeconds: seconds)
        return request
    }

    /// Returns the object that a request binds its token to, for the caller to look up; nil if there is none.
    ///
    /// - Throws: 400 for objects of another kind.
    public func boundObject(
        of request: AuthenticationV1.TokenRequest
    ) throws(APIError) -> BoundObject? {
        guard let reference = request.spec.boundObjectRef else { return nil }
        let what: ServiceAccountTokens.Bound =
            switch (reference.apiVersion, reference.kind) {
            case ("v1", "Pod"): .pod
            case ("v1", "Secret"): .secret
            case ("v1", "Node"): .node
            default: throw .badRequest("cannot bind token to object of type \(reference.typeName)")
            }
        return BoundObject(what: what, name: reference.name, uid: reference.uid)
    }

    private func check(lifetimeSeconds seconds: Int) throws(APIError) {
        let fault: String? =
            if seconds < Self.lifetimeSecondsMin {
                "may not specify a duration less than 10 minutes"
            } else if seconds > 1 << 32 {
                "may not specify a duration larger than 2^32 seconds"
            } else {
                nil
            }
        guard let fault else { return }
        let cause = APIError.Cause(
            reason: "FieldValueInvalid", message: "Invalid value: \(seconds): \(fault)",
            field: "spec.expirationSeconds")
        throw .invalid(GroupKind(AuthenticationV1.TokenRequest.messageType), "", causes: [cause])
    }

    /// Issues the token and returns the response.
    ///
    /// - Parameters:
    ///   - request: As ``completed(_:for:now:)`` returns it.
    ///   - binding: The object of ``boundObject(of:)``; for a pod also its node, if it has one.
    ///   - id: A random UUID, which identifies the token in the audit log.
    /// - Throws: 409 if the bound object has another uid, 400 if a pod has another service account, 500 if signing
    ///   fails.
    public func issue(
        _ request: AuthenticationV1.TokenRequest, for account: MetaV1.ObjectMeta,
        binding: Binding = Binding(), now: Timestamp, id: String
    ) throws(APIError) -> AuthenticationV1.TokenRequest {
        try check(binding, of: request, for: account)
        var answer = request
        let asked = request.spec.expirationSeconds ?? Self.lifetimeSecondsDefault
        let seconds = min(asked, lifetime.secondsMax ?? asked)
        answer.spec.expirationSeconds = seconds
        let claims = claims(
            account, binding, audiences: answer.spec.audiences,
            lifetimeSeconds: Int64(seconds), now: now, id: id)
        answer.status.expirationTimestamp = Timestamp(seconds: now.seconds + Int64(seconds))
        do {
            answer.status.token = try sign(claims.payload)
        } catch {
            throw .internalError("failed to generate token: \(error)")
        }
        return answer
    }

    private func check(
        _ binding: Binding, of request: AuthenticationV1.TokenRequest,
        for account: MetaV1.ObjectMeta
    ) throws(APIError) {
        guard let reference = request.spec.boundObjectRef else { return }
        if reference.kind == "Pod", let pod = binding.pod,
            pod.spec.serviceAccountName != account.name
        {
            throw .badRequest(
                "cannot bind token for serviceaccount \(account.name.quoted) to pod "
                    + "running with different serviceaccount name.")
        }
        let uid =
            switch reference.kind {
            case "Pod": binding.pod?.metadata.uid
            case "Secret": binding.secret?.uid
            default: binding.node?.uid
            }
        guard let uid, !reference.uid.isEmpty, reference.uid != uid else { return }
        throw .conflict(
            GroupResource(resource: reference.kind), reference.name,
            because:
                "the UID in the bound object reference (\(reference.uid)) does not match the UID "
                + "in record. The object might have been deleted and then recreated")
    }

    private func claims(
        _ account: MetaV1.ObjectMeta, _ binding: Binding, audiences: [String],
        lifetimeSeconds: Int64, now: Timestamp, id: String
    ) -> ServiceAccountClaims {
        var claims = ServiceAccountClaims()
        claims.issuer = issuer
        claims.audiences = audiences
        claims.id = id
        claims.issuedAt = now.seconds
        claims.notBefore = now.seconds
        claims.expiresAt = now.seconds + lifetimeSeconds
        claims.namespace = account.namespace
        claims.account = .init(name: account.name, uid: account.uid)
        claims.pod = binding.pod.map { .init(name: $0.metadata.name, uid: $0.metadata.uid) }
        claims.secret = binding.secret.map { .init(name: $0.name, uid: $0.uid) }
        claims.node = binding.node.map { .init(name: $0.name, uid: $0.uid) }
        if let pod = binding.pod, claims.node == nil, !pod.spec.nodeName.isEmpty {
            claims.node = .init(name: pod.spec.nodeName, uid: "")
        }
        extendForOldClients(&claims, lifetimeSeconds: lifetimeSeconds)
        return claims
    }

    /// The default lifetime of pods' projected tokens, which identifies requests for them.
    private static let projectedLifetimeSeconds: Int64 = 3607
    private static let extendedLifetimeSeconds: Int64 = 365 * 24 * 3600

    /// Extends tokens in pods to a year, since old client libraries never read a renewed one.
    private func extendForOldClients(
        _ claims: inout ServiceAccountClaims, lifetimeSeconds: Int64
    ) {
        guard lifetime.isExtendedInPods, lifetimeSeconds == Self.projectedLifetimeSeconds, claims.pod != nil,
            claims.audiences.allSatisfy({ audiences.contains($0) })
        else { return }
        claims.warnsAfter = claims.expiresAt
        claims.expiresAt = claims.issuedAt + Self.extendedLifetimeSeconds
    }
}

extension AuthenticationV1.BoundObjectReference {
    /// `apps/v1, Kind=Deployment`; core's group is empty: `/v1, Kind=Pod`.
    fileprivate var typeName: String {
        let groupVersion = apiVersion.contains("/") ? apiVersion : "/\(apiVersion)"
        return "\(groupVersion), Kind=\(kind)"
    }
}
