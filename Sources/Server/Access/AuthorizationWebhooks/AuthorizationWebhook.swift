public import Authorization
import CEL
import KubeClient
import Synchronization
import Timeouts
import Transport
import Wire

/// Asks a server whether requests are allowed, with SubjectAccessReviews.
///
/// - Source: apiserver/plugin/pkg/authorizer/webhook.
public final class AuthorizationWebhook: ExternalAuthorizer {
    /// What all webhooks share.
    public struct Environment: Sendable {
        let metrics: WebhookMetrics
        let uptime: @Sendable () -> Duration
        /// For questions that threads wait for.
        let threads = WorkerThreads(count: 2)

        /// - Parameter uptime: The time since any moment, without jumps.
        public init(_ metrics: WebhookMetrics, uptime: @escaping @Sendable () -> Duration) {
            (self.metrics, self.uptime) = (metrics, uptime)
        }

        func wait<Value: Sendable>(for work: @escaping @Sendable () async -> Value) -> Value {
            threads.wait(for: work)
        }
    }

    private static let firstPause = Duration.milliseconds(500)
    /// Threads that wait for this webhook at a time.
    private static let blockedMax = 1_000

    private let name: String
    private let settings: AuthorizationConfiguration.Webhook
    private let server: Kubeconfig
    private let client: ClusterConnection
    private let environment: Environment
    private let answers = Mutex(AnswerCache())
    private let blockedCount = Atomic<Int>(0)

    /// - Throws: `KubeconfigError`, or `TLSError` if the certificates or the key are invalid.
    public init(
        name: String, _ settings: AuthorizationConfiguration.Webhook, _ environment: Environment
    ) throws {
        (self.name, self.settings, self.environment) = (name, settings, environment)
        server = try Kubeconfig(path: settings.kubeconfig)
        client = try ClusterConnection(server, userAgent: "kube-apiserver", connectTimeout: settings.timeout)
    }

    // MARK: Decisions

    public func knownVerdict(on asked: Attributes) -> Verdict? {
        if let verdict = verdictOfConditions(on: asked) { return verdict }
        return answers.withLock { $0.verdict(on: asked, now: environment.uptime()) }
    }

    public func verdict(on asked: Attributes) async -> Verdict {
        let body = AccessQuestion(asked).body(version: settings.version)
        let rule = RetryRule(backoff: Self.firstPause, timeLimit: settings.timeout)
        let answer: Answer = await rule.run(advice: { (result: Result<Answer, Never>) in result.get().advice }) { _ in
            let start = environment.uptime()
            let answer = await ask(body)
            environment.metrics.record(answer.result, of: name, environment.uptime() - start)
            return answer
        }
        switch answer {
        case .answered(let verdict):
            keep(verdict, on: asked, questionBytes: body.count)
            return verdict
        case .notAsked: return notAsked
        case .failed(let failure):
            if !settings.refusesWithoutAnswer { environment.metrics.recordIgnoredFailure(failure.result, of: name) }
            return unanswered(failure.reason)
        }
    }

    public func waitForVerdict(on asked: Attributes) -> Verdict {
        defer { blockedCount.subtract(1, ordering: .relaxed) }
        guard blockedCount.add(1, ordering: .relaxed).newValue <= Self.blockedMax else {
            return notAsked
        }
        return environment.wait { await self.verdict(on: asked) }
    }

    /// A limit of this server is no failure of the webhook, so the failure policy does not let the request pass.
    private var notAsked: Verdict {
        Verdict(.deny, error: "too many requests wait for the authorization webhook \(name)")
    }

    private func unanswered(_ reason: String) -> Verdict {
        Verdict(settings.refusesWithoutAnswer ? .deny : .noOpinion, error: reason)
    }

