import APIClient
import APIErrors
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import StrategyHost
import Testing
import Wire

/// A cluster that the real engine, planner, moves and controllers run, second by second. The API server and the kubelets
/// are models. It records each eviction that breaks a promise in ``violations``.
final class RebalancingWorld {
    static let probation: Int = 3
    private static let unreachable: String = "node.kubernetes.io/unreachable"

    private(set) var workloads: [ModelWorkload] = []
    private(set) var commands: [ModelCommand] = []
    /// The chance of each kind of fault in a second. A crash at a write is three times as likely.
    var faultsPermille = 0
    /// The chance that another command takes a step between two requests.
    var interleavingPermille = 0
    /// The leader and all commands crash at this point. Each write has one point before and one after it.
    var crashPoint: Int?
    /// Every workload loses a replica at this point.
    var scaleDownPoint: Int?
    /// The chance in a second that a pod on a node becomes ready.
    var startPermille = 400
    var pricing = NodePricing()
    var services: [PodName: Labels] = [:] {
        didSet { for (name, selector) in services { engine.update(service: name, selector: selector) } }
    }

    private(set) var evictions = 0
    private(set) var points = 0
    private(set) var second = 0
    private(set) var changes: UInt64 = 0
    private(set) var markedNodes = MarkedNodes()
    private(set) var stored = MartletSchedulingV1.SchedulingPolicy()
    private(set) var nodes: [CoreV1.Node] = []
    /// The titles of the workloads that have had no ready pod since the last ``add(_:on:)``.
    private(set) var outages: Set<String> = []

    private var unsafeEvictions: [String] = []
    private var random: SeededRandom
    private var engine = SchedulerEngine()
    private var leader: PolicyRun?
    private var hasCrashed = false
    /// By node: when it failed.
    private var failures: [String: Int] = [:]
    private var sets: [String: [(String, ObservedOwner)]] = [:]
    private var rollouts: [String: ObservedRollout] = [:]

    /// The nodes `n0`, `n1` and so on have eight cores.
    init(seed: UInt64 = 1, nodes count: Int, zones: Int = 1) throws {
        random = SeededRandom(seed: seed)
        for number in 0..<count { try addNode("n\(number)", zone: "z\(number % zones)") }
    }

    /// Deployments that are spread evenly over the nodes. Nine pods fit on a node.
    static func even(
        seed: UInt64 = 1, nodes: Int, workloads: Int, replicas: Int = 1, surges: Bool = true
    ) async throws -> RebalancingWorld {
        let world = try RebalancingWorld(seed: seed, nodes: nodes)
        world.workloads = try (0..<workloads).map {
            try ModelWorkload("w\($0)", replicas: replicas, allowsSurge: surges)
        }
        try await world.settle()
        return world
    }

    /// Adds a workload with one ready pod on each of these nodes.
    @discardableResult
    func add(_ workload: ModelWorkload, on places: [String]) async throws -> ModelWorkload {
        workloads.append(workload)
        for (index, place) in places.enumerated() {
            for name in nodes.map(\.metadata.name) { set(taint: "setup", name != place, on: name) }
            workload.changeSpec { $0.replicas = index + 1 }
            try await settle()
        }
        for name in nodes.map(\.metadata.name) { set(taint: "setup", false, on: name) }
        return workload
    }

    private func settle() async throws {
        try #require(await run(seconds: 300) { $0.isFullyAvailable })
        second += 3600
        try await run(seconds: 2)
        outages = []
    }

    var status: MartletSchedulingV1.RebalanceStatus { stored.status.rebalance ?? MartletSchedulingV1.RebalanceStatus() }
    var nodesInUse: Int { Set(workloads.flatMap(\.nodes)).subtracting([""]).count }
    var violations: [String] { unsafeEvictions + workloads.flatMap(\.lostPods).map { "\($0) was deleted" } }
    var isFullyAvailable: Bool { workloads.allSatisfy { $0.readyPods.count >= $0.replicas } }
    /// Whether no taint, extra pod or lease is left.
    var isClean: Bool {
        let hasMarks: Bool = workloads.flatMap(\.activePods).contains {
            $0.metadata.label(DetachedPod.label) != nil || $0.metadata.annotation(DetachedPod.annotation) != nil
        }
        return markedNodes.tainted.isEmpty && markedNodes.taintedByCommand.isEmpty && !hasMarks
            && workloads.allSatisfy { $0.activePods.count == $0.replicas }
    }

