import Wire

/// The decision of an image policy backend.
struct ImageReviewStatus: Sendable {
    let isAllowed: Bool
    private(set) var reason: String = ""
    private(set) var auditAnnotations: [String: String] = [:]

    /// A review without a status is a denial, not a failure.
    init(_ answer: WebhookAnswer) throws(WebhookFailure) {
        guard (200..<300).contains(answer.status) else {
            throw WebhookFailure("Error contacting webhook: \(answer.status)")
        }
        let status: Value
        do throws(JSONError) { status = try Value(json: answer.body).field("status") } catch {
            throw WebhookFailure("the response of the image policy backend is not JSON: \(error)")
        }
        guard [.bool(true), .bool(false), .null].contains(status.field("allowed")) else {
            throw WebhookFailure("status.allowed in the response of the image policy backend is neither true nor false")
        }
        isAllowed = status.field("allowed") == .bool(true)
        if case .string(let text) = status.field("reason") { reason = text }
        guard case .map(let annotations) = status.field("auditAnnotations") else { return }
        for entry in annotations.entries {
            if case .string(let text) = entry.value { auditAnnotations[entry.key] = text }
        }
    }
}
