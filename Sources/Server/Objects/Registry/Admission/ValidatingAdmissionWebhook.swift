import APIErrors
internal import Threads
import Wire

/// Calls validating webhooks, all at the same time.
struct ValidatingAdmissionWebhook: DynamicPlugin {
    func handles(_ type: MessageType) -> Bool { !MutatingAdmissionWebhook.isExempt(type) }

    func scopes(in matched: WritePlan.Matched) -> [RequestScope] { matched.validatingWebhooks.map(\.scope) }

    /// - Throws: The first refusal received; 500 if a webhook fails and its failurePolicy is Fail.
    func validate(_ request: AdmissionRequest) async throws(APIError) {
        let webhooks = request.isExempt ? [] : request.plan.matched.validatingWebhooks
        guard !webhooks.isEmpty else { return }
        let start: ContinuousClock.Instant = .now
        defer { request.operation.webhookTime?.add(since: start) }
        let deadline = start + AdmissionRequest.webhooksDurationMax
        let slot = request.operation.slot
        slot?.pause()
        defer { slot?.resume() }
        var called: [WebhookTable.Match] = []
        for match in webhooks where try await request.meetsConditions(of: match) { called.append(match) }
        let first: APIError? = await withTaskGroup(of: APIError?.self) { group in
            for (index, match) in called.enumerated() {
                group.addTask { await refusal(of: request, by: match, index, deadline) }
            }
            return await group.reduce(nil) { $0 ?? $1 }
        }
        if let first { throw first }
    }

    private func refusal(
        of request: AdmissionRequest, by match: WebhookTable.Match, _ index: Int,
        _ deadline: ContinuousClock.Instant
    ) async -> APIError? {
        var deadline: ContinuousClock.Instant = deadline
        do throws(WebhookError) {
            _ = try await request.call(match, isMutating: false, until: &deadline)
            return nil
        } catch {
            switch error {
            case .refused(let refusal), .notAsked(let refusal): return refusal
            case .failed(let why, _):
                guard match.webhook.ignoresFailures else { return APIError(failureOf: match.webhook, why) }
                request.annotateIgnoredFailure(ofValidating: match.webhook, index: index)
                return nil
            }
        }
    }
}
