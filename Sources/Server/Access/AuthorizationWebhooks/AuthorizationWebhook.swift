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

    private static let attemptsMax = 5
    private static let firstPause = Duration.milliseconds(500)
    private static let answerBytesMax = 1 << 20
    /// Longer requests may be attempts to fill the memory.
    private static let cachedBytesMax = 10_000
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
        var pause = Self.firstPause
        for attempt in 1... {
            let start = environment.uptime()
            let answer = await ask(body)
            let now = environment.uptime()
            environment.metrics.record(answer.result, of: name, now - start)
            switch answer {
            case .answered(let verdict):
                keep(verdict, on: asked, now: now)
                return verdict
            case .failed(let failure):
                if failure.isTransient, attempt < Self.attemptsMax {
                    do {
                        // Requests that failed together ask again one after the other.
                        try await Task.sleep(for: pause * Double.random(in: 1...1.2))
                        pause = pause * 1.5
                        continue
                    } catch { return unanswered(failure.reason) }
                }
                if !settings.refusesWithoutAnswer {
                    environment.metrics.recordIgnoredFailure(failure.result, of: name)
                }
                return unanswered(failure.reason)
            }
        }
        preconditionFailure("the last attempt returns")
    }

    public func waitForVerdict(on asked: Attributes) -> Verdict {
        defer { blockedCount.subtract(1, ordering: .relaxed) }
        guard blockedCount.add(1, ordering: .relaxed).newValue <= Self.blockedMax else {
            return unanswered("too many requests wait for the authorization webhook \(name)")
        }
        return environment.wait { await self.verdict(on: asked) }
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

    private func keep(_ verdict: Verdict, on asked: Attributes, now: Duration) {
        let lifetime = verdict.decision == .allow ? settings.allowedLifetime : settings.refusedLifetime
        let texts = [
            asked.namespace, asked.verb, asked.apiGroup, asked.apiVersion, asked.resource, asked.subresource,
            asked.name,
            asked.path,
        ]
        guard lifetime > .zero, texts.reduce(0, { $0 + $1.utf8.count }) < Self.cachedBytesMax else { return }
        answers.withLock { $0.add(verdict, on: asked, until: now + lifetime, now: now) }
    }

    // MARK: Questions

    private struct Failure {
        var reason: String
        var result = WebhookMetrics.Result.error
        /// Whether the question may succeed soon.
        var isTransient = false
    }

    private enum Answer {
        case answered(Verdict)
        case failed(Failure)

        var result: WebhookMetrics.Result {
            switch self {
            case .answered: .success
            case .failed(let failure): failure.result
            }
        }
    }

    private func ask(_ body: [UInt8]) async -> Answer {
        let headers: HTTPHeaders = ["content-type": "application/json", "accept": "application/json, */*"]
        let path = server.pathPrefix.isEmpty ? "/" : server.pathPrefix
        let timeout = GoDuration(nanoseconds: Int64(settings.timeout / .nanoseconds(1))).text
        var request = HTTPClientRequest(
            .post, "\(server.pathPrefix.isEmpty ? "/" : "")?timeout=\(timeout)", headers: headers, body: body)
        // A question has no side effects.
        request.isRepeatable = true
        let scheme = server.tls == nil ? "http" : "https"
        let url = "\(scheme)://\(server.host):\(server.port)\(path)?timeout=\(timeout)"
        // All threads of the global executor may be waiting for this answer.
        let answer = await within(settings.timeout, on: environment.threads) { [client, request] () -> Answer in
            do throws(HTTPClientError) {
                let response = try await client.send(request)
                do throws(RequestBodyError) {
                    return Self.answer(response.status, try await response.body.collect(upTo: Self.answerBytesMax))
                } catch {
                    return .failed(Failure(reason: "Post \"\(url)\": the answer ended early", isTransient: true))
                }
            } catch {
                return .failed(Failure(reason: "Post \"\(url)\": \(error)", isTransient: error == .disconnected))
            }
        }
        if let answer { return answer }
        guard !Task.isCancelled else {
            return .failed(Failure(reason: "Post \"\(url)\": context canceled", result: .canceled))
        }
        return .failed(Failure(reason: "Post \"\(url)\": context deadline exceeded", result: .timeout))
    }

    private static func answer(_ status: Int, _ body: [UInt8]) -> Answer {
        guard (200..<300).contains(status) else {
            let isTransient = [429, 500, 504].contains(status)
            return .failed(
                Failure(
                    reason: "the webhook answers with the status \(status)", result: status == 504 ? .timeout : .error,
                    isTransient: isTransient))
        }
        let value: Value
        do { value = try Value(json: body) } catch {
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
