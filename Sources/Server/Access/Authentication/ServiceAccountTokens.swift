import APIErrors
public import Wire

/// Authenticates the tokens of service accounts.
public struct ServiceAccountTokens: Sendable {
    /// The objects that a token may depend on.
    public enum Bound: Hashable, Sendable { case serviceAccount, secret, pod, node }

    /// The properties of such an object that authentication needs.
    public struct Found: Sendable {
        public var uid: String
        public var deletedAt: Timestamp?
        /// The value of a secret's key `token`.
        public var token: [UInt8]
        /// The labels of a secret.
        public var labels: [String: String]
        /// A secret's generation, which no update changes. An undelete keeps the secret's UID, and sets this to the
        /// time in seconds since 1970: tokens that were bound to the secret until then stay revoked.
        public var revokedThrough: Int64 = 0

        public init(
            uid: String, deletedAt: Timestamp? = nil, token: [UInt8] = [], labels: [String: String] = [:]
        ) {
            self.uid = uid
            self.deletedAt = deletedAt
            self.token = token
            self.labels = labels
        }
    }

    /// Returns an object by namespace (empty for nodes) and name; nil if it does not exist.
    public typealias Lookup =
        @Sendable (_ what: Bound, _ namespace: String, _ name: String) async throws -> Found?
    /// Records the day, such as `2026-12-21`, on which a secret's token was used.
    public typealias RecordUse = @Sendable (_ namespace: String, _ secret: String, _ day: String) -> Void
    /// Returns the payload of a compact JWT that one of the server's keys signed; nil for any other text.
    public typealias Verify = @Sendable (_ token: String) -> Value?

    /// The accepted issuers. New tokens have the first one.
    public let issuers: [String]
    /// The audiences of tokens without an audience.
    public let audiences: [String]
    private let verify: Verify
    private let lookup: Lookup
    private let recordUse: RecordUse
    private let verified: VerifiedTokens = VerifiedTokens()

    public init(
        issuers: [String], audiences: [String],
        verify: @escaping Verify, lookup: @escaping Lookup, recordUse: @escaping RecordUse = { _, _, _ in }
    ) {
        self.issuers = issuers
        self.audiences = audiences
        self.verify = verify
        self.lookup = lookup
        self.recordUse = recordUse
    }

    /// Returns the user of `token`, or nil if it is not a service account's token of this server.
    func bearer(
        of token: String, for wanted: [String], now: Timestamp
    ) async throws(Authenticator.Refusal) -> Authenticator.Bearer? {
        guard let known = verified(token, now: now) else { return nil }
        let claims: ServiceAccountClaims = known.claims
        let own = claims.audiences.isEmpty ? audiences : claims.audiences
        let shared = own == wanted ? own : own.filter(TextSet(wanted).contains)
        if shared.isEmpty, !audiences.isEmpty {
            throw refusal(
                "token audiences \(own.quotedList) is invalid for the target audiences "
                    + wanted.quotedList)
        }
        try checkTimes(of: claims, now: now)
        try await checkObjects(of: claims, token: token, now: now)
        return Authenticator.Bearer(user: known.user, audiences: shared)
    }

    /// Returns the claims of a token that this server signed.
    private func verified(_ token: String, now: Timestamp) -> VerifiedToken? {
        if let known = verified.token(token) { return known }
        guard let payload = verify(token), let claims = ServiceAccountClaims(payload),
            claims.isLegacy || issuers.contains(claims.issuer)
        else { return nil }
        let known = VerifiedToken(claims)
        verified.insert(known, for: token, now: now)
        return known
    }

    /// The allowed difference between clocks. It extends the validity of a token at both ends, and that of the objects
    /// that the token depends on.
    private static let clockLeewaySeconds: Int64 = 60

    private func checkTimes(
        of claims: ServiceAccountClaims, now: Timestamp
    ) throws(Authenticator.Refusal) {
        guard let expiresAt = claims.expiresAt else {
            if claims.isLegacy { return }
            throw refusal("service account token has no expiration")
        }
        let latest = now.seconds + Self.clockLeewaySeconds
        if let notBefore = claims.notBefore, latest < notBefore {
            throw refusal("service account token is not valid yet")
        }
        if now.seconds - Self.clockLeewaySeconds > expiresAt {
            throw refusal("service account token has expired")
        }
        if latest < claims.issuedAt {
            throw refusal("service account token is issued in the future")
        }
    }

