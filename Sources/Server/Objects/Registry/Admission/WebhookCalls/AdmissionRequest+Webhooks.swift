import APIErrors
import Authentication
import Kubernetes
import Monitoring
import Wire

extension AdmissionRequest {
    /// The time limit for all webhooks of a request together.
    ///
    /// - Source: kube-apiserver limits requests that change objects to 34 seconds.
    static let webhooksDurationMax = Duration.seconds(34)

    /// Whether webhooks and policies skip the request. If they saw the server's own writes, one could prevent its start.
    var isExempt: Bool { if case .eviction = origin { true } else { operation.caller == .system } }

    /// Calls one webhook.
    ///
    /// - Parameter deadline: Is postponed by the time that the call has waited for others.
    /// - Returns: Its JSON patch; nil if it does not change the object.
    func call(
        _ match: WebhookTable.Match, isMutating: Bool, until deadline: inout ContinuousClock.Instant
    ) async throws(WebhookError) -> [UInt8]? {
        let webhook: Webhook = match.webhook
        var start: ContinuousClock.Instant = .now
        do throws(WebhookError) {
            guard let response = try await responseInTurn(of: match, isMutating: isMutating, &start, &deadline) else {
                return nil
            }
            for (key, value) in response.auditAnnotations {
                operation.audit?.annotate("\(webhook.name)/\(key)", value)
            }
            for warning in response.warnings { operation.warnings.add(warning) }
            if let refusal = response.refusal {
                throw .refused(APIError(refusal, by: webhook.name).triggered(by: .webhook))
            }
            record(.admitted, code: 200, webhook, isMutating: isMutating, since: start)
            return response.patch
        } catch {
            switch error {
            case .failed(_, let code):
                let outcome = webhook.ignoresFailures ? AdmissionMetrics.WebhookCall.Outcome.ignored : .failed
                record(outcome, code: code, webhook, isMutating: isMutating, since: start)
            case .refused(let refusal):
                record(.refused, code: refusal.code, webhook, isMutating: isMutating, since: start)
            case .notAsked: record(.notAsked, code: 0, webhook, isMutating: isMutating, since: start)
            }
            throw error
        }
    }

    private func record(
        _ outcome: AdmissionMetrics.WebhookCall.Outcome, code: Int, _ webhook: Webhook, isMutating: Bool,
        since start: ContinuousClock.Instant
    ) {
        if outcome != .notAsked {
            registry.admission.metrics.failingWebhooks.record(
                isMutating ? .mutating : .validating, webhook.name,
                hasFailed: outcome == .failed || outcome == .ignored,
                at: start)
        }
        registry.admission.metrics.webhookCalls.observe(
            start.duration(to: .now),
            .init(
                webhook: webhook.name, isMutating: isMutating, operation: operationName, outcome: outcome,
                code: min(code, 600)))
    }

    /// Asks a webhook when it is the operation's turn, and again if concurrent calls may have made it fail.
    ///
    /// - Parameter start: Gets the beginning of the last call.
    private func responseInTurn(
        of match: WebhookTable.Match, isMutating: Bool, _ start: inout ContinuousClock.Instant,
        _ deadline: inout ContinuousClock.Instant
    ) async throws(WebhookError) -> AdmissionReviewResponse? {
        let left: Duration = deadline - start
        let timeout: Duration = .seconds(match.webhook.timeoutSeconds)
        let webhook: String = "\(match.webhook.name) \(operation.verb.rawValue) \(operation.resource.name)"
        var turn: WebhookTurn?
        while true {
            do throws(APIError) {
                try await registry.outgoing.turns.wait(
                    at: match.webhook.place.server, webhook: webhook, timeout: timeout, for: operation,
                    holding: object, into: &turn)
            } catch { throw .notAsked(error) }
            start = .now
            deadline = start + left
            defer { if let turn { deadline = turn.timerStart + left } }
            do throws(WebhookError) {
                let response = try await response(of: match, isMutating: isMutating, in: turn, until: deadline)
                turn?.recordSuccess()
                return response
            } catch {
                guard case .failed = error, let turn else { throw error }
                let isFinal: Bool = turn.recordFailure()
                // The webhook has not failed, so its failurePolicy does not apply.
                if Task.isCancelled { throw .notAsked(.requestTimeout) }
                if isFinal { throw error }
            }
        }
    }

    /// Asks a webhook. Nil if its pods are on simulated nodes.
    private func response(
        of match: WebhookTable.Match, isMutating: Bool, in turn: WebhookTurn?, until deadline: ContinuousClock.Instant
    ) async throws(WebhookError) -> AdmissionReviewResponse? {
        let webhook = match.webhook
        if operation.write.isDryRun, webhook.hasSideEffects {
            throw .notAsked(
                .badRequest(
                    "admission webhook \(webhook.name.quoted) does not support dry run"))
        }
        guard let version = webhook.reviewVersion else {
            throw .failed(
                "could not create admission objects: webhook does not accept known "
                    + "AdmissionReview versions (v1, v1beta1)", code: 400)
        }
        let uid = registry.environment.makeUID()
        let left = deadline - .now
        guard left > .zero else { throw .notAsked(.requestTimeout) }
        let post = WebhookPost(
            registry: registry, place: webhook.place, authoritiesPEM: webhook.authoritiesPEM,
            timeout: min(.seconds(webhook.timeoutSeconds), left),
            kubeconfig: isMutating
                ? registry.admission.settings.mutatingWebhookKubeconfig
                : registry.admission.settings.validatingWebhookKubeconfig)
        let route: WebhookPost.Route
        do throws(WebhookFailure) { route = try post.route() } catch { throw .failed(toCall: error) }
        guard case .endpoint(let endpoint, let url) = route else {
            operation.warnings.add(post.warning(ofSkipped: "admission webhook \(webhook.name.quoted)"))
            return nil
        }
        let review: [UInt8]
        do throws(APIError) { review = try await self.review(uid: uid, as: match.type, version) } catch {
            throw .notAsked(.internalError(error.message))
        }
        let server: String = "the webhooks at \(endpoint.authority)"
        let call: OutgoingCalls.Call
        do throws(APIError) {
            call = try await registry.outgoing.begin(to: server, bytes: review.count, by: operation.caller)
        } catch { throw .notAsked(error) }
        let answer: WebhookAnswer
        do throws(WebhookFailure) { answer = try await post.send(review, to: endpoint, url, in: turn, as: call) } catch
        {
            throw error.isLocalLimit ? .notAsked(.tooManyCalls(to: server)) : .failed(toCall: error)
        }
        return try AdmissionReviewResponse(answer, uid: uid, version, isMutating: isMutating)
    }
}

extension APIError {
    /// 504, with the message for a request timeout.
    static let requestTimeout = APIError.timeout(
        "request did not complete within requested timeout - context deadline exceeded")

    /// 500 for a webhook that fails and whose failurePolicy is Fail.
    init(failureOf webhook: Webhook, _ why: String) {
        self = .internalError("failed calling webhook \(webhook.name.quoted): \(why)")
    }
}
