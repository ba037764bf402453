import ByteText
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
///
/// Has two generations. When the young one is full, it replaces the old one, whose tokens are removed. A token that is
/// used moves to the young one.
final class VerifiedTokenCache: Sendable {
    private struct Generations {
        var young: [TextKey: VerifiedToken] = [:]
        var old: [TextKey: VerifiedToken] = [:]
    }

    private let generations = Mutex(Generations())
    /// The maximum for both generations together.
    private let tokensMax: Int
    /// Longer tokens are not kept, so that few of them cannot fill the memory.
    static let tokenBytesMax = 16_384

    init(tokensMax: Int) { self.tokensMax = tokensMax }

    var count: Int { generations.withLock { $0.young.count + $0.old.count } }

    subscript(token: String) -> VerifiedToken? {
        get {
            generations.withLock { generations in
                if let claims = generations.young[token] { return claims }
                guard let claims = generations.old.removeValue(forKey: TextKey(token)) else { return nil }
                insert(token, claims, in: &generations)
                return claims
            }
        }
        set {
            guard let newValue, token.utf8.count <= Self.tokenBytesMax else { return }
            generations.withLock { insert(token, newValue, in: &$0) }
        }
    }

    private func insert(
        _ token: String, _ claims: VerifiedToken, in generations: inout Generations
    ) {
        if generations.young.count >= max(1, tokensMax / 2) {
            generations.old = generations.young
            generations.young = [:]
        }
        generations.young[token] = claims
    }
}
