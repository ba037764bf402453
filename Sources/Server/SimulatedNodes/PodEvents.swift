import APIClient
import Kubernetes
import Wire

/// The events that a kubelet records for a change of a pod's status.
struct PodEvents {
    let before: CoreV1.Pod
    let after: CoreV1.Pod

    var notes: [EventNote] {
        var notes: [EventNote] = []
        let status = after.status
        let index = PodIndex(after)
        if status.reason.hasPrefix("OutOf"), before.status.reason.isEmpty {
            let message = String(status.message.trimmingPrefix(SimulatedPod.rejectionPrefix))
            notes.append(index.note(.warning, status.reason, message))
        }
        if status.reason == SimulatedPod.deadlineExceeded, before.status.reason.isEmpty {
            notes.append(index.note(.normal, status.reason, status.message))
        }
        if var note = ResizeCondition.note(before: before, after: after) {
            note.host = after.spec.nodeName
            notes.append(note)
        }
        let isStopped = after.metadata.isBeingDeleted || status.reason == SimulatedPod.deadlineExceeded
        let known = before.status.containerStatuses.byName
        for container in status.containerStatuses {
            notes += self.notes(from: known[container.name], to: container, index, isStopped: isStopped)
        }
        return notes
    }

    private func notes(
        from old: CoreV1.ContainerStatus?, to new: CoreV1.ContainerStatus, _ index: PodIndex, isStopped: Bool
    ) -> [EventNote] {
        let name = new.name
        var notes: [EventNote] = []
        func add(_ severity: EventNote.Severity, _ reason: String, _ message: String) {
            notes.append(index.note(severity, reason, message, container: name))
        }
        let wasRunning = old?.state.running != nil
        let isRunning = new.state.running != nil
        let isReplaced = wasRunning && old?.image != new.image && (!isRunning || old?.restartCount != new.restartCount)
        if isReplaced {
            add(.normal, "Killing", "Container \(name) definition changed, will be restarted")
        } else if wasRunning, !isRunning,
            isStopped
        {
            add(.normal, "Killing", "Stopping container \(name)")
        }
        if isRunning, !wasRunning || isReplaced {
            add(.normal, "Created", "Created container: \(name)")
            add(.normal, "Started", "Started container \(name)")
        }
        if wasRunning, new.state.waiting?.reason == SimulatedContainer.crashLoop {
            add(.warning, "BackOff", "Back-off restarting failed container \(name) in pod \(after.kubeletName)")
        }
        return notes
    }
}
