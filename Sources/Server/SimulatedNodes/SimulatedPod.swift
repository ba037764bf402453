import APIClient
import Controllers
import Kubernetes
import Wire

/// A pod on a simulated node. Its next step depends only on the object and the time, so that a node can restart at any
/// moment.
///
/// Pods of Jobs, of Helm's and Argo CD's hooks and of `kubectl run -i`, and those that empty volumes, succeed
/// after a second. The containers of all others run for ever, unless annotations specify something else:
///
///     simulated.martlet.dev/run-duration: 5s       how long each container runs
///     simulated.martlet.dev/exit-code: "1"         with what code it ends then
///     simulated.martlet.dev/start-delay: 2s        how long it takes until containers start
///     simulated.martlet.dev/termination-delay: 3s  how long it takes to end when deleted
///     simulated.martlet.dev/ready: "false"         its containers are not ready
///
/// Init containers end immediately with code 0. Sidecars and ephemeral containers run as long as the pod. A container
/// is ready when it runs, or, with startup and readiness probes, after their initial delays.
struct SimulatedPod: Sendable {
    let pod: CoreV1.Pod
    let place: NodeLocation
    /// The pod's own address, or that of the node if the pod uses the host network.
    let podIP: String
    let now: Timestamp
    /// Whether its containers wait for the volumes of its claims.
    var lacksVolumes = false
    /// Whether its containers are not ready, because of its own annotation or its node's.
    var isHeldUnready = false
    /// What a kubelet would find. The pod behaves as it would on a real node.
    var problems: [PodProblem] = [] {
        didSet { problemsByContainer = Dictionary(grouping: problems, by: \.container) }
    }
    private(set) var problemsByContainer: [String?: [PodProblem]] = [:]
    /// Needed only if the pod ``mayBeResized`` or ``needsAdmission``.
    var load: NodeLoad?
    /// How long each container runs; nil if it runs for ever.
    private(set) var runDuration: Duration?
    private(set) var exitCode: Int = 0
    let restartPolicy: String

    /// - Parameter defaultRunDuration: Applies if the pod has no annotation for it.
    init(pod: CoreV1.Pod, place: NodeLocation, podIP: String, now: Timestamp, defaultRunDuration: Duration? = nil) {
        self.pod = pod
        self.place = place
        self.podIP = podIP
        self.now = now
        restartPolicy = pod.spec.restartPolicy
        isHeldUnready = annotation("ready") == "false"
        runDuration = duration("run-duration") ?? defaultRunDuration ?? (isTask ? Self.taskDuration : nil)
        if runDuration != nil { exitCode = annotation("exit-code").flatMap { Int32($0) }.map(Int.init) ?? 0 }
    }

    /// Interval between checks of a pod that lacks volumes or has problems.
    static let retryInterval = Duration.seconds(2)
    static let deadlineExceeded = "DeadlineExceeded"

    /// The next action of the node for a pod.
    enum Step: Hashable, Sendable {
        /// Do nothing. Check again after the given time, if there is one.
        case rest(Duration?)
        /// Write the status. Check again after the given time, if there is one.
        case report(CoreV1.PodStatus, then: Duration?)
        /// Write the status if it differs, then remove the pod.
        case remove(CoreV1.PodStatus)
    }

    func step() -> Step {
        if pod.metadata.isBeingDeleted { return end() }
        if pod.status.hasEnded { return .rest(nil) }
        if let refusal = refusal() { return .report(refusal, then: nil) }
        var status = begun()
        var wake: Duration?
        let startDelay = timeUntilStart(status)
        if startDelay > .zero {
            status.phase = "Pending"
            wait(&status)
            wake = startDelay
        } else {
            wake = run(&status)
        }
        if !status.hasEnded, let left = timeUntilDeadline(status) {
            wake = left > .zero ? min(left, wake ?? left) : nil
            if left <= .zero { failForDeadline(&status) }
        }
        updateConditions(&status)
        return status == pod.status ? .rest(wake) : .report(status, then: wake)
    }

    // MARK: Beginning

    /// The status with addresses and start time.
    private func begun() -> CoreV1.PodStatus {
        var status = pod.status
        status.observedGeneration = pod.metadata.generation
        status.startTime = status.startTime ?? now.wholeSeconds
        status.hostIP = place.hostIP
        status.hostIPs = [CoreV1.HostIP { $0.ip = place.hostIP }]
        status.podIP = podIP
        status.podIPs = [CoreV1.PodIP { $0.ip = podIP }]
        return status
    }

