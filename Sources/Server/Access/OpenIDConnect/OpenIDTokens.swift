public import Authentication
import Logging
import PKI
public import Wire

/// Authenticates the tokens of one foreign issuer.
public struct OpenIDTokens: Sendable {
    let issuer: OpenIDIssuer
    private let keys: FetchedKeys

    /// - Parameter keys: Fetches the issuer's keys.
    public init(of issuer: OpenIDIssuer, keys: @escaping KeySource) {
        self.issuer = issuer
        self.keys = FetchedKeys(of: issuer.url, source: keys)
    }

    /// Returns the user whom `token` names; nil if it is no token of this issuer.
    ///
    /// Waits for the issuer only if no known key has signed the token.
    public func user(of text: String, now: Timestamp) async throws(Authenticator.Refusal) -> UserInfo? {
        guard let token = IDToken(text), OpenIDIssuer.url(in: token.claims) == issuer.url else { return nil }
        return try await user(of: token, now: now)
    }

    /// Fetches the issuer's keys, so that no token waits for them.
    ///
    /// - Throws: ``IssuerError`` if they are not there.
    func fetchKeys() async throws(IssuerError) {
        if let problem = await keys.afterFetch().problem { throw problem }
    }

    func user(of token: IDToken, now: Timestamp) async throws(Authenticator.Refusal) -> UserInfo {
        guard let algorithm = TokenAlgorithm(rawValue: token.algorithm), issuer.algorithms.contains(algorithm) else {
            throw Authenticator.Refusal(
                "id token signed with unsupported algorithm, expected \(issuer.algorithms.map(\.rawValue).quotedList)"
                    + " got \(token.algorithm.debugDescription)")
        }
        guard await keys.current.keys.verify(token, by: algorithm) else {
            let latest = await keys.afterFetch()
            guard latest.keys.verify(token, by: algorithm) else {
                throw Authenticator.Refusal(
                    latest.problem.map { "the issuer's keys are not known: \($0)" }
                        ?? "failed to verify signature: no key of the issuer has made it")
            }
            return try issuer.user(of: token.claims, now: now)
        }
        await keys.refreshIfOld()
        return try issuer.user(of: token.claims, now: now)
    }
}

/// Fetches the keys of an issuer.
public typealias KeySource = @Sendable () async -> Result<IssuerKeys, IssuerError>

/// Keeps the keys of an issuer, and fetches them once for all tokens that need it.
private actor FetchedKeys {
    private(set) var current = KeyCache()
    private let issuer: String
    private let source: KeySource
    private var fetch: Task<Void, Never>?

    init(of issuer: String, source: @escaping KeySource) {
        self.issuer = issuer
        self.source = source
    }

    /// Returns the keys after a fetch, if one is due for a token that no known key has signed.
    func afterFetch() async -> KeyCache {
        startFetch(isVerified: false)
        await fetch?.value
        return current
    }

    /// Starts to fetch old keys again, and does not wait for them.
    func refreshIfOld() { startFetch(isVerified: true) }

    private func startFetch(isVerified: Bool) {
        guard fetch == nil, current.isFetchDue(isVerified: isVerified, now: .now) else { return }
        fetch = Task {
            let result = await source()
            if case .failure(let error) = result {
                Logger(label: "oidc").warning("the keys of \(issuer) cannot be fetched: \(error)")
            }
            current.receive(result, now: .now)
            fetch = nil
        }
    }
}
