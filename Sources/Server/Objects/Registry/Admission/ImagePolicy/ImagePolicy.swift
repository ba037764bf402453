import APIErrors
import Caching
import Kubernetes
import PKI
import Synchronization
internal import Threads
import Timeouts
import Wire

/// Sends ImageReviews. This module has no sockets; the module Webhooks implements the client.
public protocol ImagePolicyBackend: Sendable {
    /// Posts JSON within a time limit, and returns the response, whatever its status.
    func post(_ review: [UInt8], timeout: Duration) async throws(WebhookFailure) -> WebhookAnswer
}

/// The configuration of the plugin ImagePolicyWebhook, and the cached decisions of its backend.
public final class ImagePolicy: Sendable {
    static let timeout: Duration = .seconds(30)

    /// Has the address of the backend and the credentials for it.
    public let kubeconfigPath: String
    let allowsOnFailure: Bool
    private let allowedLifetime: Duration
    private let deniedLifetime: Duration
    private let firstBackoff: Duration
    /// By the digest of the review.
    private let cache: Mutex<BoundedCache<[UInt8], (status: ImageReviewStatus, at: Timestamp)>> = Mutex(
        BoundedCache(bytesMax: 4 << 20))

    init(_ configuration: Value) throws(ConfigurationError) {
        let fields: [String] = ["kubeConfigFile", "allowTTL", "denyTTL", "retryBackoff", "defaultAllow"]
        guard
            let map = try ConfigurationMap(unversioned: configuration).map(ImagePolicyWebhook.section, fields: fields),
            let path = try map.text("kubeConfigFile"), !path.isEmpty
        else { throw ConfigurationError("\(ImagePolicyWebhook.section).kubeConfigFile: Required value") }
        // 0 selects the default, and -1 means none.
        func amount(_ field: String, default standard: Int64, upTo limit: Int64) throws(ConfigurationError) -> Int64 {
            let given: Int64 = try map.number(field, in: -1...limit) ?? 0
            return given == 0 ? standard : max(0, given)
        }
        kubeconfigPath = path
        allowsOnFailure = try map.flag("defaultAllow") ?? false
        allowedLifetime = .seconds(try amount("allowTTL", default: 300, upTo: 1800))
        deniedLifetime = .seconds(try amount("denyTTL", default: 30, upTo: 1800))
        firstBackoff = .milliseconds(try amount("retryBackoff", default: 500, upTo: 300_000))
    }

    /// Returns the cached decision, or asks the backend. The request holds no seat meanwhile.
    func status(
        of review: [UInt8], from backend: any ImagePolicyBackend, in turn: WebhookTurn?, _ request: AdmissionRequest
    ) async throws(WebhookFailure) -> ImageReviewStatus {
        let key: [UInt8] = SHA256.digest(review)
        let now: Timestamp = request.registry.environment.now()
        if let known = cache.withLock({ $0.value(for: key) }), known.at <= now,
            now - known.at < (known.status.isAllowed ? allowedLifetime : deniedLifetime)
        {
            return known.status
        }
        request.operation.slot?.pause()
        defer { request.operation.slot?.resume() }
        let timeout: Duration = turn == nil ? Self.timeout : WebhookTurn.clientTimeout
        let rule: RetryRule = RetryRule(backoff: firstBackoff, timeLimit: Self.timeout)
        let exchange: WebhookTurn.Exchange = {
            [sleep = request.registry.environment.sleep] () async throws(WebhookFailure) in
            try await rule.run(sleep: sleep, advice: \.advice) {
                (_: Duration) async throws(WebhookFailure) -> WebhookAnswer in
                try await backend.post(review, timeout: timeout)
            }
        }
        let answer: WebhookAnswer? =
            if let turn { try await turn.send(timeout: Self.timeout, exchange) } else { try await exchange() }
        guard let answer else { throw WebhookFailure("the image policy backend has not responded in time") }
        let status = try ImageReviewStatus(answer)
        cache.withLock { $0.insert((status, now), for: key, bytes: 2 * answer.body.count + 64) }
        return status
    }
}