    private func timeUntilStart(_ status: CoreV1.PodStatus) -> Duration {
        if status.hasSandbox { return .zero }
        if lacksVolumes || problems.contains(where: { $0.effect == .holdsPod }) { return Self.retryInterval }
        guard let delay = duration("start-delay"), let start = status.startTime else {
            return .zero
        }
        return start + delay - now
    }

    private func wait(_ status: inout CoreV1.PodStatus) {
        let waiting = pod.spec.initContainers.isEmpty ? "ContainerCreating" : "PodInitializing"
        status.containerStatuses = pod.spec.containers.map { container in
            waitingStatus(container, reason: waiting)
        }
        status.initContainerStatuses = pod.spec.initContainers.map { container in
            waitingStatus(container, reason: waiting)
        }
    }

    private func waitingStatus(
        _ container: CoreV1.Container, reason: String
    ) -> CoreV1.ContainerStatus {
        CoreV1.ContainerStatus {
            $0.name = container.name
            $0.image = container.image
            $0.volumeMounts = container.mountStatuses
            $0.started = false
            $0.state.waiting = CoreV1.ContainerStateWaiting { $0.reason = reason }
        }
    }

    // MARK: Running

    /// Updates all containers to the current time. Returns the time until the next change.
    private func run(_ status: inout CoreV1.PodStatus) -> Duration? {
        var wakes: [Duration] = []
        guard initialize(&status, wakes: &wakes) else {
            status.phase = "Pending"
            status.containerStatuses = pod.spec.containers.map { waitingStatus($0, reason: "PodInitializing") }
            return wakes.min()
        }
        var restartsAll = false
        let statuses = status.containerStatuses.byName
        status.containerStatuses = pod.spec.containers.map { container in
            var life = SimulatedContainer(
                statuses[container.name], container, of: self)
            if let wake = life.advance() { wakes.append(wake) }
            restartsAll = restartsAll || life.restartsAll
            return life.status
        }
        if restartsAll {
            restartAll(&status)
            wakes = [runDuration].compactMap { $0 }
        }
        status.phase = phase(status.containerStatuses)
        let debugStatuses = status.ephemeralContainerStatuses.byName
        status.ephemeralContainerStatuses = pod.debugContainers.map { container in
            let known = debugStatuses[container.name]
            if let known, known.state.waiting == nil { return known }
            guard let held = heldStatus(container) else { return started(container.name, container.image) }
            wakes.append(Self.retryInterval)
            return held
        }
        if status.hasEnded {
            stopAll(&status)
        } else if let wake = resize(&status) {
            wakes.append(wake)
        }
        return wakes.min()
    }

    /// Runs the init containers in order. Returns whether the pod's other containers can start.
    private func initialize(_ status: inout CoreV1.PodStatus, wakes: inout [Duration]) -> Bool {
        let wasInitialized = status.containerStatuses.contains(where: \.hasRun)
        let known = status.initContainerStatuses.byName
        var isComplete = true
        status.initContainerStatuses = pod.spec.initContainers.map { container in
            guard isComplete else { return waitingStatus(container, reason: "PodInitializing") }
            let (new, wake) = advance(initContainer: container, from: known[container.name])
            if let wake { wakes.append(wake) }
            isComplete = wasInitialized || new.completesInitialization
            return new
        }
        return isComplete
    }

    private func advance(
        initContainer container: CoreV1.Container, from known: CoreV1.ContainerStatus?
    ) -> (status: CoreV1.ContainerStatus, wake: Duration?) {
        if container.isSidecar {
            var life = SimulatedContainer(known, container, of: self, isSidecar: true)
            let wake = life.advance()
            return (life.status, wake)
        }
        if let known, known.state.terminated?.exitCode == 0 { return (known, nil) }
        guard let held = heldStatus(container) else { return (completed(container), nil) }
        return (held, Self.retryInterval)
    }

    /// The status of a container that has never run and cannot be created; nil if it can.
    private func heldStatus(_ container: CoreV1.Container) -> CoreV1.ContainerStatus? {
        guard let waiting = obstacle(of: container) else { return nil }
        var status = waitingStatus(container, reason: waiting.reason)
        status.state.waiting = waiting
        return status
    }

