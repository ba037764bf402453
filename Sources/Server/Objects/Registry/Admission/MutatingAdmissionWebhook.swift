import APIErrors
import Kubernetes
internal import Threads
import Validation
import Wire

/// Calls mutating webhooks one after the other, in the order of the names of their configurations.
struct MutatingAdmissionWebhook: MutatingPlugin, DynamicPlugin {
    func handles(_ type: MessageType) -> Bool { !Self.isExempt(type) }

    func scopes(in matched: WritePlan.Matched) -> [RequestScope] { matched.mutatingWebhooks.map(\.scope) }

    func validates(_ write: WriteClass) -> Bool { write.verb == .delete }

    /// Webhooks are not called for webhook configurations. Otherwise a failing one could not be removed.
    static func isExempt(_ type: MessageType) -> Bool { type.group == "admissionregistration.k8s.io" }

    /// - Throws: The refusal of a webhook; 500 if a webhook fails and its failurePolicy is Fail.
    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        let webhooks = request.isExempt ? [] : request.plan.matched.mutatingWebhooks
        guard !webhooks.isEmpty else { return }
        let start: ContinuousClock.Instant = .now
        defer { request.operation.webhookTime?.add(since: start) }
        var deadline = start + AdmissionRequest.webhooksDurationMax
        let slot = request.operation.slot
        slot?.pause()
        defer { slot?.resume() }
        request.webhookReinvocation.begin(request.object)
        for match in webhooks where request.webhookReinvocation.isDue(match.webhook.id) {
            guard try await request.meetsConditions(of: match) else { continue }
            let before = request.object
            var received: [UInt8]?
            defer {
                request.annotateMutation(by: match, patch: received, hasChangedObject: request.object != before)
            }
            received = try await patch(request, match, &deadline)
            if let received { request.object = try await request.patched(by: received, of: match) }
            request.webhookReinvocation.record(
                match.webhook.id, isReinvoked: match.webhook.isReinvoked, hasChangedObject: request.object != before)
        }
        request.webhookReinvocation.end(request.object)
    }

    /// Calls the webhooks for a deletion, which they can refuse but not change.
    func validate(_ request: AdmissionRequest) async throws(APIError) {
        let webhooks = request.isExempt ? [] : request.plan.matched.mutatingWebhooks
        guard !webhooks.isEmpty else { return }
        let start: ContinuousClock.Instant = .now
        defer { request.operation.webhookTime?.add(since: start) }
        var deadline = start + AdmissionRequest.webhooksDurationMax
        let slot = request.operation.slot
        slot?.pause()
        defer { slot?.resume() }
        for match in webhooks {
            guard try await request.meetsConditions(of: match),
                try await patch(request, match, &deadline) != nil
            else { continue }
            throw .internalError(
                "admission webhook \(match.webhook.name.quoted) attempted to modify "
                    + "the object, which is not supported for this operation")
        }
    }

    private func patch(
        _ request: AdmissionRequest, _ match: WebhookTable.Match,
        _ deadline: inout ContinuousClock.Instant
    ) async throws(APIError) -> [UInt8]? {
        do throws(WebhookError) {
            return try await request.call(match, isMutating: true, until: &deadline)
        } catch {
            switch error {
            case .refused(let refusal), .notAsked(let refusal): throw refusal
            case .failed(let why, _):
                guard match.webhook.ignoresFailures else {
                    throw APIError(failureOf: match.webhook, why)
                }
                request.annotateIgnoredFailure(ofMutating: match)
                return nil
            }
        }
    }
}

extension AdmissionRequest {
    /// Returns the object after a change to one of its served versions, with defaults for the added fields.
    func changed(
        as type: MessageType, _ change: (Message) throws(APIError) -> Message
    ) async throws(APIError) -> Message {
        var changed = try change(try await converted(object, to: type))
        ObjectRules.applyDefaults(to: &changed)
        return try await restored(changed, from: type)
    }

    /// Returns the object with a webhook's JSON patch, and with defaults for the added fields.
    fileprivate func patched(
        by bytes: [UInt8], of match: WebhookTable.Match
    ) async throws(APIError) -> Message {
        var issues: [String] = []
        let patch: ObjectPatch
        do throws(PatchError) { patch = try ObjectPatch(.json, bytes, issues: &issues) } catch {
            guard !match.webhook.ignoresFailures else { return object }
            throw APIError(
                failureOf: match.webhook,
                "received undecodable patch in webhook response: \(error.message)")
        }
        return try await changed(as: match.type) { (seen) throws(APIError) in
            do throws(PatchError) { return try patch.apply(to: seen).object } catch {
                throw .internalError(error.message)
            }
        }
    }
}
