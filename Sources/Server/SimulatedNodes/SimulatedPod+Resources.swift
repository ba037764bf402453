import APIClient
import Kubernetes
import Wire

/// What a simulated node has, and what its other pods use of it.
struct NodeLoad: Sendable {
    let allocatable: [String: Quantity]
    let used: [String: Quantity]
}

extension SimulatedPod {
    /// How long a resize in place takes.
    static let resizeDuration = Duration.seconds(1)
    /// Interval between checks whether there is room for a resize.
    static let resizeInterval = Duration.seconds(5)

    /// Whether the pod may ask for other amounts than its containers have. Each change of the spec raises the generation.
    var mayBeResized: Bool {
        let status = pod.status
        return status.resources != nil && !pod.metadata.isBeingDeleted
            && (status.observedGeneration != pod.metadata.generation
                || status.conditions.contains { ResizeCondition.all.contains($0.type) })
    }

    /// The resources of the whole pod, as the spec asks for them.
    var wantedResources: CoreV1.ResourceRequirements {
        let amounts = PodAmounts(wantedBy: pod.spec)
        return CoreV1.ResourceRequirements {
            $0.requests = amounts.requests
            $0.limits = amounts.limits
        }
    }

    /// Brings the amounts of the containers closer to the spec, as a kubelet does: it first reserves them on the node,
    /// if there is room, and then changes the containers. Returns the time until the next step.
    func resize(_ status: inout CoreV1.PodStatus) -> Duration? {
        guard mayBeResized else {
            if status.resources == nil { allocate(wantedResources, &status, changesContainers: true) }
            return nil
        }
        let wanted = wantedResources
        let isDone =
            status.resources == wanted
            && zip(pod.spec.containers, status.containerStatuses).allSatisfy {
                $0.resources == $1.resources || $1.state.terminated != nil
            }
        if isDone {
            status.conditions.removeAll { ResizeCondition.all.contains($0.type) }
            return nil
        }
        let started = status.conditions.first {
            $0.type == ResizeCondition.inProgress && $0.observedGeneration == pod.metadata.generation
        }
        if let started {
            let left = (started.lastTransitionTime ?? now) + Self.resizeDuration - now
            if left > .zero { return left }
            restartForResize(&status.containerStatuses)
            allocate(wanted, &status, changesContainers: true)
            status.conditions.removeAll { ResizeCondition.all.contains($0.type) }
            return nil
        }
        if let shortage = shortage(of: wanted.requests) {
            setResizeCondition(ResizeCondition.pending, reason: "Deferred", shortage.message, &status)
            return Self.resizeInterval
        }
        status.conditions.removeAll { ResizeCondition.all.contains($0.type) }
        allocate(wanted, &status, changesContainers: false)
        setResizeCondition(ResizeCondition.inProgress, reason: "", "", &status)
        return Self.resizeDuration
    }

    /// Reserves what the spec asks for.
    private func allocate(
        _ wanted: CoreV1.ResourceRequirements, _ status: inout CoreV1.PodStatus, changesContainers: Bool
    ) {
        status.allocatedResources = wanted.requests
        if changesContainers { status.resources = wanted }
        let containers = pod.spec.containers + pod.spec.initContainers
        let resources = Dictionary(containers.map { ($0.name, $0.resources) }) { first, _ in first }
        func change(_ statuses: inout [CoreV1.ContainerStatus]) {
            for index in statuses.indices
            where statuses[index].state.terminated == nil || statuses[index].resources == nil {
                guard let own = resources[statuses[index].name] else { continue }
                statuses[index].allocatedResources = own.requests
                if changesContainers { statuses[index].resources = own }
            }
        }
        change(&status.containerStatuses)
        change(&status.initContainerStatuses)
    }

    /// Restarts the containers whose policy asks for it when a resource changes.
    private func restartForResize(_ statuses: inout [CoreV1.ContainerStatus]) {
        let indexes = Dictionary(zip(statuses.map(\.name), 0...)) { first, _ in first }
        for container in pod.spec.containers {
            guard let index = indexes[container.name],
                let running = statuses[index].state.running,
                let before = statuses[index].resources
            else { continue }
            let restarts = container.resizePolicy.contains { policy in
                let name = policy.resourceName
                return policy.restartPolicy == "RestartContainer"
                    && (before.requests[name] != container.resources.requests[name]
                        || before.limits[name] != container.resources.limits[name])
            }
            guard restarts else { continue }
            let ended = CoreV1.ContainerStateTerminated {
                $0.reason = "Completed"
                $0.startedAt = running.startedAt
                $0.finishedAt = now.wholeSeconds
                $0.containerID = statuses[index].containerID
            }
            statuses[index].lastState = CoreV1.ContainerState()
            statuses[index].lastState.terminated = ended
            statuses[index].restartCount += 1
            statuses[index].state.running = CoreV1.ContainerStateRunning {
                $0.startedAt = now.wholeSeconds
            }
            statuses[index].containerID = containerID(
                container.name, restarts: statuses[index].restartCount)
        }
    }