    /// Why a container cannot be created; nil if it can.
    func obstacle(of container: CoreV1.Container) -> CoreV1.ContainerStateWaiting? {
        for problem in problemsByContainer[container.name] ?? [] {
            guard case .holdsContainer(let reason, let message) = problem.effect else { continue }
            return CoreV1.ContainerStateWaiting {
                $0.reason = reason
                $0.message = message
            }
        }
        return nil
    }

    /// Ends all containers, and starts them again at once.
    private func restartAll(_ status: inout CoreV1.PodStatus) {
        func restarted(_ old: CoreV1.ContainerStatus) -> CoreV1.ContainerStatus {
            guard old.hasRun else { return old }
            var new = old
            new.lastState = CoreV1.ContainerState()
            new.lastState.terminated = stopped(old, 0).state.terminated ?? old.lastState.terminated
            if old.state.waiting != nil { new.lastState = old.lastState }
            new.restartCount += 1
            new.containerID = containerID(old.name, restarts: new.restartCount)
            new.state = CoreV1.ContainerState()
            new.state.running = CoreV1.ContainerStateRunning { $0.startedAt = now.wholeSeconds }
            new.started = true
            new.ready = !isHeldUnready
            return new
        }
        status.containerStatuses = status.containerStatuses.map(restarted)
        status.initContainerStatuses = status.initContainerStatuses.map { status in
            status.state.terminated == nil ? restarted(status) : status
        }
    }

    private func started(_ name: String, _ image: String) -> CoreV1.ContainerStatus {
        CoreV1.ContainerStatus {
            $0.name = name
            $0.image = image
            $0.imageID = image
            $0.containerID = containerID(name, restarts: 0)
            $0.state.running = CoreV1.ContainerStateRunning { $0.startedAt = now.wholeSeconds }
        }
    }

    private func completed(_ container: CoreV1.Container) -> CoreV1.ContainerStatus {
        CoreV1.ContainerStatus {
            $0.name = container.name
            $0.image = container.image
            $0.imageID = container.image
            $0.volumeMounts = container.mountStatuses
            $0.containerID = containerID(container.name, restarts: 0)
            $0.ready = true
            $0.started = false
            $0.state.terminated = CoreV1.ContainerStateTerminated {
                $0.reason = "Completed"
                $0.startedAt = now.wholeSeconds
                $0.finishedAt = now.wholeSeconds
                $0.containerID = containerID(container.name, restarts: 0)
            }
        }
    }

    private func phase(_ containers: [CoreV1.ContainerStatus]) -> String {
        if containers.contains(where: { $0.state.waiting != nil && !$0.hasRun }) { return "Pending" }
        let ended = containers.compactMap(\.state.terminated)
        guard ended.count == containers.count else { return "Running" }
        return ended.allSatisfy { $0.exitCode == 0 } ? "Succeeded" : "Failed"
    }

    // MARK: Ending

    /// Returns nil if the pod has no `activeDeadlineSeconds`.
    private func timeUntilDeadline(_ status: CoreV1.PodStatus) -> Duration? {
        guard let seconds = pod.spec.activeDeadlineSeconds, let start = status.startTime else { return nil }
        return .seconds(seconds) - (now - start)
    }

    private func failForDeadline(_ status: inout CoreV1.PodStatus) {
        stopAll(&status)
        status.phase = "Failed"
        status.reason = Self.deadlineExceeded
        status.message = "Pod was active on the node longer than the specified deadline"
    }

    /// Stops running containers, immediately or after the requested delay, and then removes the pod.
    private func end() -> Step {
        if let pause = pod.timeForRemoval(at: now) { return .rest(pause) }
        if let pause = timeUntilStop(), pause > .zero { return .rest(pause) }
        var status = pod.status
        let isStarted = status.startTime != nil
        guard isStarted else { return .remove(status) }
        stopAll(&status)
        if !status.hasEnded { status.phase = phase(status.containerStatuses) }
        updateConditions(&status)
        return .remove(status)
    }

    private func timeUntilStop() -> Duration? {
        guard let deadline = pod.metadata.deletionTimestamp,
            let delay = duration("termination-delay") ?? preStopSleep
        else { return nil }
        let grace = Duration.seconds(pod.metadata.deletionGracePeriodSeconds ?? 0)
        return deadline - grace + min(delay, grace) - now
    }

