import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The pods of one workload as they were last read, and what earlier reads have shown. Has no client or clock.
struct WorkloadState {
    /// A controller has at least this time to react.
    private static let settlingMin: Duration = .seconds(5)

    /// Selects at least its pods; nil until it is known.
    var selection: Selection?
    /// The UIDs of the pods that have ended a move, so that no other move counts on them.
    var replacements: Set<String> = []
    private(set) var leases: Leases
    /// Without those that are terminating.
    private(set) var pods: [CoreV1.Pod] = []
    /// Whether one of its pods is terminating within its grace period.
    private(set) var isTerminating: Bool = false
    private(set) var isSettling: Bool = false
    /// nil for a controller that is not watched.
    private(set) var owner: OwnerDescription?
    /// The wanted one, or `minReadySeconds`.
    private(set) var probation: Duration = .zero
    private var readiness: Probation = Probation()
    /// By UID.
    private var states: [String: PodState] = [:]
    /// The UIDs of its pods, and its replicas, at the first read.
    private var first: (uids: Set<String>, replicas: Int)?
    private var attached: Set<String> = []
    private var changedAt: Timestamp?
    private var podsMax: Int = 0
    private var readyMax: Int = 0

    init(leases: Leases) { self.leases = leases }

    var replicas: Int { owner?.parentReplicas ?? owner?.replicas ?? podsMax }

    mutating func observe(
        _ all: [CoreV1.Pod], owner: OwnerDescription?, probation wanted: Duration, failedNodes: Set<String>,
        now: Timestamp
    ) {
        self.owner = owner
        probation = max(wanted, .seconds(owner?.minReadySeconds ?? 0))
        pods = all.filter { !$0.metadata.isBeingDeleted }
        isTerminating = all.contains { $0.metadata.deletionTimestamp.map { $0 >= now } ?? false }
        states = [:]
        for pod in pods { states[pod.metadata.uid] = state(of: pod, failedNodes: failedNodes, now: now) }
        let current: Set<String> = Set(pods.filter { !$0.hasEnded && DetachedPod($0) == nil }.map(\.metadata.uid))
        // A StatefulSet replaces a pod only when it is gone.
        if changedAt == nil || current != attached || isTerminating { changedAt = now }
        attached = current
        isSettling = now - (changedAt ?? now) < max(probation, Self.settlingMin)
        podsMax = max(podsMax, current.count)
        readyMax = max(readyMax, states.values.count(where: \.isReady))
        first = first ?? (Set(all.map(\.metadata.uid)), replicas)
    }

    /// Also takes the pods of other workloads.
    mutating func state(of pod: CoreV1.Pod, failedNodes: Set<String>, now: Timestamp) -> PodState {
        leases.observe(pod, now: now)
        var state = PodState(name: pod.name, phase: .starting)
        state.isDetached = pod.metadata.controllerReference?.kind == "Deployment"
        state.isClaimed = leases.isHeldByOther(pod, now: now)
        state.isNew = first?.uids.contains(pod.metadata.uid) == false
        if let time = readiness.observe(pod, now: now), !pod.hasEnded, !failedNodes.contains(pod.spec.nodeName) {
            state.phase = time >= probation ? .settled : .inProbation
        } else if let reason = pod.unschedulability {
            state.phase = .unschedulable(reason)
        } else if let text = pod.failure {
            state.phase = .failing(text)
        }
        return state
    }

    /// Returns nil if the pod is gone or terminating.
    func pod(of move: Move) -> CoreV1.Pod? { pods.first { $0.metadata.uid == move.uid } }

    /// The pod that has come since the move began. After a scale-up there are several, and the best one counts.
    func replacement(for move: Move) -> (pod: CoreV1.Pod, state: PodState)? {
        guard let earlier = move.earlierPods?.union(replacements) else { return nil }
        let new: [(pod: CoreV1.Pod, state: PodState)] = pods.compactMap { pod in
            guard !earlier.contains(pod.metadata.uid), !pod.hasEnded, let state = states[pod.metadata.uid] else {
                return nil
            }
            return (pod, state)
        }
        return new.first { $0.state.phase == .settled } ?? new.first { !$0.pod.spec.nodeName.isEmpty } ?? new.first
    }

    /// The gate for one of ``pods``, still without its dependents.
    func gate(for move: Move, _ pod: CoreV1.Pod) -> Gate {
        let others: [CoreV1.Pod] = pods.filter { $0.metadata.uid != move.uid && !$0.hasEnded }
        var gate = Gate(pod: states[move.uid] ?? PodState(name: pod.name, phase: .starting))
        gate.workload = move.pod.isLongRunning ? move.pod.workloadTitle : nil
        gate.siblings = others.compactMap { states[$0.metadata.uid] }
        gate.replicas = replicas
        gate.size = owner == nil ? replicas : min(replicas, first?.replicas ?? replicas)
        if move.pod.needsMajority, readyMax > replicas / 2 { gate.provenMin = Gate.majority(of: replicas) }
        gate.isSettling = isSettling
        gate.pace = move.isConfined ? nil : move.pace
        gate.acceptedDowntime = move.acceptedDowntime
        // A real replacement shows what admission does even if a full quota has rejected the dry run.
        for new in others where states[new.metadata.uid]?.isNew == true && new.hasTemplate(of: pod) && !pod.hasEnded {
            gate.loss = gate.loss ?? new.loss(since: pod, comparesSecurity: true)
        }
        return gate
    }

    /// Why the pod's replacement cannot start first; nil if it can.
    func surgeObstacle(for move: Move, _ gate: Gate) -> String? {
        if move.isConfined { return "its spec or a volume confines its replacement to the drained nodes" }
        var pod: PodDescription = move.pod
        pod.mobility.isReady = gate.pod.isReady
        let hasPeer: Bool = gate.siblings.contains { $0.isReady && !$0.isDetached || $0.unschedulability != nil }
        if let obstacle = pod.surgeObstacle(owner, mayBeSkewed: hasPeer && move.planned.balances == nil) {
            return obstacle
        }
        let lacksRoom: Bool =
            gate.siblings.contains(where: \.isDetached) && gate.siblings.contains { $0.unschedulability != nil }
        return lacksRoom ? "the replacement of another pod has no node" : nil
    }
}
