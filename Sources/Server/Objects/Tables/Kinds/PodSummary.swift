import Kubernetes
import Wire

/// The values for the columns of a pod: ready containers, restarts and a status.
struct PodSummary {
    let pod: CoreV1.Pod
    private(set) var ready = 0
    private(set) var total: Int
    private(set) var restarts = 0
    private(set) var lastRestart: Timestamp?
    private(set) var reason: String

    init(_ pod: CoreV1.Pod) {
        self.pod = pod
        total = pod.spec.containers.count
        let status = pod.status
        reason = status.reason.isEmpty ? status.phase : status.reason
        if status.conditions.contains(where: {
            $0.type == "PodScheduled" && $0.reason == "SchedulingGated"
        }) {
            reason = "SchedulingGated"
        }
        let sidecars = Set(
            pod.spec.initContainers.lazy
                .filter { $0.restartPolicy == "Always" }.map(\.name))
        total += sidecars.count
        let (isInitializing, ofSidecars) = readInitContainers(sidecars)
        if !isInitializing || status.conditions.findTrue("Initialized") != nil {
            (restarts, lastRestart) = ofSidecars
            readContainers()
        }
        guard pod.metadata.isBeingDeleted else { return }
        if status.reason == "NodeLost" {
            reason = "Unknown"
        } else if !status.hasEnded {
            reason = "Terminating"
        }
    }

    /// Reads the init containers up to the first one that blocks the start of the containers.
    ///
    /// - Returns: Whether there is one, and the restarts of sidecars, which are always included.
    private mutating func readInitContainers(
        _ sidecars: Set<String>
    ) -> (isInitializing: Bool, ofSidecars: (Int, Timestamp?)) {
        var ofSidecars: (Int, Timestamp?) = (0, nil)
        for (index, container) in pod.status.initContainerStatuses.enumerated() {
            count(container, &restarts, &lastRestart)
            let isSidecar = sidecars.contains(container.name)
            if isSidecar { count(container, &ofSidecars.0, &ofSidecars.1) }
            if container.state.terminated.map({ $0.exitCode == 0 }) == true { continue }
            if isSidecar, container.started == true {
                if container.ready { ready += 1 }
                continue
            }
            reason = "Init:" + initReason(container.state, index)
            return (true, ofSidecars)
        }
        return (false, ofSidecars)
    }

    private func initReason(_ state: CoreV1.ContainerState, _ index: Int) -> String {
        if let terminated = state.terminated { return terminated.shownReason }
        if let waiting = state.waiting, !waiting.reason.isEmpty,
            waiting.reason != "PodInitializing"
        {
            return waiting.reason
        }
        return "\(index)/\(pod.spec.initContainers.count)"
    }

    private mutating func readContainers() {
        var isRunning = false
        var failure: String?
        for container in pod.status.containerStatuses.reversed() {
            count(container, &restarts, &lastRestart)
            if let waiting = container.state.waiting, !waiting.reason.isEmpty {
                reason = waiting.reason
            } else if let terminated = container.state.terminated {
                reason = terminated.shownReason
                if terminated.exitCode != 0 { failure = reason }
            } else if container.ready, container.state.running != nil {
                isRunning = true
                ready += 1
            }
        }
        // The first container has completed, but others may run or have failed.
        guard reason == "Completed" else { return }
        if isRunning, pod.status.conditions.findTrue("Ready") != nil {
            reason = "Running"
        } else {
            reason = failure ?? (isRunning ? "NotReady" : reason)
        }
    }

    private func count(
        _ container: CoreV1.ContainerStatus, _ restarts: inout Int, _ last: inout Timestamp?
    ) {
        restarts += container.restartCount
        guard let finished = container.lastState.terminated?.finishedAt else { return }
        if last.map({ $0 < finished }) ?? true { last = finished }
    }

    /// The number of satisfied readiness gates.
    var readinessGates: String {
        let gates = pod.spec.readinessGates
        guard !gates.isEmpty else { return nothing }
        let met = Set(pod.status.conditions.filter(\.isTrue).map(\.type))
        let open = gates.count { met.contains($0.conditionType) }
        return "\(open)/\(gates.count)"
    }
}

extension CoreV1.ContainerStateTerminated {
    fileprivate var shownReason: String {
        if !reason.isEmpty { return reason }
        return signal != 0 ? "Signal:\(signal)" : "ExitCode:\(exitCode)"
    }
}