    /// The longest `preStop` hook with a sleep action among the running containers; nil if there is none.
    private var preStopSleep: Duration? {
        let statuses = (pod.status.initContainerStatuses + pod.status.containerStatuses).byName
        let sleeps: [Int] = (pod.spec.initContainers + pod.spec.containers).compactMap { container in
            guard let sleep = container.lifecycle?.preStop?.sleep else { return nil }
            return statuses[container.name]?.state.running != nil ? sleep.seconds : nil
        }
        return sleeps.max().map { .seconds($0) }
    }

    private func stopAll(_ status: inout CoreV1.PodStatus) {
        status.containerStatuses = status.containerStatuses.map { stopped($0, codeOfStop($0)) }
        status.initContainerStatuses = status.initContainerStatuses.map { stopped($0, 0) }
        status.ephemeralContainerStatuses = status.ephemeralContainerStatuses.map { stopped($0, 0) }
    }

    /// Exit code of a container that is stopped by SIGTERM. Containers without a run duration end successfully. Others
    /// have not finished their work, and fail.
    private func codeOfStop(_ status: CoreV1.ContainerStatus) -> Int {
        if runDuration == nil { return 0 }
        let last = status.state.running == nil ? status.lastState.terminated?.exitCode : nil
        return last ?? 143
    }

    private func stopped(_ status: CoreV1.ContainerStatus, _ exitCode: Int) -> CoreV1.ContainerStatus {
        guard status.state.terminated == nil else { return status }
        var status = status
        let startedAt = status.state.running?.startedAt
        let hasRun = status.hasRun
        status.ready = false
        status.started = false
        status.state = CoreV1.ContainerState()
        guard hasRun else {
            status.state.terminated = CoreV1.ContainerStateTerminated {
                $0.exitCode = 137
                $0.reason = "ContainerStatusUnknown"
                $0.message = "The container could not be located when the pod was terminated"
            }
            return status
        }
        status.state.terminated = CoreV1.ContainerStateTerminated {
            $0.exitCode = exitCode
            $0.reason = exitCode == 0 ? "Completed" : "Error"
            $0.startedAt = startedAt ?? now.wholeSeconds
            $0.finishedAt = now.wholeSeconds
            $0.containerID = status.containerID
        }
        return status
    }

    // MARK: How long containers run

    /// How long pods run that end by themselves.
    static let taskDuration = Duration.seconds(1)

    /// Whether the pod is expected to end by itself.
    private var isTask: Bool {
        guard restartPolicy != "Always" else { return false }
        let metadata = pod.metadata
        return metadata.controllerReference?.kind == "Job"
            || metadata.annotation("helm.sh/hook") != nil || metadata.name.hasPrefix("recycler-for-")
            || metadata.annotation("argocd.argoproj.io/hook") != nil || pod.spec.containers.contains(where: \.stdinOnce)
    }

    // MARK: What the annotations ask for

    static let annotationPrefix = "simulated.martlet.dev/"

    func annotation(_ name: String) -> String? {
        pod.metadata.annotation(Self.annotationPrefix + name)
    }

    /// Parses a duration in Go's format; nil if it is missing or invalid.
    func duration(_ name: String) -> Duration? { Self.duration(name, of: pod.metadata) }

    static func duration(_ name: String, of metadata: MetaV1.ObjectMeta) -> Duration? {
        guard let text = metadata.annotation(annotationPrefix + name) else { return nil }
        do throws(GoDurationError) {
            return try GoDuration(parsing: text).duration
        } catch {
            return nil
        }
    }

    func containerID(_ name: String, restarts: Int) -> String {
        "simulated://\(pod.metadata.uid)/\(name)/\(restarts)"
    }
}

extension CoreV1.Container {
    /// The mounts as a kubelet reports them.
    var mountStatuses: [CoreV1.VolumeMountStatus] {
        volumeMounts.map { mount in
            CoreV1.VolumeMountStatus {
                $0.name = mount.name
                $0.mountPath = mount.mountPath
                $0.readOnly = mount.readOnly
                $0.recursiveReadOnly = mount.readOnly ? "Disabled" : nil
            }
        }
    }
}

extension CoreV1.PodStatus {
    /// Whether a scheduler has checked that the pod fits its node, or the node has admitted it.
    var isScheduled: Bool { conditions.contains { $0.type == "PodScheduled" } }

    /// Whether the volumes are mounted and the node has begun to create containers.
    var hasSandbox: Bool {
        if phase != "Pending" { return !phase.isEmpty }
        return (initContainerStatuses + containerStatuses).contains { container in
            container.hasRun || container.state.waiting?.message.isEmpty == false
        }
    }
}
