import APIErrors
internal import Threads
import Wire

/// Converts custom objects with the webhook of their definition.
struct WebhookConverter: ObjectConverter {
    /// The registry owns this converter, and so outlives it.
    unowned let registry: Registry

    func convert(
        _ objects: [Message], to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> [Message] {
        if let definition = kind.webhook {
            let webhook = ConversionWebhook(registry: registry, webhook: definition)
            func record(hasFailed: Bool) {
                registry.admission.metrics.failingWebhooks.record(
                    .conversion, "\(type.resource?.name ?? "").\(type.group)", hasFailed: hasFailed, at: .now)
            }
            let converted: [Message]?
            do throws(APIError) {
                converted = try await HeldResources.whileSuspended { () async throws(APIError) in
                    try await webhook.convert(objects, to: type)
                }
            } catch {
                if error.reason != .tooManyRequests { record(hasFailed: true) }
                throw error
            }
            record(hasFailed: false)
            if let converted { return converted }
        }
        // The webhook's pods are on simulated nodes: change only the version, as without a webhook.
        return objects.map { kind.converted($0, to: type) }
    }
}
