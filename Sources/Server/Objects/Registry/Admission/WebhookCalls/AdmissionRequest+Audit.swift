import APIErrors
import Wire

// What the audit log has of the webhooks that a request called.

extension AdmissionRequest {
    /// Records whether a mutating webhook changed the object; at the level Request also its patch.
    ///
    /// - Source: MutationAuditAnnotation in apiserver/pkg/admission/plugin/webhook/mutating/dispatcher.go.
    func annotateMutation(
        by match: WebhookTable.Match, patch: [UInt8]?, hasChangedObject: @autoclosure () -> Bool
    ) {
        guard let audit = operation.audit else { return }
        let (webhook, place) = (match.webhook, place(of: match))
        // The members have Kubernetes' order.
        let start: String =
            #"{"configuration":\#(Value.string(webhook.configuration).jsonText),"#
            + #""webhook":\#(Value.string(webhook.name).jsonText),"#
        audit.annotate("mutation.webhook.admission.k8s.io/\(place)", start + #""mutated":\#(hasChangedObject())}"#)
        guard audit.hasRequestObject, let patch else { return }
        audit.annotate(
            "patch.webhook.admission.k8s.io/\(place)",
            start + #""patch":\#(Value(loggedJSON: patch).jsonText),"patchType":"JSONPatch"}"#)
    }

    /// Records a mutating webhook that failed, which its failurePolicy ignores.
    func annotateIgnoredFailure(ofMutating match: WebhookTable.Match) {
        guard let audit = operation.audit else { return }
        audit.annotate("failed-open.mutation.webhook.admission.k8s.io/\(place(of: match))", match.webhook.name)
    }

    /// Records a validating webhook that failed, which its failurePolicy ignores.
    ///
    /// - Parameter index: The position among the called webhooks.
    func annotateIgnoredFailure(ofValidating webhook: Webhook, index: Int) {
        operation.audit?.annotate(
            "failed-open.validating.webhook.admission.k8s.io/round_0_index_\(index)", webhook.name)
    }

    private func place(of match: WebhookTable.Match) -> String {
        let index = registry.admission.mutatingWebhooks.table.index(of: match.webhook)
        return "round_\(webhookReinvocation.isRunning ? 1 : 0)_index_\(index)"
    }
}

extension Webhook {
    /// The name of its MutatingWebhookConfiguration or ValidatingWebhookConfiguration.
    fileprivate var configuration: String { String(id.prefix { $0 != "/" }) }
}
