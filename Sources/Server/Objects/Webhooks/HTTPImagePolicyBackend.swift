import KubeClient
public import Registry
import Transport

/// Sends ImageReviews to the server of a kubeconfig.
public struct HTTPImagePolicyBackend: ImagePolicyBackend {
    private let connection: ClusterConnection

    /// - Throws: `KubeconfigError`, or `TLSError` if the certificates or the key are invalid.
    public init(kubeconfigPath: String) throws {
        connection = try ClusterConnection(Kubeconfig(path: kubeconfigPath), userAgent: "kube-apiserver")
    }

    public func post(_ review: [UInt8], timeout: Duration) async throws(WebhookFailure) -> WebhookAnswer {
        do throws(HTTPClientError) {
            let response = try await connection.post(
                json: review, timeout: timeout, bytesMax: WebhookAnswer.bytesMax)
            return WebhookAnswer(
                status: response.status, contentType: response.headers["content-type"] ?? "", body: response.body,
                retryAfterSeconds: response.retryAfterSeconds)
        } catch {
            var failure = WebhookFailure("the call to the image policy backend failed: \(error)")
            failure.isDisconnection = error == .disconnected
            failure.isLocalLimit = error == .tooManyConnections
            throw failure
        }
    }
}
