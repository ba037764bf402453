import APIClient
import APIErrors
import Kubernetes
@testable import Scheduler
import SchedulerEngine
import SeededRandomness
import StrategyHost
import Wire

/// A cluster that the real engine, planner and ``RebalanceProgress`` rebalance, second by second. Controllers, kubelets
/// and the Eviction API are models. The status of a budget is several seconds old, as it may be in a real cluster.
struct RebalancingWorld: ~Copyable {
    private static let replicas = 4
    private static let minAvailable = 3
    private static let workloads: [String] = (0..<6).map { "w\($0)" }
    private static let statusDelay = 4

    /// The second of each eviction.
    private(set) var evictions: [Int] = []
    /// Evictions that left a workload with too few available pods.
    private(set) var violations: [String] = []
    /// Replacements that missed their node, although it had not failed.
    private(set) var strays: [String] = []
    private(set) var progress = RebalanceProgress()

    private var random: SeededRandom
    private var engine = SchedulerEngine()
    private var policy = MartletSchedulingV1.SchedulingPolicy()
    private var second = 0
    private var changes: UInt64 = 0
    private var nodes: [NodeDescription] = []
    /// By node: when it last failed.
    private var failures: [String: Int] = [:]
    private var pods: [PodDescription] = []
    private var podsEver = 0
    /// By workload: the ready pods in each past second, and the seconds of its evictions.
    private var readyCounts: [String: [Int]] = [:]
    private var evictionTimes: [String: [Int]] = [:]
    /// By workload: the move whose replacement has no node yet.
    private var awaited: [String: (move: PodMove, since: Int)] = [:]

    init(seed: UInt64, evictionsPerHour: Int) {
        random = SeededRandom(seed: seed)
        for number in 0..<10 {
            let room = ResourceAmounts(milliCPU: 8000, memoryBytes: 1 << 35, pods: 110)
            nodes.append(NodeDescription(name: "n\(number)", allocatable: room))
            engine.upsert(nodes[number])
        }
        for _ in 0..<30 { step(faultsPermille: 0) }
        policy.spec.rebalance = MartletSchedulingV1.RebalanceSpec {
            $0.mode = "Apply"
            $0.maxEvictionsPerHour = evictionsPerHour
        }
    }

    var nodesInUse: Int { engine.use.nodesInUse.count }

    private var uptime: Duration { .seconds(second) }
    private var now: Timestamp { Timestamp(seconds: 1_767_225_600) + uptime }

    /// - Parameter faultsPermille: The chance of a node failure, and of a leader change.
    mutating func step(faultsPermille: Int) {
        second += 1
        if random.chance(permille: faultsPermille) { failures[random.pick(nodes).name] = second }
        updateNodes()
        updatePods()
        for workload in Self.workloads { control(workload) }
        if random.chance(permille: faultsPermille) { changeLeader() }
        schedule()
        rebalance()
    }

    // MARK: The models

    /// For how many seconds a node has been down; nil if it is up.
    private func downtime(of node: String?) -> Int? {
        node.flatMap { failures[$0] }.flatMap { second - $0 < 40 ? second - $0 : nil }
    }

    private mutating func updateNodes() {
        for index in nodes.indices where nodes[index].taints.isEmpty != (downtime(of: nodes[index].name) == nil) {
            nodes[index].taints =
                nodes[index].taints.isEmpty ? [Taint("node.kubernetes.io/unreachable", "", .noSchedule)] : []
            engine.upsert(nodes[index])
            changes += 1
        }
    }

    /// Pods start and end after a while. Those of a failed node become unready, and are deleted later.
    private mutating func updatePods() {
        for var pod in pods where pod.nodeName != nil {
            let down: Int? = downtime(of: pod.nodeName)
            if down ?? 0 > 20 || pod.isTerminating && random.chance(permille: 300) {
                pods.removeAll { $0.uid == pod.uid }
                engine.remove(pod: pod.name)
                changes += 1
            } else if pod.mobility.isReady ? down ?? 0 > 3 : down == nil && random.chance(permille: 300) {
                pod.mobility.isReady.toggle()
                store(pod)
            }
        }
    }

    private mutating func store(_ pod: PodDescription) {
        pods.removeAll { $0.uid == pod.uid }
        pods.append(pod)
        engine.upsert(pod, now: uptime)
        changes += 1
    }

