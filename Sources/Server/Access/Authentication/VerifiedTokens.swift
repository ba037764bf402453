import ByteText
import Caching
import Synchronization

/// What a token with a valid signature says. Each request checks whether it has expired or is revoked.
final class VerifiedToken: Sendable {
    let claims: ServiceAccountClaims
    let user: UserInfo

    init(_ claims: ServiceAccountClaims) {
        self.claims = claims
        user = claims.user.authenticated
    }
}

/// Caches the claims of tokens with valid signatures, so that each signature is verified once.
final class VerifiedTokens: Sendable {
    private let tokens: Mutex<BoundedCache<TextKey, VerifiedToken>> = Mutex(BoundedCache(bytesMax: 16 << 20))

    func token(_ text: String) -> VerifiedToken? { tokens.withLock { $0.value(for: TextKey(text)) } }

    func insert(_ token: VerifiedToken, for text: String) {
        // The claims and the user each repeat most of the text.
        tokens.withLock { $0.insert(token, for: TextKey(text), bytes: 3 * text.utf8.count) }
    }
}
