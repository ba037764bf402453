public import Authentication
import Synchronization
public import Wire

/// Authenticates the tokens of all foreign issuers that are trusted at the moment.
public final class ForeignIssuers: Sendable {
    /// By the issuers' URLs.
    private let tokens: Mutex<[String: OpenIDTokens]>

    /// - Throws: ``IssuerError`` if a URL is none of https://.
    public init(_ issuers: [OpenIDIssuer]) throws(IssuerError) { tokens = Mutex(try Self.tokens(of: issuers)) }

    private static func tokens(of issuers: [OpenIDIssuer]) throws(IssuerError) -> [String: OpenIDTokens] {
        var tokens: [String: OpenIDTokens] = [:]
        for issuer in issuers { tokens[issuer.url] = OpenIDTokens(of: issuer, keys: try HTTPKeySource(issuer).keys) }
        return tokens
    }

    /// Trusts these issuers, and no others, as soon as the keys of all are there.
    ///
    /// - Throws: ``IssuerError`` if one has no keys. Then nothing has changed.
    public func use(_ issuers: [OpenIDIssuer]) async throws(IssuerError) {
        let new = try Self.tokens(of: issuers)
        for tokens in new.values {
            do throws(IssuerError) { try await tokens.fetchKeys() } catch {
                throw IssuerError("the keys of \(tokens.issuer.url) cannot be fetched: \(error)")
            }
        }
        tokens.withLock { $0 = new }
    }

    /// Returns the user whom `token` names; nil if it is none of a trusted issuer.
    public func user(of token: String, now: Timestamp) async throws(Authenticator.Refusal) -> UserInfo? {
        guard let token = IDToken(token), let url = OpenIDIssuer.url(in: token.claims),
            let tokens = tokens.withLock({ $0[url] })
        else { return nil }
        return try await tokens.user(of: token, now: now)
    }
}