    private mutating func control(_ workload: String) {
        let active: [PodDescription] = pods.filter { $0.owner == workload && !$0.isTerminating }
        for _ in active.count..<Self.replicas {
            podsEver += 1
            let name = "\(workload)-\(podsEver)"
            store(
                PodDescription(
                    name: PodName("default", name), uid: name, labels: ["app": workload], createdAtSeconds: now.seconds,
                    requests: PodRequests(containers: [ContainerRequests(ResourceAmounts(milliCPU: 1000))]),
                    owner: workload, isReplica: true))
        }
        readyCounts[workload, default: []].append(active.count(where: \.mobility.isReady))
        engine.update(budget(of: workload), named: PodName("default", workload))
    }

    private func budget(of workload: String) -> DisruptionBudget {
        let ready: Int = readyCounts[workload]?.dropLast(Self.statusDelay).last ?? 0
        let uncounted: Int = evictionTimes[workload]?.count { $0 >= second - Self.statusDelay } ?? 0
        var budget = DisruptionBudget(
            namespace: "default", selector: .init(matching: ["app": workload]),
            disruptionsAllowed: Int32(max(0, ready - uncounted - Self.minAvailable)))
        budget.desiredHealthy = Self.minAvailable
        return budget
    }

    private mutating func evict(_ move: PodMove) throws(APIError) {
        guard var pod = pods.first(where: { $0.uid == move.uid }), let workload = pod.owner,
            budget(of: workload).disruptionsAllowed > 0
        else { throw .tooManyRequests() }
        pod.isTerminating = true
        store(pod)
        evictions.append(second)
        evictionTimes[workload, default: []].append(second)
        awaited[workload] = (move, second)
        let available: Int = pods.count {
            $0.owner == workload && $0.mobility.isReady && !$0.isTerminating && downtime(of: $0.nodeName) == nil
        }
        if pod.mobility.isReady, available < Self.minAvailable { violations.append("\(move.pod) at \(second)") }
    }

    // MARK: The scheduler

    mutating func changeLeader() {
        engine = SchedulerEngine()
        for node in nodes { engine.upsert(node) }
        for pod in pods { engine.upsert(pod, now: uptime) }
        for workload in Self.workloads { engine.update(budget(of: workload), named: PodName("default", workload)) }
        let status: MartletSchedulingV1.RebalanceStatus = progress.status
        let resumed: [RebalanceProgress.Running] = engine.resume(status, now: uptime)
        progress = RebalanceProgress(status, running: resumed)
    }

    private mutating func schedule() {
        while true {
            switch engine.next(now: uptime) {
            case .idle: return
            case .reject, .group: break
            case .bind(let placement):
                guard var pod = pods.first(where: { $0.uid == placement.uid }) else { continue }
                pod.nodeName = placement.node
                store(pod)
                guard let (move, since) = awaited.removeValue(forKey: pod.owner ?? "") else { continue }
                if move.to != placement.node, failures[move.to] ?? 0 < since {
                    strays.append("\(pod.name) at \(second)")
                }
            }
        }
    }

    /// The steps of ``Rebalancer``, without its tasks and its client.
    private mutating func rebalance() {
        progress.follow(RebalanceRequest(policy), now: now)
        let states: [String: MoveState] = engine.moveStates(now: uptime)
        _ = progress.observe(states, now: now)
        let needed = progress.reservations
        engine.keepReservations(of: needed.uids, roomFor: needed.rooms)
        if let basis = progress.duePlan(changes: changes, now: now) {
            progress.adopt(plan(basis.limits), basis, began: now, now: now)
        }
        guard let candidates = progress.candidates(now: now) else { return }
        let responses = engine.reserve(candidates)
        for move in progress.begin(responses, now: now) {
            do throws(APIError) {
                try evict(move)
                progress.confirmEviction()
            } catch { _ = progress.fail(move, with: error, now: now) }
        }
    }

    private func plan(_ limits: ConsolidationLimits) -> Result<MartletSchedulingV1.SchedulingSimulationStatus, APIError>
    {
        let snapshot = ClusterSnapshot(
            contents: engine.contents, volumes: VolumeBindings(), strategy: RequestedStrategies(nil))
        let host = PluginHost(calls: StrategyCalls(), clock: { .zero }, wallSeconds: { 0 })
        do throws(APIError) { return .success(try snapshot.simulate(SimulationRequest(limits), with: host)) } catch {
            return .failure(error)
        }
    }
}
