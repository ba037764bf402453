import APIErrors
import Kubernetes
import Wire

/// Asks a backend whether a pod may use its images.
///
/// - Source: plugin/pkg/admission/imagepolicy.
struct ImagePolicyWebhook: OptionalPlugin, ConfigurablePlugin {
    static let section: String = "imagePolicy"
    private static let auditPrefix: String = "imagepolicywebhook.image-policy.k8s.io/"

    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        settings.imagePolicy = try ImagePolicy(configuration)
    }

    func isReady(_ settings: AdmissionSettings) -> Bool { settings.imagePolicy != nil }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        guard let review = review(request) else { return }
        let settings: AdmissionSettings = request.registry.admission.settings
        guard let policy = settings.imagePolicy, let backend = settings.imagePolicyBackend else {
            throw request.refusal("\(name) has no backend")
        }
        guard let status = try await status(of: review, policy, backend, request) else {
            request.operation.audit?.annotate(Self.auditPrefix + "failed-open", "true")
            return
        }
        for (key, value) in status.auditAnnotations { request.operation.audit?.annotate(Self.auditPrefix + key, value) }
        if status.isAllowed { return }
        throw request.refusal(
            status.reason.isEmpty
                ? "one or more images rejected by webhook backend"
                : "image policy webhook backend denied one or more images: \(status.reason)")
    }

    /// Returns nil if the backend fails, and the policy then allows the pod.
    private func status(
        of review: [UInt8], _ policy: ImagePolicy, _ backend: any ImagePolicyBackend, _ request: AdmissionRequest
    ) async throws(APIError) -> ImageReviewStatus? {
        let server: String = "the image policy backend"
        let outgoing: OutgoingCalls = request.registry.outgoing
        var turn: WebhookTurn?
        while true {
            try await outgoing.turns.wait(
                at: server, timeout: ImagePolicy.timeout, for: request.operation, holding: request.object, into: &turn)
            let call = try await outgoing.begin(to: server, bytes: review.count, by: request.operation.caller)
            defer { extendLifetime(call) }
            do throws(WebhookFailure) {
                let status: ImageReviewStatus = try await policy.status(of: review, from: backend, in: turn, request)
                turn?.recordSuccess()
                return status
            } catch {
                if error.isLocalLimit { throw .tooManyCalls(to: server) }
                if turn?.recordFailure() == false { continue }
                // A client must not get past the backend by cancelling its own request.
                guard policy.allowsOnFailure, !Task.isCancelled else { throw request.refusal(error.reason) }
                return nil
            }
        }
    }

    /// Returns an ImageReview as JSON; nil if the request cannot set images.
    private func review(_ request: AdmissionRequest) -> [UInt8]? {
        guard request.verb != .delete, let pod = CoreV1.Pod(request.object) else { return nil }
        let images: [String]
        switch request.subresource {
        case nil: images = (pod.spec.containers + pod.spec.initContainers).map(\.image)
        case "ephemeralcontainers": images = pod.spec.ephemeralContainers.map(\.ephemeralContainerCommon.image)
        default: return nil
        }
        func object(_ members: [(String, Value)]) -> Value { .map(ValueMap(members)) }
        var spec: [(String, Value)] = [("namespace", .string(request.namespace))]
        if !images.isEmpty { spec.append(("containers", .list(images.map { object([("image", .string($0))]) }))) }
        let annotations = pod.metadata.annotations.filter { $0.key.contains(".image-policy.k8s.io/") }
        if !annotations.isEmpty {
            let sorted = annotations.sorted { $0.key < $1.key }
            spec.append(("annotations", object(sorted.map { ($0.key, .string($0.value)) })))
        }
        return object([
            ("apiVersion", .string("imagepolicy.k8s.io/v1alpha1")), ("kind", .string("ImageReview")),
            ("metadata", object([])), ("spec", object(spec)), ("status", object([("allowed", .bool(false))])),
        ]).json
    }
}
