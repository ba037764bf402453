import Caching
import Synchronization
import Wire

/// What a token with a valid signature says. Each request checks whether it has expired or is revoked.
final class VerifiedToken: Sendable {
    let claims: ServiceAccountClaims
    let user: UserInfo

    init(_ claims: ServiceAccountClaims) {
        self.claims = claims
        user = claims.user.authenticated
    }
}

/// Caches the claims of tokens with valid signatures, so that the signature of a token in use is not verified again.
final class VerifiedTokens: Sendable {
    private struct State {
        var tokens: BoundedCache<TextKey, VerifiedToken> = BoundedCache(bytesMax: 16 << 20)
        var cleanedUpAt: Timestamp?
    }

    /// Most tokens belong to pods that are gone. Kept until the cache is full, they would let memory grow for days.
    private static let cleanUpInterval: Duration = .seconds(300)

    private let state: Mutex<State> = Mutex(State())

    func token(_ text: String) -> VerifiedToken? { state.withLock { $0.tokens.value(for: TextKey(text)) } }

    func insert(_ token: VerifiedToken, for text: String, now: Timestamp) {
        state.withLock { state in
            if state.cleanedUpAt.map({ (.zero..<Self.cleanUpInterval).contains(now - $0) }) != true {
                state.cleanedUpAt = now
                state.tokens.removeUnused()
            }
            // The claims and the user each repeat most of the text.
            state.tokens.insert(token, for: TextKey(text), bytes: 3 * text.utf8.count)
        }
    }
}
