import APIClient
import APIErrors
import KubeClient
import Kubernetes
import Transport
import Wire

/// Clients of an API server that act with service accounts, as each of Kubernetes' controllers has one.
///
/// A token is requested for a controller's first request, with the rights of kube-controller-manager. It is renewed
/// at 80% of its lifetime, and when the server rejects it.
struct AccountClients: Sendable {
    private static let namespace: String = "kube-system"
    private static let lifetimeSeconds: Int = 3600

    let component: Component

    /// Returns the client of a controller; that of the program for an identity without an account.
    func client(_ identity: Identity) -> any APIClient {
        let prefix: String = Identity.serviceAccount("").user
        guard identity.user.hasPrefix(prefix) else { return component.client }
        let name = String(identity.user.dropFirst(prefix.count))
        let credentials = Credentials { () async throws(KubeconfigError) in
            do throws(APIError) { return try await token(of: name) } catch {
                throw KubeconfigError("the service account \(name) gets no token: \(error.message)")
            }
        }
        do {
            return HTTPAPIClient(
                try ClusterConnection(
                    component.kubeconfig.with(credentials), userAgent: "\(component.userAgent)/\(identity.user)",
                    loops: component.loops))
        } catch { preconditionFailure("the certificates were read before: \(error)") }
    }

    private func token(of name: String) async throws(APIError) -> Credentials.Issued {
        let address = ResourceAddress(
            CoreV1.ServiceAccount.messageType, namespace: Self.namespace, name: name, subresource: "token")
        let request = AuthenticationV1.TokenRequest { $0.spec.expirationSeconds = Self.lifetimeSeconds }
        let answer: Message
        do throws(APIError) {
            answer = try await component.client.create(request.tree, at: address, WriteOptions())
        } catch  where error.isNotFound {
            let account = CoreV1.ServiceAccount {
                $0.metadata.namespace = Self.namespace
                $0.metadata.name = name
            }
            do throws(APIError) { _ = try await component.client.create(account) } catch  where error.isAlreadyExists {}
            answer = try await component.client.create(request.tree, at: address, WriteOptions())
        }
        guard let issued = AuthenticationV1.TokenRequest(answer), !issued.status.token.isEmpty else {
            throw .internalError("the response has no token")
        }
        // The server may have shortened the lifetime.
        let seconds: Int = max(0, min(Self.lifetimeSeconds, issued.spec.expirationSeconds ?? Self.lifetimeSeconds))
        return (ClientCredential(token: issued.status.token), .seconds(seconds) * 0.8)
    }
}
