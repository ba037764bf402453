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

/// A cluster that the real engine, planner, rebalancer and controllers run, second by second. The API server and the
/// kubelets are models.
final class RebalancingWorld {
    let workloads: [ModelWorkload]
    /// The running commands. A crash kills them too.
    private(set) var commands: [ModelCommand] = []
    /// The chance of each kind of fault in a second. A crash at a write is three times as likely.
    var faultsPermille = 0
    /// The leader crashes at this point. Each write has one point before and one after it.
    var crashPoint: Int?
    /// Every workload loses a replica at this point, and the rebalancer's watches show that a second later.
    var scaleDownPoint: Int?
    /// Whether the controllers see an eviction as late as they can, instead of after a random time.
    var hasSlowControllers = false
    /// Workloads whose evictions a webhook denies.
    var denied: Set<String> = []
    /// Whether a policy rejects pods that name their nodes.
    var forbidsNodeNames = false
    /// Only commands know them.
    var services: [PodName: Labels] = [:]

    private(set) var evictions = 0
    private(set) var denials = 0
    private(set) var points = 0
    private(set) var second = 0
    private(set) var changes: UInt64 = 0
    private(set) var markedNodes = MarkedNodes()
    private(set) var stored = MartletSchedulingV1.SchedulingPolicy()

    private var unsafeEvictions: [String] = []
    private var random: SeededRandom
    private var engine = SchedulerEngine()
    private var rebalancer: Rebalancer<RebalancingWorld>?
    private var hasCrashed = false
    private(set) var nodes: [NodeDescription]
    /// By node: when it failed.
    private var failures: [String: Int] = [:]
    private var sets: [String: [(String, ObservedOwner)]] = [:]
    private var rollouts: [String: ObservedRollout] = [:]
    /// By name, as the scheduler knows them.
    private(set) var pods: [String: PodDescription] = [:]

    /// Returns when all pods are available. The nodes have eight cores.
    init(seed: UInt64, nodes count: Int, _ workloads: [ModelWorkload]) async throws {
        self.workloads = workloads
        random = SeededRandom(seed: seed)
        let room = ResourceAmounts(milliCPU: 8000, memoryBytes: 1 << 35, pods: 110)
        nodes = (0..<count).map {
            NodeDescription(name: "n\($0)", labels: [NodeDescription.hostnameLabel: "n\($0)"], allocatable: room)
        }
        try await run(seconds: 300) { $0.isFullyAvailable }
        skip(seconds: 3600)
    }

    var status: MartletSchedulingV1.RebalanceStatus { stored.status.rebalance ?? MartletSchedulingV1.RebalanceStatus() }
    /// The number of pods that have left their nodes, in either way.
    var removals: Int { workloads.reduce(evictions) { $0 + $1.retiredPods } }
    var nodesInUse: Int { engine.use.nodesInUse.count }
    var violations: [String] { unsafeEvictions + workloads.flatMap(\.lostPods).map { "\($0) was deleted" } }
    var isFullyAvailable: Bool { workloads.allSatisfy { $0.availablePods(now: now).count >= $0.replicas } }
    /// Whether no move, taint, extra pod or record of a surge is left.
    var isClean: Bool {
        let hasRecords: Bool = workloads.flatMap(\.pods).contains { pod in
            !pod.metadata.annotations.keys.allSatisfy(["restarted", MoveAnnotation.replaces].contains)
                || pod.metadata.label(SurgeRecord.moverLabel) != nil
        }
        return markedNodes.tainted.isEmpty && markedNodes.taintedByCommand.isEmpty && status.moves.isEmpty
            && !hasRecords
            && workloads.allSatisfy { $0.pods.count == $0.replicas }
    }

    /// - Parameter nodes: To drain; none to rebalance.
    @discardableResult
    func startCommand(draining nodes: [String] = [], probation: Int = 3, timeout: Int? = nil) -> ModelCommand {
        let command = ModelCommand(self, draining: nodes, probation: probation, timeout: timeout)
        commands.append(command)
        return command
    }

    func rebalance(_ mode: String = "Apply", _ change: (inout MartletSchedulingV1.RebalanceSpec) -> Void = { _ in }) {
        var spec = stored.spec.rebalance ?? MartletSchedulingV1.RebalanceSpec()
        spec.mode = mode
        spec.probation = "3s"
        change(&spec)
        stored.spec.rebalance = spec
        stored.metadata.generation += 1
    }

    func skip(seconds: Int) { second += seconds }

    func crash() { hasCrashed = true }