    /// Checks that the account and the objects that the token is bound to still exist.
    private func checkObjects(
        of claims: ServiceAccountClaims, token: String, now: Timestamp
    ) async throws(Authenticator.Refusal) {
        let account = claims.account
        guard let found = try await find(.serviceAccount, claims.namespace, account.name, now: now)
        else {
            throw refusal(
                "service account \(claims.namespace)/\(account.name) has been deleted")
        }
        guard found.uid == account.uid else {
            throw refusal(
                "service account UID (\(found.uid)) does not match claim "
                    + "(\(account.uid))")
        }
        try await check(claims.secret, .secret, in: claims, token: token, now: now)
        try await check(claims.pod, .pod, in: claims, token: token, now: now)
        // a pod's token contains the pod's node without being bound to it
        if claims.pod == nil {
            try await check(claims.node, .node, in: claims, token: token, now: now)
        }
    }

    private func check(
        _ bound: ServiceAccountClaims.Reference?, _ what: Bound, in claims: ServiceAccountClaims,
        token: String, now: Timestamp
    ) async throws(Authenticator.Refusal) {
        guard let bound else { return }
        let namespace = what == .node ? "" : claims.namespace
        guard let found = try await find(what, namespace, bound.name, now: now) else {
            throw refusal("service account token has been invalidated")
        }
        if claims.isLegacy, what == .secret {
            let stored = String(decoding: found.token, as: UTF8.self)
            guard stored.equalsInConstantTime(token) else {
                throw refusal("service account token does not match server's copy")
            }
            try checkUse(of: bound.name, found.labels, in: claims, now: now)
        } else if what == .secret, found.uid == bound.uid, found.revokedThrough >= max(1, claims.issuedAt) {
            throw refusal("service account token has been invalidated")
        } else if found.uid != bound.uid {
            throw refusal(
                "\(what) UID (\(found.uid)) does not match service account "
                    + "\(what) ref claim (\(bound.uid))")
        }
    }

    private static let lastUsedLabel = "kubernetes.io/legacy-token-last-used"
    private static let invalidLabel = "kubernetes.io/legacy-token-invalid-since"

    /// Records the use of a secret's token once a day, and refuses the token if the cleaner has made it invalid.
    private func checkUse(
        of secret: String, _ labels: [String: String], in claims: ServiceAccountClaims, now: Timestamp
    ) throws(Authenticator.Refusal) {
        let days = [now, now + .seconds(24 * 3600)].map { String($0.rfc3339.prefix(10)) }
        // The clock of another member may be a day ahead.
        if !days.contains(labels[Self.lastUsedLabel] ?? "") { recordUse(claims.namespace, secret, days[0]) }
        guard labels[Self.invalidLabel, default: ""].isEmpty else {
            throw refusal(
                """
                the token in secret \(claims.namespace)/\(secret) for service account \(claims.namespace)/\
                \(claims.account.name) has been marked invalid. Use tokens from the TokenRequest API or manually created \
                secret-based tokens, or remove the '\(Self.invalidLabel)' label from the secret to temporarily allow \
                use of this token
                """)
        }
    }

    private func find(
        _ what: Bound, _ namespace: String, _ name: String, now: Timestamp
    ) async throws(Authenticator.Refusal) -> Found? {
        let found: Found?
        do {
            found = try await lookup(what, namespace, name)
        } catch {
            throw refusal("\(what) \(name) cannot be read: \(error)")
        }
        guard let deletedAt = found?.deletedAt else { return found }
        return deletedAt.seconds < now.seconds - Self.clockLeewaySeconds ? nil : found
    }

    private func refusal(_ message: String) -> Authenticator.Refusal {
        Authenticator.Refusal(message: message)
    }
}

extension ServiceAccountClaims {
    /// The user that the claims authenticate.
    var user: UserInfo {
        var extra: [String: [String]] = [:]
        if !id.isEmpty { extra[UserInfo.ExtraKey.credentialID] = ["JTI=\(id)"] }
        if let pod, !pod.uid.isEmpty {
            extra[UserInfo.ExtraKey.podName] = [pod.name]
            extra[UserInfo.ExtraKey.podUID] = [pod.uid]
        }
        if let node {
            extra[UserInfo.ExtraKey.nodeName] = [node.name]
            if !node.uid.isEmpty { extra[UserInfo.ExtraKey.nodeUID] = [node.uid] }
        }
        return .serviceAccount(
            namespace: namespace, name: account.name, uid: account.uid, extra: extra)
    }
}

extension [String] {
    /// The strings in brackets and quotes, as Go's `%q` writes a slice.
    public var quotedList: String { "[\(map(\.quoted).joined(separator: " "))]" }
}
