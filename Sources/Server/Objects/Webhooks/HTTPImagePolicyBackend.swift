import KubeClient
public import Registry
import Transport

/// Sends ImageReviews to the server of a kubeconfig.
public struct HTTPImagePolicyBackend: ImagePolicyBackend {
    private static let timeout: Duration = .seconds(30)

    private let connection: ClusterConnection

    /// - Throws: `KubeconfigError`, or `TLSError` if the certificates or the key are invalid.
    public init(kubeconfigPath: String) throws {
        connection = try ClusterConnection(Kubeconfig(path: kubeconfigPath), userAgent: "kube-apiserver")
    }

    public func post(_ review: [UInt8]) async throws(WebhookFailure) -> WebhookAnswer {
        var request = HTTPClientRequest(
            .post, connection.config.pathPrefix.isEmpty ? "/" : "",
            headers: ["content-type": "application/json", "accept": "application/json"], body: review)
        request.isRepeatable = true
        request.timeout = Self.timeout
        do {
            let response: HTTPClientResponse = try await connection.send(request)
            return WebhookAnswer(
                status: response.status, contentType: response.headers["content-type"] ?? "",
                body: try await response.body.collect(upTo: WebhookAnswer.bytesMax),
                retryAfterSeconds: response.headers["retry-after"].flatMap { Int($0) })
        } catch { throw WebhookFailure("the call to the image policy backend failed: \(error)") }
    }
}