    /// Returns whether the condition became true.
    @discardableResult
    func run(seconds: Int, until condition: (RebalancingWorld) -> Bool = { _ in false }) async throws -> Bool {
        for _ in 0..<seconds {
            second += 1
            if faultsPermille > 0 { injectFaults() }
            runKubelets()
            try runControllers()
            if hasCrashed || rebalancer == nil { await changeLeader() }
            schedule()
            var current: Rebalancer<RebalancingWorld>? = rebalancer
            await current?.step()
            rebalancer = current
            rebalancer?.progress.checkInvariants()
            for command in commands where !hasCrashed { await command.step() }
            if condition(self) { return true }
        }
        return false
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
        if happens(), !workload.pods.isEmpty {
            workload.change(pod: random.pick(workload.pods).metadata.name) { pod in
                if !pod.spec.nodeName.isEmpty { pod.spec.containers[0].resources.requests["cpu"] = nil }
            }
        }
        if happens() {
            let name: String = random.pick(nodes).name
            failures[name] = second
            set(Self.unreachable, true, on: name)
        }
        // The operator resumes without having repaired anything.
        if status.phase == "Paused", happens() { rebalance() }
    }

    private static let unreachable = Taint("node.kubernetes.io/unreachable", "", .noSchedule)

    func change(node name: String, _ change: (inout NodeDescription) -> Void) {
        guard let index = nodes.firstIndex(where: { $0.name == name }) else { return }
        change(&nodes[index])
        engine.upsert(nodes[index])
        markedNodes.update(name, nodes[index])
        changes += 1
    }

    /// As an autoscaler does.
    func addNode(_ name: String) {
        nodes.append(
            NodeDescription(
                name: name, labels: [NodeDescription.hostnameLabel: name], allocatable: nodes[0].allocatable))
        change(node: name) { _ in }
    }

    func set(_ taint: Taint, _ isSet: Bool, on name: String) {
        change(node: name) { $0.taints = $0.taints.filter { $0 != taint } + (isSet ? [taint] : []) }
    }

    /// The controllers act at once, in the middle of the rebalancer's step.
    private func scaleDown(_ workload: ModelWorkload) {
        guard workload.replicas > 1 else { return }
        let replicas: Int = workload.replicas - 1
        workload.changeSpec { $0.replicas = replicas }
        #expect(throws: Never.self) { try workload.reconcile(status, now: now) }
    }

    /// The leader may crash, or the request or its response may get lost.
    func write(_ effect: () throws(APIError) -> Void) throws(APIError) {
        for isDone in [false, true] {
            if isDone { try effect() }
            points += 1
            if points == scaleDownPoint { workloads.forEach(scaleDown) }
            if random.chance(permille: faultsPermille) { scaleDown(random.pick(workloads)) }
            if points == crashPoint || random.chance(permille: 3 * faultsPermille) { crash() }
            if hasCrashed || random.chance(permille: faultsPermille) { throw .timeout() }
        }
    }

    // MARK: Components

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
            set(Self.unreachable, false, on: name)
        }
        for workload in workloads where !workload.crashDelays.isEmpty {
            for pod in workload.pods where !pod.hasRestarted && !pod.metadata.isBeingDeleted {
                guard let delay = workload.crashDelays[pod.metadata.uid],
                    let since = pod.trueReadyCondition?.lastTransitionTime,
                    now - since >= delay
                else { continue }
                workload.change(pod: pod.metadata.name) {
                    $0.status.containerStatuses = [CoreV1.ContainerStatus { $0.restartCount = 1 }]
                }
            }
        }
        let changing = pods.values.filter { !$0.mobility.isReady || $0.isBeingDeleted || !failures.isEmpty }
        for pod in changing.sorted(by: { $0.uid < $1.uid }) {
            let workload: ModelWorkload = workload(of: pod.name)
            let down: Int? = pod.nodeName.flatMap { failures[$0] }.map { second - $0 }
            let canStart: Bool = pod.nodeName != nil && down == nil && !workload.hasFailingImage
            if down ?? 0 > 20 || pod.isBeingDeleted && random.chance(permille: 400) {
                workload.remove(pod: pod.name.name)
            } else if pod.mobility.isReady ? down ?? 0 > 3 : canStart && random.chance(permille: 400) {
                workload.change(pod: pod.name.name) {
                    $0.status.phase = "Running"
                    if !$0.hasRestarted { $0.status.containerStatuses = [] }
                    $0.status.conditions.set("Ready", pod.mobility.isReady ? "False" : "True", reason: "", "", now: now)
                }
            } else if workload.hasFailingImage, !pod.mobility.isReady, pod.nodeName != nil,
                workload.pods.contains(where: { $0.metadata.uid == pod.uid && $0.startFailure == nil })
            {
                var container = CoreV1.ContainerStatus()
                container.state.waiting = CoreV1.ContainerStateWaiting { $0.reason = "ImagePullBackOff" }
                workload.change(pod: pod.name.name) { $0.status.containerStatuses = [container] }
            }
        }
    }

    private func runControllers() throws {
        var begun = MartletSchedulingV1.RebalanceStatus()
        begun.moves = status.moves.filter { $0.startTime != nil }
        for workload in workloads where try workload.reconcile(begun, now: now) {
            sets[workload.name] = workload.sets.map { ($0.metadata.uid, ObservedOwner($0)) }
            rollouts[workload.name] = ObservedRollout(workload.deployment)
            changes += 1
        }
        deliverPods()
    }

    private func deliverPods() {
        for (name, pod) in workloads.flatMap({ exchange(&$0.podChanges, with: []) }) {
            changes += 1
            pods[name] = pod.map { PodDescription($0) }
            if let pod = pods[name] {
                engine.upsert(pod, now: uptime)
            } else {
                engine.remove(pod: .init("default", name))
            }
        }
    }

    private func changeLeader() async {
        if hasCrashed { commands = [] }
        hasCrashed = false
        engine = SchedulerEngine()
        for node in nodes { engine.upsert(node) }
        for pod in pods.values.sorted(by: { $0.uid < $1.uid }) { engine.upsert(pod, now: uptime) }
        var new = Rebalancer(self)
        await new.resume()
        rebalancer = new
    }

    private func schedule() {
        while true {
            switch engine.next(now: uptime) {
            case .idle: return deliverPods()
            case .group: break
            case .reject(let rejection):
                workload(of: rejection.pod).change(pod: rejection.pod.name) {
                    $0.status.conditions.set(
                        "PodScheduled", "False", reason: "Unschedulable", rejection.message, now: now)
                }
            case .bind(let placement):
                workload(of: placement.pod).change(pod: placement.pod.name) { $0.spec.nodeName = placement.node }
            }
        }
    }
}

