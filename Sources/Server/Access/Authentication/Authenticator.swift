public import APIErrors
public import Wire

/// Authenticates requests by what a front proxy says, by client certificate, then by bearer token, then as anonymous.
public struct Authenticator: Sendable {
    public let tokens: StaticTokens
    public let serviceAccounts: ServiceAccountTokens?
    /// Nil if bootstrap tokens are not accepted.
    let bootstrapSecrets: BootstrapSecrets?
    /// Nil if no foreign issuer is trusted.
    let foreignUsers: ForeignUsers?
    /// Whether requests without credentials have the user `system:anonymous`.
    public let allowsAnonymous: Bool
    /// The only paths that such requests may have; empty for any.
    let anonymousPaths: Set<String>
    /// The audiences of this server. Tokens without an audience are valid for all of them.
    public let audiences: [String]

    public init(
        bootstrapSecrets: BootstrapSecrets? = nil, tokens: StaticTokens = StaticTokens(),
        serviceAccounts: ServiceAccountTokens? = nil, foreignUsers: ForeignUsers? = nil,
        allowsAnonymous: Bool = true, anonymousPaths: Set<String> = [], audiences: [String] = []
    ) {
        self.tokens = tokens
        self.serviceAccounts = serviceAccounts
        self.bootstrapSecrets = bootstrapSecrets
        self.foreignUsers = foreignUsers
        self.allowsAnonymous = allowsAnonymous
        self.anonymousPaths = anonymousPaths
        self.audiences = audiences
    }

    /// Returns the user that `credentials` authenticate.
    ///
    /// An invalid certificate or token fails the request even if anonymous requests are allowed, unless the other
    /// credential is valid.
    ///
    /// - Parameter path: The decoded path of the request, which matters if only some are open to everybody.
    /// - Throws: ``APIError/unauthorized``.
    /// - Complexity: O(1) for certificates and known tokens; a new JWT costs a verification.
    public func identity(
        of credentials: Credentials, path: @autoclosure () -> String = "", now: Timestamp
    ) async throws(APIError) -> UserInfo {
        if let user = credentials.proxiedUser ?? credentials.certifiedUser { return user }
        if let token = credentials.bearerToken {
            switch await bearer(of: token, for: audiences, now: now) {
            case .success(let bearer): return bearer.user
            case .failure: throw .unauthorized
            }
        }
        guard allowsAnonymous, anonymousPaths.isEmpty || anonymousPaths.contains(path()),
            !credentials.hasRefusedCertificate, credentials.certificate?.isAmbiguous != true
        else { throw .unauthorized }
        return .anonymous
    }

    /// A token's user, and the requested audiences that the token is valid for.
    public struct Bearer: Sendable {
        public let user: UserInfo
        public let audiences: [String]
    }

    /// Why a token is invalid, as text for a TokenReview.
    public struct Refusal: Error, Hashable, Sendable {
        public let message: String

        public init(message: String) { self.message = message }
    }

    /// Returns the user whom a token of a foreign issuer names; nil for tokens of others. May wait for the issuer.
    public typealias ForeignUsers = @Sendable (_ token: String, _ now: Timestamp) async throws(Refusal) -> UserInfo?

    /// Returns the user of `token` if the token is valid for one of the `wanted` audiences.
    public func bearer(
        of token: String, for wanted: [String], now: Timestamp
    ) async -> Result<Bearer, Refusal> {
        // Only service accounts' tokens have audiences of this server. Others are valid for all of them.
        let shared = wanted == audiences ? wanted : audiences.filter(wanted.contains)
        let isForThisServer = audiences.isEmpty || !shared.isEmpty
        if isForThisServer {
            do throws(Refusal) {
                var user = tokens.user(of: token)
                if user == nil { user = try await bootstrapUser(of: token, now: now)?.authenticated }
                if let user { return .success(Bearer(user: user, audiences: shared)) }
            } catch { return .failure(error) }
        }
        do throws(Refusal) {
            if let bearer = try await serviceAccounts?.bearer(of: token, for: wanted, now: now) {
                return .success(bearer)
            }
            // Last, since the issuer may be slow.
            if isForThisServer, let user = try await foreignUsers?(token, now) {
                return .success(Bearer(user: user.authenticated, audiences: shared))
            }
            return .failure(.invalid)
        } catch {
            return .failure(Refusal(message: "[\(Refusal.invalid.message), \(error.message)]"))
        }
    }
}

extension Authenticator.Refusal {
    static let invalid = Authenticator.Refusal(message: "invalid bearer token")
}
