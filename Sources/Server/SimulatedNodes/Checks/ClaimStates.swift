import APIClient
import APIErrors
import Kubernetes
import Wire

/// The state of the claims of a pod that has not started.
///
/// The scheduler does not bind pods whose claims have no volume, but a pod can name its node itself.
struct ClaimStates {
    /// Whether a claim has no volume, or a volume is not attached yet.
    private(set) var lacksVolumes = false
    private(set) var problems: [PodProblem] = []

    /// - Parameter client: Of the pod's node.
    init(of pod: CoreV1.Pod, _ client: any APIClient) async throws(APIError) {
        guard !pod.status.hasSandbox else { return }
        let checks = VolumeChecks(index: PodIndex(pod))
        for volume in pod.spec.volumes where !lacksVolumes {
            guard let name = volume.claimName(inPod: pod.metadata.name) else { continue }
            do throws(APIError) {
                try await read(claim: name, of: volume.name, checks, client)
            } catch {
                guard error.isNotFound else { throw error }
                lacksVolumes = true
                // The claim of an ephemeral volume is created after its pod.
                if error.details?.kind == "persistentvolumeclaims", volume.volumeSource.ephemeral == nil {
                    problems.append(checks.missingClaim(name, of: volume.name))
                }
            }
        }
    }

    private mutating func read(
        claim name: String, of volumeName: String, _ checks: VolumeChecks, _ client: any APIClient
    ) async throws(APIError) {
        let pod = checks.index.pod
        let claim = try await client.get(
            CoreV1.PersistentVolumeClaim.self, namespace: pod.metadata.namespace, name: name)
        guard claim.isFullyBound else {
            lacksVolumes = true
            return
        }
        let volume = try await client.get(CoreV1.PersistentVolume.self, name: claim.spec.volumeName)
        let mode = volume.spec.volumeMode ?? "Filesystem"
        if let problem = checks.modeProblem(of: volumeName, mode: mode) { problems.append(problem) }
        lacksVolumes = try await !isReady(volume, on: checks.index.nodeName, client)
    }

    /// Returns whether a volume is attached to a node, or needs no attachment.
    private func isReady(
        _ volume: CoreV1.PersistentVolume, on node: String, _ client: any APIClient
    ) async throws(APIError) -> Bool {
        guard let source = volume.csiVolume else { return true }
        let node = try await client.get(CoreV1.Node.self, name: node)
        if !node.waitsForAttachments || node.status.volumesAttached.contains(where: { $0.name == source.nameOnNode }) {
            return true
        }
        do throws(APIError) {
            return try await client.get(StorageV1.CSIDriver.self, name: source.driver).spec.attachRequired == false
        } catch  where error.isNotFound {
            return false
        }
    }
}
