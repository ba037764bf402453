import APIErrors
import Kubernetes
import Validation
import Wire

/// Sets the service account of a new pod, with a token volume and image pull secrets, and checks which secrets it uses.
struct ServiceAccountPlugin: MutatingPlugin, ReusablePlugin {
    /// A controller creates the account `default` after its namespace, so the lookup is repeated.
    private static let lookupsOfDefault = 10

    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutates(_ write: WriteClass) -> Bool { write.isCreation }

    func validates(_ write: WriteClass) -> Bool { write.isCreation || write.subresource == "ephemeralcontainers" }

    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        guard let pod = CoreV1.Pod(request.object) else { return }
        // A kubelet would delete a mirror pod that differs from its own.
        guard !pod.isMirror else { return try checkMirror(pod, request) }
        let account = try await existingAccount(of: pod, request)
        let random = request.registry.environment.random()
        PodAdmission.applyServiceAccount(account, to: &request.object, volumeSuffix: GeneratedName.suffix(random))
    }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        guard let pod = CoreV1.Pod(request.object) else { return }
        switch (request.verb, request.subresource) {
        case (.create, nil):
            guard !pod.isMirror else { return try checkMirror(pod, request) }
            // A webhook can have changed the account and the secrets.
            let account = try await checkedAccount(of: pod, request)
            if let refusal = MountableSecrets(of: account)?.refusal(of: pod) { throw request.refusal(refusal) }
        case (.update, "ephemeralcontainers"):
            let account = try await checkedAccount(of: pod, request)
            if let refusal = MountableSecrets(of: account)?.refusal(ofEphemeralContainersIn: pod) {
                throw request.refusal(refusal)
            }
        default: break
        }
    }

    /// A mirror pod may not refer to what its kubelet could then read.
    private func checkMirror(_ pod: CoreV1.Pod, _ request: AdmissionRequest) throws(APIError) {
        if !pod.spec.serviceAccountName.isEmpty {
            throw request.refusal("a mirror pod may not reference service accounts")
        }
        if !PodReferences(pod).secrets.isEmpty { throw request.refusal("a mirror pod may not reference secrets") }
        let parts = pod.spec.volumes.flatMap { $0.volumeSource.projected?.sources ?? [] }
        if parts.contains(where: { $0.serviceAccountToken != nil }) {
            throw request.refusal("a mirror pod may not use ServiceAccountToken volume projections")
        }
    }

    private func checkedAccount(
        of pod: CoreV1.Pod, _ request: AdmissionRequest
    ) async throws(APIError) -> CoreV1.ServiceAccount {
        guard !pod.spec.serviceAccountName.isEmpty else {
            throw request.refusal(
                "no service account specified for pod \(request.namespace)/\(pod.metadata.name)")
        }
        return try await existingAccount(of: pod, request)
    }

    private func existingAccount(
        of pod: CoreV1.Pod, _ request: AdmissionRequest
    ) async throws(APIError) -> CoreV1.ServiceAccount {
        let name = PodAdmission.serviceAccountName(of: pod.tree)
        guard let account = try await account(name, request) else {
            throw request.refusal(PodAdmission.missingServiceAccount(name, namespace: request.namespace).message)
        }
        return account
    }

    private func account(
        _ name: String, _ request: AdmissionRequest
    ) async throws(APIError) -> CoreV1.ServiceAccount? {
        let registry = request.registry
        let namespace = request.namespace
        var found: CoreV1.ServiceAccount? = try registry.find(namespace: namespace, name: name)
        guard found == nil, name == "default" else { return found }
        let interval = Duration.milliseconds(100 + Int(registry.environment.random() % 100))
        for _ in 1..<Self.lookupsOfDefault where found == nil {
            try await registry.pause(for: interval)
            found = try registry.find(namespace: namespace, name: name)
        }
        return found
    }
}
