import APIClient
import Kubernetes
import Wire

/// A container of a simulated pod. It starts, ends, and restarts according to its restart policy.
struct SimulatedContainer {
    private let container: CoreV1.Container
    private let pod: SimulatedPod
    /// Whether the container runs with another image than the pod specifies now.
    private let isOutdated: Bool
    private let isSidecar: Bool
    private(set) var status: CoreV1.ContainerStatus

    static let crashLoop = "CrashLoopBackOff"
    /// Delay before the first restart. It doubles with each restart.
    static let backoffFirst = Duration.seconds(10)
    static let backoffMax = Duration.seconds(300)

    /// - Parameter known: The last reported status.
    init(_ known: CoreV1.ContainerStatus?, _ container: CoreV1.Container, of pod: SimulatedPod, isSidecar: Bool = false)
    {
        self.isSidecar = isSidecar
        self.container = container
        self.pod = pod
        status = known ?? CoreV1.ContainerStatus()
        status.name = container.name
        isOutdated = status.runsOtherImage(than: container)
        status.image = container.image
        if known == nil { status.volumeMounts = container.mountStatuses }
    }

    /// Updates the container to the current time. Returns the time until its next change.
    mutating func advance() -> Duration? {
        if status.state.terminated != nil { return nil }
        if isOutdated { stopForNewImage() }
        if status.state.running == nil {
            if let pause = timeUntilRestart(), pause > .zero { return pause }
            if let waiting = pod.obstacle(of: container) {
                status.state = CoreV1.ContainerState { $0.waiting = waiting }
                status.started = false
                return SimulatedPod.retryInterval
            }
            start()
        }
        let runFor = timeUntilEnd()
        if let runFor, runFor <= .zero {
            finish()
            return status.state.waiting == nil ? nil : timeUntilRestart()
        }
        return [runFor, probe()].compactMap { $0 }.min()
    }

    /// Sets the results of the probes, which succeed after their initial delays. Returns the time until the next one.
    private mutating func probe() -> Duration? {
        if pod.isHeldUnready { status.ready = false }
        if status.ready { return nil }
        status.started = false
        if let pause = timeUntilSuccess(container.startupProbe, unless: .failsStartupProbe) { return pause }
        status.started = true
        if let pause = timeUntilSuccess(container.readinessProbe, unless: .failsReadinessProbe) { return pause }
        status.ready = !pod.isHeldUnready
        return nil
    }

    /// Returns nil if a probe succeeds now.
    private func timeUntilSuccess(_ probe: CoreV1.Probe?, unless failure: PodProblem.Effect) -> Duration? {
        guard let probe, let start = status.state.running?.startedAt else { return nil }
        if pod.problemsByContainer[container.name, default: []].contains(where: { $0.effect == failure }) {
            return SimulatedPod.retryInterval
        }
        let left = start + .seconds(probe.initialDelaySeconds) - pod.now
        return left > .zero ? left : nil
    }

    /// A container whose image has changed is replaced at once, whatever its restart policy.
    private mutating func stopForNewImage() {
        status.lastState = CoreV1.ContainerState { $0.terminated = ended(with: 0) }
        status.state = CoreV1.ContainerState()
        status.ready = false
    }

    private func ended(with code: Int) -> CoreV1.ContainerStateTerminated {
        CoreV1.ContainerStateTerminated {
            $0.exitCode = code
            $0.reason = code == 0 ? "Completed" : "Error"
            $0.startedAt = status.state.running?.startedAt
            $0.finishedAt = pod.now.wholeSeconds
            $0.containerID = status.containerID
        }
    }

    private mutating func start() {
        let hasRunBefore = status.lastState.terminated != nil
        if hasRunBefore { status.restartCount += 1 }
        status.state = CoreV1.ContainerState()
        status.state.running = CoreV1.ContainerStateRunning {
            $0.startedAt = pod.now.wholeSeconds
        }
        status.imageID = container.image
        status.containerID = pod.containerID(container.name, restarts: status.restartCount)
    }

    private func timeUntilEnd() -> Duration? {
        guard !isSidecar, let duration = pod.runDuration,
            let start = status.state.running?.startedAt
        else { return nil }
        return start + duration - pod.now
    }

    /// Whether the container has just ended in a way that restarts the whole pod.
    private(set) var restartsAll = false

    /// Ends the container. If it must restart, it waits for the backoff.
    private mutating func finish() {
        let code = pod.exitCode
        restartsAll = container.restartRule(for: code)?.action == "RestartAllContainers"
        let ended = ended(with: code)
        status.ready = false
        status.started = false
        status.state = CoreV1.ContainerState()
        guard restarts(after: code) else {
            status.state.terminated = ended
            return
        }
        status.lastState = CoreV1.ContainerState()
        status.lastState.terminated = ended
        status.state.waiting = CoreV1.ContainerStateWaiting {
            $0.reason = Self.crashLoop
            $0.message =
                "back-off \(goText(backoff)) restarting failed container=\(container.name) "
                + "pod=\(pod.pod.kubeletName)"
        }
    }

    private func restarts(after code: Int) -> Bool {
        if container.restartRule(for: code) != nil { return true }
        return switch container.restartPolicy ?? pod.restartPolicy {
        case "Never": false
        case "OnFailure": code != 0
        default: true
        }
    }

    private var backoff: Duration {
        let doublings = min(status.restartCount, 5)
        return min(Self.backoffFirst * (1 << doublings), Self.backoffMax)
    }

    private func timeUntilRestart() -> Duration? {
        guard status.state.waiting?.reason == Self.crashLoop, let end = status.lastState.terminated?.finishedAt else {
            return nil
        }
        return end + backoff - pod.now
    }

    /// `10s`, `2m40s`
    private func goText(_ duration: Duration) -> String {
        let seconds = duration.components.seconds
        return seconds < 60 ? "\(seconds)s" : "\(seconds / 60)m\(seconds % 60)s"
    }
}

extension CoreV1.ContainerStatus {
    /// Whether the container runs, or has run.
    var hasRun: Bool { state.running != nil || lastState.terminated != nil || state.terminated?.startedAt != nil }

    /// Whether an init container has succeeded, or a sidecar has started.
    var completesInitialization: Bool { started == true || state.terminated?.exitCode == 0 }

    /// Real runtimes normalize image names, so a status that is copied from a real node is not compared.
    func runsOtherImage(than container: CoreV1.Container) -> Bool {
        state.running != nil && imageID != container.image && containerID.hasPrefix("simulated://")
    }
}

extension CoreV1.Container {
    /// The first of the container's own rules for an exit code.
    fileprivate func restartRule(for code: Int) -> CoreV1.ContainerRestartRule? {
        restartPolicyRules.first { rule in
            guard let codes = rule.exitCodes else { return false }
            return codes.values.contains(code) == (codes.operator == "In")
        }
    }
}
