import Kubernetes
import Wire

/// The secrets that the pods of a service account may use, for an account that restricts them by its annotation.
///
/// - Source: Kubernetes' admission plugin ServiceAccount, including the messages.
struct MountableSecrets {
    private let account: String
    private let secrets: TextSet
    private let pullSecrets: TextSet

    /// Nil if the account does not restrict its pods.
    init?(of account: CoreV1.ServiceAccount) {
        let enforces = account.metadata.annotations["kubernetes.io/enforce-mountable-secrets"] ?? ""
        guard ["1", "t", "T", "TRUE", "true", "True"].contains(enforces) else { return nil }
        self.account = account.metadata.name
        secrets = TextSet(account.secrets.map(\.name))
        pullSecrets = TextSet(account.imagePullSecrets.map(\.name))
    }

    /// Why a new pod is refused; nil if it uses only what it may.
    func refusal(of pod: CoreV1.Pod) -> String? {
        for case let source? in pod.spec.volumes.map(\.volumeSource.secret) where !secrets.contains(source.secretName) {
            return "volume with secret.secretName=\"\(source.secretName)\" \(notAllowed) that secret"
        }
        for container in pod.spec.initContainers {
            if let refusal = refusal("init container \(container.name)", container.env, container.envFrom) {
                return refusal
            }
        }
        for container in pod.spec.containers {
            if let refusal = refusal("container \(container.name)", container.env, container.envFrom) { return refusal }
        }
        for (index, reference) in pod.spec.imagePullSecrets.enumerated() where !pullSecrets.contains(reference.name) {
            return "imagePullSecrets[\(index)].name=\"\(reference.name)\" \(notAllowed) that imagePullSecret"
        }
        return nil
    }

    /// Why ephemeral containers are refused, which are added to a pod later.
    func refusal(ofEphemeralContainersIn pod: CoreV1.Pod) -> String? {
        for container in pod.spec.ephemeralContainers.map(\.ephemeralContainerCommon) {
            if let refusal = refusal("ephemeral container \(container.name)", container.env, container.envFrom) {
                return refusal
            }
        }
        return nil
    }

    private func refusal(
        _ container: String, _ variables: [CoreV1.EnvVar], _ sources: [CoreV1.EnvFromSource]
    ) -> String? {
        for variable in variables {
            guard let name = variable.valueFrom?.secretKeyRef?.localObjectReference.name, !secrets.contains(name) else {
                continue
            }
            return "\(container) with envVar \(variable.name) referencing secret.secretName=\"\(name)\" \(notAllowed) "
                + "that secret"
        }
        for source in sources {
            guard let name = source.secretRef?.localObjectReference.name, !secrets.contains(name) else { continue }
            return "\(container) with envFrom referencing secret.secretName=\"\(name)\" \(notAllowed) that secret"
        }
        return nil
    }

    private var notAllowed: String { "is not allowed because service account \(account) does not reference" }
}
