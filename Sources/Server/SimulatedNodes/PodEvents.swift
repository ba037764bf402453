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
        if status.reason.hasPrefix("OutOf"), before.status.reason.isEmpty {
            let message = String(status.message.trimmingPrefix(SimulatedPod.rejectionPrefix))
            notes.append(after.note(.warning, status.reason, message))
        }
        if status.reason == SimulatedPod.deadlineExceeded, before.status.reason.isEmpty {
            notes.append(after.note(.normal, status.reason, status.message))
        }
        if var note = ResizeCondition.note(before: before, after: after) {
            note.host = after.spec.nodeName
            notes.append(note)
        }
        let known = before.status.containerStatuses
        for container in status.containerStatuses {
            notes += self.notes(from: known.first { $0.name == container.name }, to: container)
        }
        return notes
    }

    private func notes(from old: CoreV1.ContainerStatus?, to new: CoreV1.ContainerStatus) -> [EventNote] {
        let name = new.name
        var notes: [EventNote] = []
        func add(_ severity: EventNote.Severity, _ reason: String, _ message: String) {
            notes.append(after.note(severity, reason, message, container: name))
        }
        let wasRunning = old?.state.running != nil
        let isRunning = new.state.running != nil
        let isReplaced = wasRunning && old?.image != new.image && (!isRunning || old?.restartCount != new.restartCount)
        if isReplaced {
            add(.normal, "Killing", "Container \(name) definition changed, will be restarted")
        } else if wasRunning, !isRunning,
            after.metadata.deletionTimestamp != nil || after.status.reason == SimulatedPod.deadlineExceeded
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