    /// A resource of which the node has too little.
    private struct Shortage {
        let resource: String
        let message: String
    }

    /// Why the node has no room for the pod; nil if it has.
    private func shortage(of requests: [String: Quantity]) -> Shortage? {
        guard let load else { return nil }
        for name in ["pods", "cpu", "memory"] {
            guard let wanted = requests[name], !wanted.isZero else { continue }
            let (used, capacity) = (load.used[name] ?? .zero, load.allocatable[name] ?? .zero)
            guard (wanted + used).compare(capacity) > 0 else { continue }
            let numbers = [wanted, used, capacity].map { name == "cpu" ? $0.milliunits : $0.units }
            return Shortage(
                resource: name,
                message: "Node didn't have enough resource: \(name), requested: \(numbers[0]), used: \(numbers[1]), "
                    + "capacity: \(numbers[2])")
        }
        return nil
    }

    /// Whether the pod is new and no scheduler has checked that it fits.
    var needsAdmission: Bool {
        pod.status.startTime == nil && !pod.status.hasEnded && !pod.metadata.isBeingDeleted
            && !pod.status.isScheduled
    }

    static let rejectionPrefix = "Pod was rejected: "

    /// The status of a pod that the node rejects; nil if it admits the pod.
    func refusal() -> CoreV1.PodStatus? {
        if let problem = problems.first(where: { $0.effect == .rejectsPod }) {
            return rejected(problem.reason, problem.message)
        }
        guard needsAdmission else { return nil }
        let requests = wantedResources.requests.merging(["pods": Quantity(1)]) { $1 }
        return shortage(of: requests).map { rejected("OutOf\($0.resource)", $0.message) }
    }

    private func rejected(_ reason: String, _ message: String) -> CoreV1.PodStatus {
        CoreV1.PodStatus {
            $0.qosClass = pod.status.qosClass
            $0.observedGeneration = pod.metadata.generation
            $0.phase = "Failed"
            $0.reason = reason
            $0.message = Self.rejectionPrefix + message
        }
    }

    private func setResizeCondition(
        _ type: String, reason: String, _ message: String, _ status: inout CoreV1.PodStatus
    ) {
        let old = status.conditions.first { $0.type == type && $0.reason == reason }
        status.conditions.removeAll { ResizeCondition.all.contains($0.type) }
        status.conditions.append(
            CoreV1.PodCondition {
                $0.type = type
                $0.status = "True"
                $0.reason = reason
                $0.message = message
                $0.observedGeneration = pod.metadata.generation
                $0.lastTransitionTime = old?.lastTransitionTime ?? now.wholeSeconds
            })
    }
}

/// The conditions of a pod that is resized in place.
enum ResizeCondition {
    static let pending = "PodResizePending"
    static let inProgress = "PodResizeInProgress"
    static let all = [pending, inProgress]

    /// The event for a change of a pod's resize; nil if nothing has changed.
    static func note(before: CoreV1.Pod, after: CoreV1.Pod) -> EventNote? {
        let old = before.status.conditions.filter { all.contains($0.type) }
        let new = after.status.conditions.filter { all.contains($0.type) }
        if old.map(key) == new.map(key) || after.status.hasEnded || after.metadata.isBeingDeleted {
            return nil
        }
        let reference = CoreV1.ObjectReference(to: after.tree)
        guard let condition = new.first else {
            guard old.contains(where: { $0.type == inProgress }) else { return nil }
            return EventNote(
                .normal, about: reference, "ResizeCompleted", "Pod resize completed: \(summary(of: after, error: ""))")
        }
        if condition.type == inProgress {
            return EventNote(
                .normal, about: reference, "ResizeStarted", "Pod resize started: \(summary(of: after, error: ""))")
        }
        return EventNote(
            .warning, about: reference, "Resize\(condition.reason)",
            "Pod resize \(condition.reason): \(summary(of: after, error: condition.message))")
    }

    private static func key(_ condition: CoreV1.PodCondition) -> [String] {
        [condition.type, condition.reason, condition.message, "\(condition.observedGeneration)"]
    }

    /// The wanted resources as JSON, in the format of a kubelet.
    private static func summary(of pod: CoreV1.Pod, error: String) -> String {
        func list(_ name: String, _ containers: [CoreV1.Container]) -> [String] {
            guard !containers.isEmpty else { return [] }
            let entries = containers.map { container in
                let resources = String(decoding: ObjectCodec.encode(container.resources.tree, .json), as: UTF8.self)
                return "{\"name\":\"\(container.name)\",\"resources\":\(resources)}"
            }
            return ["\"\(name)\":[\(entries.joined(separator: ","))]"]
        }
        let parts =
            list("initContainers", pod.spec.initContainers) + list("containers", pod.spec.containers)
            + ["\"generation\":\(pod.metadata.generation)"] + (error.isEmpty ? [] : ["\"error\":\"\(error)\""])
        return "{\(parts.joined(separator: ","))}"
    }
}