    @discardableResult
    func drain(_ nodes: String..., probation: Int = probation, timeout: Int? = nil, allowsDowntime: Bool = false)
        -> ModelCommand
    {
        var drain = MoveSettings.Drain()
        drain.nodes = nodes
        drain.allowsDowntime = allowsDowntime
        return start(probation: probation) {
            $0.drain = drain
            $0.timeout = timeout.map { .seconds($0) }
        }
    }

    /// Starts `martlet rebalance --no-survive-node-loss`, unless the settings are changed.
    @discardableResult
    func start(probation: Int = probation, _ change: (inout MoveSettings) -> Void = { _ in }) -> ModelCommand {
        var settings = MoveSettings()
        settings.probation = .seconds(probation)
        settings.plan.options = MartletSchedulingV1.PlanOptions { $0.surviveNodeLoss = false }
        change(&settings)
        commands.append(ModelCommand(self, settings))
        return commands[commands.count - 1]
    }

    func rebalance(_ mode: String = "Apply", _ change: (inout MartletSchedulingV1.RebalanceSpec) -> Void = { _ in }) {
        var spec = stored.spec.rebalance ?? MartletSchedulingV1.RebalanceSpec()
        spec.mode = mode
        spec.probation = "\(Self.probation)s"
        spec.options = MartletSchedulingV1.PlanOptions { $0.surviveNodeLoss = false }
        change(&spec)
        stored.spec.rebalance = spec
        stored.metadata.generation += 1
    }

    func crash() { hasCrashed = true }

    /// Returns whether the condition became true.
    @discardableResult
    func run(seconds: Int, until condition: (RebalancingWorld) -> Bool = { _ in false }) async throws -> Bool {
        for _ in 0..<seconds {
            second += 1
            if hasCrashed { restart() }
            if faultsPermille > 0 { injectFaults() }
            runKubelets()
            try runControllers()
            schedule()
            var current: PolicyRun = leader ?? PolicyRun(self)
            await current.step()
            leader = current
            for command in commands where !hasCrashed { await command.step() }
            outages.formUnion(workloads.filter(\.readyPods.isEmpty).map(\.title))
            if condition(self) { return true }
        }
        return false
    }

    /// Runs until the commands have ended and nothing of them is left.
    func finish(_ note: String = "", at location: SourceLocation = #_sourceLocation) async throws {
        let isOver: Bool = try await run(seconds: 300) { $0.commands.allSatisfy(\.isOver) && $0.isClean }
        #expect(isOver, "\(note) \(commands.map(\.output))", sourceLocation: location)
        #expect(violations == [], "\(note)", sourceLocation: location)
    }

    func interleave() async {
        guard !commands.isEmpty, !hasCrashed, random.chance(permille: interleavingPermille) else { return }
        await random.pick(commands).step()
    }

    // MARK: Faults

    private func injectFaults() {
        func happens() -> Bool { random.chance(permille: faultsPermille) }
        let workload: ModelWorkload = random.pick(workloads)
        if happens() { crash() }
        if happens() { workload.hasFailingImage.toggle() }
        if happens() { workload.hasFullQuota.toggle() }
        if happens() { workload.changeSpec { $0.template.metadata.annotations["restarted"] = "\(second)" } }
        if happens() { workload.changeSpec { $0.replicas = 1 + random.below(3) } }
        if happens() { fail(node: random.pick(nodes).metadata.name) }
        // The operator resumes without having repaired anything.
        if status.phase == "Paused", happens() { rebalance() }
    }

    func endFaults() {
        faultsPermille = 0
        for workload in workloads {
            workload.hasFailingImage = false
            workload.hasFullQuota = false
        }
    }

    func fail(node name: String) {
        failures[name] = second
        set(taint: Self.unreachable, true, on: name)
    }

    func change(node name: String, _ change: (inout CoreV1.Node) -> Void) {
        guard let index = nodes.firstIndex(where: { $0.metadata.name == name }) else { return }
        change(&nodes[index])
        changes += 1
        nodes[index].metadata.resourceVersion = "\(changes)"
        engine.upsert(NodeDescription(nodes[index]))
        markedNodes.update(name, NodeDescription(nodes[index]))
    }