    /// Returns nil if the server has to be asked.
    private func verdictOfConditions(on asked: Attributes) -> Verdict? {
        guard !settings.conditions.isEmpty else { return nil }
        let (start, input) = (environment.uptime(), AccessQuestion(asked).input)
        var errors: [String] = []
        var isExcluded = false
        for condition in settings.conditions where !isExcluded {
            do throws(AuthorizationCondition.Problem) { isExcluded = try !condition.isMet(by: input) } catch {
                errors.append("\(error)")
            }
        }
        environment.metrics.recordConditions(
            of: name, environment.uptime() - start, isExcluded: isExcluded, isFailed: !errors.isEmpty)
        if isExcluded { return Verdict(.noOpinion) }
        if errors.isEmpty { return nil }
        return unanswered(errors.count == 1 ? errors[0] : "[\(errors.joined(separator: ", "))]")
    }

    private func keep(_ verdict: Verdict, on asked: Attributes, questionBytes: Int) {
        let lifetime = verdict.decision == .allow ? settings.allowedLifetime : settings.refusedLifetime
        guard lifetime > .zero else { return }
        let end = environment.uptime() + lifetime
        answers.withLock { $0.add(verdict, on: asked, questionBytes: questionBytes, until: end) }
    }

    // MARK: Questions

    private struct Failure {
        var reason: String
        var result = WebhookMetrics.Result.error
        var advice: RetryRule.Advice = .stop
    }

    private enum Answer {
        case answered(Verdict)
        case failed(Failure)
        case notAsked

        var advice: RetryRule.Advice { if case .failed(let failure) = self { failure.advice } else { .stop } }

        var result: WebhookMetrics.Result {
            switch self {
            case .answered: .success
            case .failed(let failure): failure.result
            case .notAsked: .canceled
            }
        }
    }

    private func ask(_ body: [UInt8]) async -> Answer {
        let path = server.pathPrefix.isEmpty ? "/" : server.pathPrefix
        let timeout = GoDuration(nanoseconds: Int64(settings.timeout / .nanoseconds(1))).text
        let scheme = server.tls == nil ? "http" : "https"
        let url = "\(scheme)://\(server.host):\(server.port)\(path)?timeout=\(timeout)"
        // All threads of the global executor may be waiting for this answer.
        let answer = await within(settings.timeout, on: environment.threads) { [client, settings] () -> Answer in
            do throws(HTTPClientError) {
                return Self.answer(
                    try await client.post(json: body, query: "?timeout=\(timeout)", timeout: settings.timeout * 2))
            } catch {
                if error == .tooManyConnections { return .notAsked }
                return .failed(
                    Failure(
                        reason: "Post \"\(url)\": \(error)", advice: Result<WebhookResponse, _>.failure(error).advice))
            }
        }
        if let answer { return answer }
        guard !Task.isCancelled else {
            return .failed(Failure(reason: "Post \"\(url)\": context canceled", result: .canceled))
        }
        return .failed(Failure(reason: "Post \"\(url)\": context deadline exceeded", result: .timeout))
    }

    private static func answer(_ response: WebhookResponse) -> Answer {
        let status: Int = response.status
        guard (200..<300).contains(status) else {
            return .failed(
                Failure(
                    reason: "the webhook answers with the status \(status)", result: status == 504 ? .timeout : .error,
                    advice: RetryRule.Advice(status: status, retryAfterSeconds: response.retryAfterSeconds)))
        }
        let value: Value
        do { value = try Value(json: response.body) } catch {
            return .failed(Failure(reason: "the webhook's answer is no JSON: \(error)"))
        }
        guard case .map(let review) = value, case .map(let status)? = review["status"] else {
            return .failed(Failure(reason: "the webhook's answer is no SubjectAccessReview"))
        }
        let (isAllowed, isDenied) = (status["allowed"] == .bool(true), status["denied"] == .bool(true))
        var reason = ""
        if case .string(let text)? = status["reason"] { reason = text }
        if isDenied {
            let error = isAllowed ? "webhook subject access review returned both allow and deny response" : ""
            return .answered(Verdict(.deny, reason: reason, error: error))
        }
        return .answered(Verdict(isAllowed ? .allow : .noOpinion, reason: reason))
    }
}
