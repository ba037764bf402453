import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

extension SchedulingWriter {
    /// Writes the steps that provide a pod's claims with volumes. Returns whether all were written.
    func perform(_ steps: [VolumeBindings.Step], for placement: Placement) async -> Bool {
        do throws(APIError) {
            // Autoscalers of nodes read where the pod will go, as it may wait long for its volumes.
            try await changeStatus(of: Preemption.Pod(name: placement.pod, uid: placement.uid)) { pod in
                pod.status.nominatedNodeName = placement.node
            }
            for step in steps { try await perform(step) }
            return true
        } catch {
            await report(error, of: placement, step: .volumes)
            return false
        }
    }

    private func perform(_ step: VolumeBindings.Step) async throws(APIError) {
        switch step {
        case .reserve(let volume, let claim):
            let reference = CoreV1.ObjectReference(to: claim.tree)
            _ = try await client.update(volume.reserved(for: claim, reference))
        case .select(let node, let claim):
            var changed = claim
            changed.metadata.annotations[VolumeAnnotation.selectedNode] = node
            _ = try await client.update(changed)
        }
    }
}