    func addNode(_ name: String, zone: String = "z0") throws {
        let text = """
            apiVersion: v1
            kind: Node
            metadata: {name: \(name), labels: {kubernetes.io/hostname: \(name), topology.kubernetes.io/zone: \(zone)}}
            status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
            """
        nodes.append(CoreV1.Node(unchecked: try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object))
        change(node: name) { _ in }
    }

    func set(taint key: String, _ isSet: Bool, on name: String) {
        let taint = CoreV1.Taint {
            $0.key = key
            $0.effect = "NoSchedule"
        }
        change(node: name) { $0.spec.taints = $0.spec.taints.filter { $0.key != key } + (isSet ? [taint] : []) }
    }

    /// The controllers act at once, in the middle of a step.
    private func scaleDown(_ workload: ModelWorkload) {
        guard workload.replicas > 1 else { return }
        let replicas: Int = workload.replicas - 1
        workload.changeSpec { $0.replicas = replicas }
        #expect(throws: Never.self) { try workload.reconcile(status, now: now) }
    }

    /// The process may crash, or the request or its response may get lost.
    func write(_ effect: () throws(APIError) -> Void) throws(APIError) {
        for isDone in [false, true] {
            if isDone { try effect() }
            points += 1
            if points == scaleDownPoint { workloads.forEach(scaleDown) }
            if points == crashPoint || random.chance(permille: 3 * faultsPermille) { crash() }
            if hasCrashed || random.chance(permille: faultsPermille) { throw .timeout() }
        }
    }

    // MARK: Components

    /// The Eviction API. Without consent, a ready pod may leave only if another one has passed its probation.
    func evict(_ pod: CoreV1.Pod, of workload: ModelWorkload, isDryRun: Bool) throws(APIError) {
        if let code = workload.refusal { throw APIError(code: code, reason: .forbidden, message: "a webhook says no") }
        if pod.metadata.isBeingDeleted { return }
        if pod.isReady, let needed = workload.minAvailable, workload.readyPods.count <= needed {
            throw APIError(code: 429, reason: .tooManyRequests, message: "the disruption budget needs the pod")
        }
        if isDryRun { return }
        try write {
            workload.evict(pod: pod.metadata.name, now: now, seenAfter: .seconds(random.below(4)))
            evictions += 1
            let hasConsent: Bool = commands.contains {
                $0.settings.drain?.allowsDowntime == true || $0.plan?.downtime.contains(workload.title) == true
            }
            let isServing: Bool = pod.isReady && failures[pod.spec.nodeName] == nil
            guard isServing, !hasConsent, !workload.readyPods.contains(where: isProven) else { return }
            unsafeEvictions.append("\(pod.name) was evicted at \(second)")
        }
    }

    private func isProven(_ pod: CoreV1.Pod) -> Bool {
        let probation: Duration = commands.map(\.settings.probation).min() ?? .seconds(Self.probation)
        let isShortened: Bool = commands.contains { $0.settings.timeout != nil }
        let readyFor: Duration = now - (pod.trueReadyCondition?.lastTransitionTime ?? now)
        return failures[pod.spec.nodeName] == nil && (readyFor >= probation || isShortened)
    }

    private func workload(of pod: PodName) -> ModelWorkload {
        guard let workload = workloads.first(where: { pod.name.hasPrefix("\($0.name)-") }) else {
            preconditionFailure("every pod has a workload")
        }
        return workload
    }

    /// Pods start and end after a while. Those of a failed node become unready, and are deleted later.
    private func runKubelets() {
        for (name, since) in failures.sorted(by: <) where second - since >= 40 {
            failures[name] = nil
            set(taint: Self.unreachable, false, on: name)
        }
        for workload in workloads {
            for pod in workload.pods { runKubelet(of: pod, workload) }
        }
    }

