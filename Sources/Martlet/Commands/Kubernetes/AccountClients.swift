import APIClient
import APIErrors
import KubeClient
import Kubernetes
import Logging
import Synchronization
import Transport
import Wire

/// Clients of an API server that act with service accounts, as each of Kubernetes' controllers has one.
///
/// Their tokens are requested with the rights of kube-controller-manager, and renewed before they expire.
final class AccountClients: Sendable {
    private static let namespace = "kube-system"
    private static let lifetimeSeconds = 3600
    private static let renewalInterval = Duration.seconds(1800)
    private static let retryInterval = Duration.seconds(5)

    private let component: Component
    private let tokens = Mutex<[String: String]>([:])

    /// Returns when all accounts have tokens.
    ///
    /// - Parameter names: Of the accounts.
    init(of component: Component, _ names: [String]) async {
        self.component = component
        await renew(names)
    }

    /// Renews the tokens until the task is cancelled.
    func run() async {
        while true {
            do { try await component.time.sleep(for: Self.renewalInterval) } catch { return }
            await renew(tokens.withLock { Array($0.keys) })
        }
    }

    /// Repeats what fails until the task is cancelled.
    private func renew(_ names: [String]) async {
        var missing = names[...]
        while let name = missing.first, !Task.isCancelled {
            do throws(APIError) {
                let token = try await token(of: name)
                tokens.withLock { $0[name] = token }
                missing.removeFirst()
            } catch {
                Logger(label: "accounts").warning("\(name) gets no token yet: \(error.message)")
                do { try await component.time.sleep(for: Self.retryInterval) } catch { return }
            }
        }
    }

    private func token(of name: String) async throws(APIError) -> String {
        let address = ResourceAddress(
            CoreV1.ServiceAccount.messageType, namespace: Self.namespace, name: name, subresource: "token")
        let request = AuthenticationV1.TokenRequest { $0.spec.expirationSeconds = Self.lifetimeSeconds }
        while true {
            do throws(APIError) {
                let answer = try await component.client.create(request.tree, at: address, WriteOptions())
                guard let token = AuthenticationV1.TokenRequest(answer)?.status.token, !token.isEmpty else {
                    throw APIError.internalError("the answer has no token")
                }
                return token
            } catch  where error.isNotFound {
                let account = CoreV1.ServiceAccount {
                    $0.metadata.namespace = Self.namespace
                    $0.metadata.name = name
                }
                do throws(APIError) { _ = try await component.client.create(account) } catch
                    where error.isAlreadyExists
                {
                    continue
                }
            }
        }
    }

    /// Returns the client of a controller; that of the program for an identity without an account.
    func client(_ identity: Identity) -> any APIClient {
        let prefix = Identity.serviceAccount("").user
        guard identity.user.hasPrefix(prefix) else { return component.client }
        let name = String(identity.user.dropFirst(prefix.count))
        var config = component.kubeconfig
        // A certificate would say who it is before the token does.
        config.tls?.certificateChainPEM = []
        config.tls?.privateKeyPEM = []
        config.renewedToken = { [weak self] in self?.tokens.withLock { $0[name] } }
        do { return try HTTPAPIClient(config) } catch {
            preconditionFailure("the certificates were read before: \(error)")
        }
    }
}