extension RebalancingWorld: RebalancedCluster {
    var uptime: Duration { .seconds(second) }
    /// Begins at midnight UTC.
    var now: Timestamp { Timestamp(seconds: 1_767_225_600) + uptime }
    var client: any APIClient { ModelAPI(self) }
    var request: RebalanceRequest { RebalanceRequest(stored) }
    var policy: MartletSchedulingV1.SchedulingPolicy? { stored }

    var owners: [String: OwnerDescription]? {
        ObservedOwner.describe(Dictionary(uniqueKeysWithValues: sets.values.joined()), rollouts)
    }

    static let quotaError = APIError(code: 403, reason: .forbidden, message: "exceeded quota").triggered(by: .quota)

    func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) -> Answer? {
        body(&engine)
    }

    func plan(
        _ limits: ConsolidationLimits, for request: RebalanceRequest
    ) throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        var snapshot = ClusterSnapshot(contents: engine.contents, volumes: VolumeBindings(), strategy: request.strategy)
        snapshot.contents.owners = owners ?? [:]
        snapshot.contents.services = services
        snapshot.removeOwnTaints()
        let host = PluginHost(calls: StrategyCalls(), clock: { .zero }, wallSeconds: { 0 })
        return try snapshot.simulate(SimulationRequest(limits), with: host)
    }

    func describe(_ pod: CoreV1.Pod) -> PodDescription { PodDescription(pod) }

    func ownerGeneration(of pod: PodName) -> Int? {
        workload(of: pod).sets.first { $0.metadata.uid == pods[pod.name]?.owner }?.metadata.generation
    }

    func evict(_ move: PodMove, isDryRun: Bool) throws(APIError) {
        let workload: ModelWorkload = workload(of: move.pod)
        if denied.contains(workload.name) {
            denials += 1
            throw .tooManyRequests()
        }
        if isDryRun { return }
        func available() -> Int { workload.availablePods(now: now).count { failures[$0.spec.nodeName] == nil } }
        try write {
            let before: Int = available()
            let delay: Int = hasSlowControllers ? 4 : random.below(5)
            workload.evict(pod: move.pod.name, now: now, seenAfter: .seconds(delay))
            evictions += 1
            let needed: Int = max(1, workload.replicas - (workload.allowsSurge ? 0 : 1))
            if available() < min(before, needed) { unsafeEvictions.append("\(move.pod) was evicted at \(second)") }
        }
    }

    func setTaint(_ isTainted: Bool, on node: String) throws(APIError) {
        try write { set(MarkedNodes.taint, isTainted, on: node) }
    }

    func publish(_ report: RebalanceReport, onlyIf request: RebalanceRequest?) throws(APIError) -> Bool {
        guard request == nil || request == RebalanceRequest(stored) else { return false }
        try write { report.write(into: &stored) }
        return true
    }

    func report(_ outcome: RebalanceProgress.Outcome) {}
    func warn(_ message: String) {}
}

extension RebalancingWorld {
    /// Deployments that are spread evenly over the nodes. Nine pods fit on a node.
    static func even(
        seed: UInt64 = 1, nodes: Int, workloads: Int, replicas: Int = 1, surges: Bool = true
    ) async throws -> RebalancingWorld {
        let all = try (0..<workloads).map {
            try ModelWorkload("w\($0)", replicas: replicas, cpu: "850m", allowsSurge: surges)
        }
        return try await RebalancingWorld(seed: seed, nodes: nodes, all)
    }
}