    private func runKubelet(of pod: CoreV1.Pod, _ workload: ModelWorkload) {
        let name: String = pod.metadata.name
        let down: Int? = failures[pod.spec.nodeName].map { second - $0 }
        func set(isReady: Bool) {
            workload.change(pod: name) {
                $0.status.phase = "Running"
                if !$0.hasRestarted { $0.status.containerStatuses = [] }
                $0.status.conditions.set("Ready", isReady ? "True" : "False", reason: "", "", now: now)
            }
        }
        if down ?? 0 > 20 || pod.metadata.isBeingDeleted && random.chance(permille: 400) {
            return workload.remove(pod: name)
        }
        guard !pod.spec.nodeName.isEmpty, !pod.metadata.isBeingDeleted else { return }
        if let since = pod.trueReadyCondition?.lastTransitionTime {
            if down ?? 0 > 3 { return set(isReady: false) }
            guard !pod.hasRestarted, let delay = workload.crashDelays[pod.metadata.uid], now - since >= delay else {
                return
            }
            workload.change(pod: name) {
                $0.status.containerStatuses = [CoreV1.ContainerStatus { $0.restartCount = 1 }]
            }
            set(isReady: false)
        } else if !workload.hasFailingImage {
            if down == nil, random.chance(permille: startPermille) { set(isReady: true) }
        } else if pod.failure == nil {
            var container = CoreV1.ContainerStatus()
            container.state.waiting = CoreV1.ContainerStateWaiting { $0.reason = "ImagePullBackOff" }
            workload.change(pod: name) { $0.status.containerStatuses = [container] }
        }
    }

    private func runControllers() throws {
        for workload in workloads where try workload.reconcile(status, now: now) {
            sets[workload.name] = workload.sets.map { ($0.metadata.uid, ObservedOwner($0)) }
            rollouts[workload.name] = ObservedRollout(workload.deployment)
            changes += 1
        }
        deliverPods()
    }

    /// Within a second, the engine lags behind the API.
    private func deliverPods() {
        for (name, pod) in workloads.flatMap({ exchange(&$0.podChanges, with: []) }) {
            changes += 1
            if let pod {
                engine.upsert(PodDescription(pod), now: uptime)
            } else {
                engine.remove(pod: .init("default", name))
            }
        }
    }

    private func restart() {
        for command in commands { command.isKilled = true }
        hasCrashed = false
        leader = nil
    }

    private func schedule() {
        while true {
            switch engine.next(now: uptime) {
            case .idle: return deliverPods()
            case .group: break
            case .reject(let rejection):
                for victim in rejection.preemption?.victims ?? [] {
                    workload(of: victim.name).remove(pod: victim.name.name)
                }
                workload(of: rejection.pod).change(pod: rejection.pod.name) {
                    $0.status.nominatedNodeName = rejection.nominatedNode ?? $0.status.nominatedNodeName
                    $0.status.conditions.set(
                        "PodScheduled", "False", reason: "Unschedulable", rejection.message, now: now)
                }
            case .bind(let placement):
                workload(of: placement.pod).change(pod: placement.pod.name) { $0.spec.nodeName = placement.node }
            }
        }
    }
}

extension RebalancingWorld: PolicyCluster {
    private var uptime: Duration { .seconds(second) }
    /// Begins at midnight UTC.
    var now: Timestamp { Timestamp(seconds: 1_767_225_600) + uptime }
    var client: any APIClient { ModelAPI(self) }
    var reader: any APIClient { client }
    var policy: MartletSchedulingV1.SchedulingPolicy? { stored }
    var hasOwners: Bool { true }

    var owners: [String: OwnerDescription] {
        ObservedOwner.describe(Dictionary(uniqueKeysWithValues: sets.values.joined()), rollouts)
    }

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer {
        body(&engine)
    }

    func plan(_ limits: ConsolidationLimits) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        var snapshot = ClusterSnapshot(
            contents: engine.contents, volumes: VolumeBindings(), strategy: RequestedStrategies(inUseBy: stored))
        snapshot.contents.owners = owners
        snapshot.contents.services = services
        snapshot.contents.nowSeconds = now.seconds
        snapshot.pricing = pricing
        snapshot.removeOwnChanges(for: limits)
        for (index, node) in snapshot.contents.nodes.enumerated() where limits.drainedNodes.contains(node.name) {
            snapshot.contents.nodes[index].isUnschedulable = true
        }
        let host = PluginHost(calls: StrategyCalls(), clock: { .zero }, wallSeconds: { 0 })
        return try snapshot.simulate(SimulationRequest(limits), with: host)
    }

    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) throws(APIError) -> Bool {
        guard request == nil || request == RebalanceRequest(stored) else { return false }
        try write { report.write(into: &stored) }
        return true
    }

    func report(_ event: MoveEvent) {}
    func report(_ kept: MartletSchedulingV1.KeptNode) {}
    func warn(_ message: String) {}
}
