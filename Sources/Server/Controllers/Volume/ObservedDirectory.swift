import APIClient
import Kubernetes
import Wire

/// A volume's directory, with its node and the pod that works on it.
struct ObservedDirectory: Sendable {
    enum Node: Sendable { case real, simulated, missing }

    /// How long a failed pod is kept. Then the next one tries.
    private static let retryPause: Duration = .seconds(15)
    /// Many claims at once must not take the places of the node's own pods.
    private static let podsOnNodeMax: Int = 4

    var directory: VolumeDirectory
    var node: Node
    var pod: CoreV1.Pod?
    /// For how long the pod has been seen failed.
    var failedFor: Duration
    var hasDiskPressure: Bool = false
    /// Counts the pods that work on the node's directories. Called only if another one is due.
    var podsOnNode: @Sendable () -> Int = { 0 }

    private var volume: CoreV1.PersistentVolume { directory.volume }
    private var hasFinalizer: Bool { volume.metadata.finalizers.contains(VolumeDirectory.finalizer) }

    /// Returns the next step for a directory that is in use or retained.
    func keep() -> Decision {
        if volume.metadata.isBeingDeleted, volume.status.phase != "Bound" { return Decision(writes: letGo()) }
        guard directory.isPending else { return Decision(writes: deletePod()) }
        var created = volume
        created.metadata.annotations[VolumeDirectory.pendingAnnotation] = nil
        let end: [Write] = [.update(created.tree, [HostPathProvisioner.success(of: volume)])]
        switch node {
        case .real: return run(.create, then: deletePod().after(end))
        case .simulated: return Decision(writes: end)
        case .missing: return Decision(writes: [warn(.create, "the node does not exist")])
        }
    }

    /// Returns the next step that deletes the directory, and then the volume.
    func delete() -> Decision {
        let isDeleted: Bool = volume.metadata.isBeingDeleted
        let end: [Write] = isDeleted ? letGo() : [.delete(volume.tree, DeleteOptions())]
        if isDeleted, !hasFinalizer || node == .missing { return Decision(writes: end) }
        switch node {
        case .real: return run(.delete, then: end)
        case .simulated: return Decision(writes: end)
        case .missing:
            return Decision(writes: [
                warn(.delete, "the node does not exist. If it is gone for good, delete the volume")
            ])
        }
    }

    private func letGo() -> [Write] {
        var changed = volume
        changed.metadata.finalizers.removeAll { $0 == VolumeDirectory.finalizer }
        return deletePod().after(hasFinalizer ? [.update(changed.tree)] : [])
    }

    private func deletePod() -> [Write] {
        guard let pod, !pod.metadata.isBeingDeleted else { return [] }
        return [.delete(pod.tree, DeleteOptions())]
    }

    private func run(_ task: VolumeDirectory.Task, then end: [Write]) -> Decision {
        guard let pod else {
            guard podsOnNode() < Self.podsOnNodeMax else { return Decision() }
            let start = Announcement.Wording(
                reason: task == .create ? "Provisioning" : "VolumeDelete",
                text: "To \(task) the directory on node \(directory.node), started the pod kube-system/")
            let events = Announcement(regarding: subject(of: task), success: start, failure: failure(of: task))
            let new: CoreV1.Pod = directory.pod(for: task, isCritical: task == .delete && hasDiskPressure)
            return Decision(writes: [.create(new.tree, events)])
        }
        guard directory.isPod(pod, for: task) else { return Decision(writes: deletePod()) }
        if pod.status.phase == "Succeeded" { return Decision(writes: end) }
        guard pod.status.phase == "Failed" else { return Decision() }
        let pause: Duration = Self.retryPause - failedFor
        let output: String = pod.status.containerStatuses.first?.state.terminated?.message ?? ""
        let warning: Write = warn(task, output.isEmpty ? pod.status.message : output)
        guard pause > .zero else { return Decision(writes: [warning] + deletePod()) }
        return Decision(writes: [warning], requeueAfter: pause)
    }

    private func subject(of task: VolumeDirectory.Task) -> CoreV1.ObjectReference {
        (task == .create ? volume.spec.claimRef : nil) ?? CoreV1.ObjectReference(to: volume.tree)
    }

    private func failure(of task: VolumeDirectory.Task) -> Announcement.Wording {
        Announcement.Wording(
            reason: task == .create ? "ProvisioningFailed" : "VolumeFailedDelete",
            text: "Cannot \(task) the directory on node \(directory.node): ")
    }

    private func warn(_ task: VolumeDirectory.Task, _ cause: String) -> Write {
        let wording: Announcement.Wording = failure(of: task)
        return .announce(EventNote(.warning, about: subject(of: task), wording.reason, wording.text + cause))
    }
}
