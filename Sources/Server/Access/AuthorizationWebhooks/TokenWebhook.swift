public import Authentication
import Caching
public import KubeClient
import Kubernetes
import PKI
import Synchronization
import Timeouts
import Transport
import Wire

/// Asks a server about bearer tokens with TokenReviews, as `--authentication-token-webhook-config-file` defines it.
///
/// - Source: plugin/pkg/authenticator/token/webhook of apiserver.
public final class TokenWebhook: Sendable {
    private static let timeout: Duration = .seconds(30)

    /// By the digests of the tokens. Random tokens must not push out those of users, so they have their own cache.
    private struct Answers {
        var accepted = BoundedCache<[UInt8], (user: UserInfo, end: ContinuousClock.Instant)>(bytesMax: 16 << 20)
        var rejected = BoundedCache<[UInt8], ContinuousClock.Instant>(bytesMax: 1 << 20)
        /// Concurrent requests with the same token share one review, which outlives those that are cancelled.
        var pending: [[UInt8]: Task<Result<UserInfo?, Authenticator.Refusal>, Never>] = [:]
    }

    private let connection: ClusterConnection
    private let apiVersion: String
    private let audiences: [String]
    private let cacheLifetime: Duration
    private let answers: Mutex<Answers> = Mutex(Answers())

    /// - Throws: `TLSError` if the certificates or the key are invalid.
    public init(_ server: Kubeconfig, version: String, audiences: [String], cacheLifetime: Duration) throws {
        connection = try ClusterConnection(server, userAgent: "kube-apiserver")
        apiVersion = "authentication.k8s.io/\(version)"
        self.audiences = audiences
        self.cacheLifetime = cacheLifetime
    }

    /// Returns nil for a token that the server does not accept. Failures are not cached.
    public func user(of token: String) async throws(Authenticator.Refusal) -> UserInfo? {
        let key: [UInt8] = SHA256.digest(Array(token.utf8))
        var known: UserInfo?
        let pending = answers.withLock { answers -> Task<Result<UserInfo?, Authenticator.Refusal>, Never>? in
            if let accepted = answers.accepted.value(for: key), .now < accepted.end {
                known = accepted.user
                return nil
            }
            if let end = answers.rejected.value(for: key), .now < end { return nil }
            let task = answers.pending[key] ?? beginReview(of: token, key: key)
            answers.pending[key] = task
            return task
        }
        guard let pending else { return known }
        return try await pending.value.get()
    }

    private func beginReview(of token: String, key: [UInt8]) -> Task<Result<UserInfo?, Authenticator.Refusal>, Never> {
        Task {
            defer { answers.withLock { $0.pending[key] = nil } }
            do throws(Authenticator.Refusal) { return .success(try await reviewedUser(of: token, key: key)) } catch {
                return .failure(error)
            }
        }
    }

    private func reviewedUser(of token: String, key: [UInt8]) async throws(Authenticator.Refusal) -> UserInfo? {
        let status: AuthenticationV1.TokenReviewStatus
        do { status = try await review(token) } catch {
            throw Authenticator.Refusal(message: "the token webhook has failed: \(error)")
        }
        // A server that knows no audiences returns none.
        let isForThisServer: Bool = status.audiences.isEmpty || status.audiences.contains(where: audiences.contains)
        var user: UserInfo?
        if status.authenticated, isForThisServer, !status.user.username.isEmpty {
            user = UserInfo(
                name: status.user.username, uid: status.user.uid, groups: status.user.groups, extra: status.user.extra)
        }
        let end: ContinuousClock.Instant = .now + cacheLifetime
        answers.withLock { [user] answers in
            guard let user else {
                answers.accepted.remove(key)
                return answers.rejected.insert(end, for: key, bytes: 64)
            }
            answers.rejected.remove(key)
            let texts = [user.name, user.uid] + user.groups + user.extra.flatMap { [$0.key] + $0.value }
            answers.accepted.insert((user, end), for: key, bytes: texts.reduce(256) { $0 + $1.utf8.count + 48 })
        }
        return user
    }

    private struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private func review(_ token: String) async throws -> AuthenticationV1.TokenReviewStatus {
        let review = AuthenticationV1.TokenReview {
            $0.spec.token = token
            $0.spec.audiences = audiences
        }
        let json: [UInt8] = ObjectCodec.encode(review.tree, .json, apiVersion: apiVersion)
        let response = try await RetryRule(backoff: .milliseconds(500), timeLimit: Self.timeout).run(advice: \.advice) {
            (_: Duration) async throws(HTTPClientError) -> WebhookResponse in
            try await connection.post(json: json, timeout: Self.timeout)
        }
        guard (200..<300).contains(response.status) else { throw Failure(description: "status \(response.status)") }
        guard case .map(let members) = try Value(json: response.body) else {
            throw Failure(description: "the response is no object")
        }
        // Both versions have the same fields.
        let status = Value.map(ValueMap([("status", members["status"] ?? .null)]))
        let decoded = try ObjectCodec.decode(status.json, .json, default: AuthenticationV1.TokenReview.messageType)
        return AuthenticationV1.TokenReview(unchecked: decoded.object).status
    }
}
