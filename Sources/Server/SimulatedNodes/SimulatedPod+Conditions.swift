import Kubernetes
import Wire

extension SimulatedPod {
    /// Sets the conditions that depend on the rest of the status.
    func updateConditions(_ status: inout CoreV1.PodStatus) {
        let hasEnded = status.hasEnded
        let ready = readiness(status)
        var conditions = status.conditions
        setCondition("PodReadyToStartContainers", status.hasSandbox && !hasEnded, Finding(), &conditions)
        let initialized = initialization(status)
        setCondition("Initialized", initialized.reason != Self.notInitialized, initialized, &conditions)
        let obstacles = ready.isGood ? closedGates(conditions) : []
        if obstacles.isEmpty {
            setCondition("Ready", ready.isGood, ready, &conditions)
        } else {
            let finding = Finding("ReadinessGatesNotReady", obstacles.joined(separator: ", "))
            setCondition("Ready", false, finding, &conditions)
        }
        setCondition("ContainersReady", ready.isGood, ready, &conditions)
        if pod.spec.mayRestartAll {
            setCondition("AllContainersRestarting", false, Finding(Self.reason(ofEnd: status), ""), &conditions)
        }
        setCondition("PodScheduled", true, Finding(), &conditions)
        if hasEnded { conditions.removeAll { ResizeCondition.all.contains($0.type) } }
        status.conditions = conditions
    }

    /// The reason for a condition; empty for a condition that is true.
    private struct Finding {
        var reason = ""
        var message = ""
        var isGood: Bool { reason.isEmpty }

        init() {}
        init(_ reason: String, _ message: String) {
            self.reason = reason
            self.message = message
        }
    }

    private static let notInitialized = "ContainersNotInitialized"

    /// Empty if the pod has not ended.
    private static func reason(ofEnd status: CoreV1.PodStatus) -> String {
        switch status.phase {
        case "Succeeded": "PodCompleted"
        case "Failed": "PodFailed"
        default: ""
        }
    }

    private func readiness(_ status: CoreV1.PodStatus) -> Finding {
        if status.hasEnded { return Finding(Self.reason(ofEnd: status), "") }
        let sidecars = Set(pod.spec.initContainers.filter(\.isSidecar).map(\.name))
        let serving = status.initContainerStatuses.filter { sidecars.contains($0.name) } + status.containerStatuses
        let unready = serving.filter { !$0.ready }.map(\.name)
        if unready.isEmpty { return Finding() }
        let names = unready.joined(separator: " ")
        return Finding("ContainersNotReady", "containers with unready status: [\(names)]")
    }

    /// A pod without init containers is initialized from the beginning.
    private func initialization(_ status: CoreV1.PodStatus) -> Finding {
        if status.phase == "Succeeded" { return Finding("PodCompleted", "") }
        if status.containerStatuses.contains(where: \.hasRun) { return Finding() }
        let complete = Set(status.initContainerStatuses.filter(\.completesInitialization).map(\.name))
        let waiting = pod.spec.initContainers.map(\.name).filter { !complete.contains($0) }
        if waiting.isEmpty { return Finding() }
        return Finding(
            Self.notInitialized, "containers with incomplete status: [\(waiting.joined(separator: " "))]")
    }

    /// Why readiness gates are closed, for each of those.
    private func closedGates(_ conditions: [CoreV1.PodCondition]) -> [String] {
        let gates = pod.spec.readinessGates
        guard !gates.isEmpty else { return [] }
        let byType = Dictionary(grouping: conditions, by: \.type)
        return gates.compactMap { gate in
            let type = gate.conditionType
            guard let condition = byType[type]?.first else {
                return "corresponding condition of pod readiness gate \"\(type)\" does not exist."
            }
            if condition.isTrue { return nil }
            return "the status of pod readiness gate \"\(type)\" is not \"True\", but \(condition.status.prefix(64))"
        }
    }

    private func setCondition(
        _ type: String, _ value: Bool, _ finding: Finding, _ conditions: inout [CoreV1.PodCondition]
    ) {
        let index = conditions.set(
            type, value ? "True" : "False", reason: finding.reason, finding.message, now: now)
        conditions[index].observedGeneration = pod.metadata.generation
    }
}

extension CoreV1.PodSpec {
    /// Whether a container has a rule that restarts the whole pod.
    fileprivate var mayRestartAll: Bool {
        (containers + initContainers).contains { container in
            container.restartPolicyRules.contains { $0.action == "RestartAllContainers" }
        }
    }
}
