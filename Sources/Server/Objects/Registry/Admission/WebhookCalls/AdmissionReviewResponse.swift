import APIErrors
import Kubernetes
import Wire

/// Why a webhook does not admit a request.
enum WebhookError: Error {
    /// The call failed, or the response is invalid. The failurePolicy decides.
    ///
    /// - Parameter code: The HTTP status for metrics.
    case failed(String, code: Int = 503)
    /// The webhook refused the request.
    case refused(APIError)
    /// The server cannot ask the webhook, so that the request fails.
    case notAsked(APIError)

    /// The error for a webhook that did not respond, or whose response cannot be read.
    static func failed(toCall failure: WebhookFailure, code: Int = 503) -> WebhookError {
        .failed("failed to call webhook: \(failure.reason)", code: code)
    }
}

/// The decision of a webhook.
struct AdmissionReviewResponse {
    /// A JSON patch; nil if the object is unchanged.
    let patch: [UInt8]?
    let warnings: [String]
    /// For the audit log, without the webhook's name.
    let auditAnnotations: [String: String]
    /// Nil if the request is allowed.
    let refusal: MetaV1.Status?

    /// Parses a response, as strictly as its version requires.
    ///
    /// - Parameter uid: The uid of the request, which the response must repeat.
    /// - Throws: ``WebhookError/failed(_:)`` with Kubernetes' message.
    init(
        _ answer: WebhookAnswer, uid: String, _ version: AdmissionReviewVersion, isMutating: Bool
    ) throws(WebhookError) {
        let received: WebhookAnswer.Received
        do throws(WebhookFailure) {
            received = try answer.object(
                as: AdmissionV1.AdmissionReview.messageType,
                apiVersion: "admission.k8s.io/\(version.rawValue)")
        } catch { throw .failed(toCall: error, code: answer.status < 300 ? 503 : answer.status) }
        let review = AdmissionV1.AdmissionReview(unchecked: received.tree)
        guard let response = review.response else { throw Self.invalid("webhook response was absent") }
        if version == .v1 {
            try Self.check(response, received, uid: uid, isMutating: isMutating)
        }
        patch =
            isMutating && !response.patch.isEmpty && !Self.isWithoutOperations(response.patch) ? response.patch : nil
        if patch != nil, version == .v1, let type = response.patchType, type != "JSONPatch" {
            throw .failed("unsupported patch type \(type.quoted)")
        }
        warnings = response.warnings
        auditAnnotations = response.auditAnnotations
        refusal = response.allowed ? nil : response.status ?? MetaV1.Status()
    }

    /// Whether a patch is an empty list or null, which changes nothing.
    private static func isWithoutOperations(_ patch: [UInt8]) -> Bool {
        let text = patch.lazy.filter { ![9, 10, 13, 32].contains($0) }
        return text.elementsEqual("[]".utf8) || text.elementsEqual("null".utf8)
    }

    private static func invalid(_ why: String) -> WebhookError {
        .failed("received invalid webhook response: \(why)")
    }

    private static func check(
        _ response: AdmissionV1.AdmissionResponse, _ review: WebhookAnswer.Received, uid: String,
        isMutating: Bool
    ) throws(WebhookError) {
        guard response.uid == uid else {
            throw invalid("expected response.uid=\(uid.quoted), got \(response.uid.quoted)")
        }
        guard !review.apiVersion.isEmpty, !review.kind.isEmpty else {
            throw invalid(
                "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, "
                    + "got \(review.kindText)")
        }
        guard isMutating else {
            if !response.patch.isEmpty {
                throw invalid("validating webhook may not return response.patch")
            }
            if response.patchType != nil {
                throw invalid("validating webhook may not return response.patchType")
            }
            return
        }
        switch (response.patch.isEmpty, response.patchType) {
        case (false, nil):
            throw invalid("webhook returned response.patch but not response.patchType")
        case (true, .some):
            throw invalid("webhook returned response.patchType but not response.patch")
        case (_, ""): throw invalid("webhook returned invalid response.patchType of \"\"")
        default: break
        }
    }
}

extension APIError {
    /// The error for a client whose request a webhook refuses: the webhook's Status, with its name before the message.
    init(_ status: MetaV1.Status, by webhook: String) {
        let refusal = "admission webhook \(webhook.quoted) denied the request"
        let why = status.message.isEmpty ? status.reason : status.message
        // A code that is not a valid HTTP status cannot be returned.
        let code =
            switch status.code {
            case ..<400: 400
            case 400..<600: status.code
            default: 500
            }
        self.init(
            code: code, reason: StatusReason(rawValue: status.reason) ?? .unknown,
            message: why.isEmpty ? "\(refusal) without explanation" : "\(refusal): \(why)",
            details: status.details.map(Details.init))
    }
}

extension APIError.Details {
    init(_ details: MetaV1.StatusDetails) {
        self.init(
            name: details.name, group: details.group, kind: details.kind, uid: details.uid,
            causes: details.causes.map {
                APIError.Cause(reason: $0.reason, message: $0.message, field: $0.field)
            }, retryAfterSeconds: details.retryAfterSeconds)
    }
}
