public import Joining
import PKI
import Synchronization

/// Stores the unused join tokens of a cluster for all its members.
public protocol JoinTokenStore: Sendable {
    /// The tokens that this member has received.
    var tokens: [IssuedToken] { get }
    /// - Throws: ``JoinRefusal/notNow(_:)`` if the token cannot be replicated.
    func add(_ token: IssuedToken) async throws(JoinRefusal)
    /// Removes the token permanently for all members.
    ///
    /// - Throws: ``JoinRefusal/unknownToken`` if it is gone; ``JoinRefusal/notNow(_:)``.
    func remove(_ token: IssuedToken) async throws(JoinRefusal)
}

/// The server side of a join. Sends the cluster's secrets to clients that prove knowledge of a token.
public final class JoinServer: Sendable {
    private let secrets: ClusterSecrets
    private let tokenStore: any JoinTokenStore
    private let nowSeconds: @Sendable () -> Int64
    private let admit: @Sendable (JoinRequest, IssuedToken?) async throws(JoinRefusal) -> [UInt8]
    private let tokens: Mutex<JoinTokens>

    /// - Parameters:
    ///   - nowSeconds: The time, in seconds since 1970.
    ///   - admit: Adds the holder of a token as a member, and returns the store's details for it. May be called
    ///     again for a member already added, if the response was lost. The token is nil for the one of
    ///     ``acceptBootstrapToken(_:)``.
    public init(
        secrets: ClusterSecrets, tokenStore: any JoinTokenStore, nowSeconds: @escaping @Sendable () -> Int64,
        admit: @escaping @Sendable (JoinRequest, IssuedToken?) async throws(JoinRefusal) -> [UInt8]
    ) {
        (self.secrets, self.tokenStore, self.nowSeconds, self.admit) = (secrets, tokenStore, nowSeconds, admit)
        tokens = Mutex(JoinTokens(secret: secrets.authorityKeyPEM))
    }

    /// Creates a token that admits a member of that name once, through any member, within `validSeconds`.
    ///
    /// - Throws: ``JoinRefusal/notNow(_:)`` if too many tokens are valid, or the token cannot be replicated.
    public func issueToken(
        for name: String, validSeconds: Int64 = JoinTokens.validSecondsDefault
    ) async throws(JoinRefusal) -> String {
        let (known, now) = (tokenStore.tokens, nowSeconds())
        for token in known where token.isForgotten(nowSeconds: now) { try await tokenStore.remove(token) }
        let random = SecureRandom.bytes(count: JoinTokens.randomByteCount)
        let made = tokens.withLock { tokens in
            tokens.setIssued(known)
            return tokens.issue(
                for: name, random: random, nowSeconds: now, validSeconds: validSeconds
            ).map { ($0, tokens.text(of: $0)) }
        }
        guard let (token, word) = made else { throw .notNow("too many tokens are valid") }
        try await tokenStore.add(token)
        return word
    }

    /// Accepts every client that knows `token`, which is the one that a cluster's first members are started
    /// with.
    public func acceptBootstrapToken(_ token: String) { tokens.withLock { $0.acceptBootstrapToken(token) } }

    func receive(_ message: [UInt8], _ conversation: inout AdmittingMember?) throws(JoinFailure)
        -> AdmittingMember.Action
    {
        let (known, now) = (tokenStore.tokens, nowSeconds())
        let result = tokens.withLock { tokens -> Result<AdmittingMember.Action?, JoinFailure> in
            tokens.setIssued(known)
            do throws(JoinFailure) {
                return .success(try conversation?.receive(message, tokens: &tokens, nowSeconds: now))
            } catch {
                return .failure(error)
            }
        }
        guard let action = try result.get() else { throw .malformed("nobody asked") }
        return action
    }

    /// Marks the token as used before any secret is sent, because another client may present it to another
    /// member. The token is restored if its holder was not admitted.
    func decide(
        _ request: JoinRequest, by token: IssuedToken?
    ) async -> Result<JoinGrant, JoinRefusal> {
        do throws(JoinRefusal) {
            if let token { try await tokenStore.remove(token) }
            do throws(JoinRefusal) {
                return .success(JoinGrant(secrets: secrets, details: try await admit(request, token)))
            } catch {
                if let token { try await tokenStore.add(token) }
                throw error
            }
        } catch {
            return .failure(error)
        }
    }

    func respond(_ decision: Result<JoinGrant, JoinRefusal>, _ conversation: inout AdmittingMember?)
        -> [UInt8]?
    {
        tokens.withLock { conversation?.respond(decision, tokens: &$0) }
    }
}
