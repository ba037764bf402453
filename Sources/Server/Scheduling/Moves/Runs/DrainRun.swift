import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Cordons nodes, and waits until their pods have left. It gives up no pod.
struct DrainRun: CommandRun {
    let cluster: any CommandedCluster
    let settings: MoveSettings
    let drain: MoveSettings.Drain
    var report = MoveReport()

    private var loop: MoveLoop
    /// The moves that skip the loop, and whose evictions have not been accepted yet.
    private var direct: [Move] = []
    private var downtime = ObservedDowntime()

    init(_ drain: MoveSettings.Drain, _ settings: MoveSettings, in cluster: any CommandedCluster) {
        self.cluster = cluster
        self.settings = settings
        self.drain = drain
        loop = MoveLoop(cluster, mover: .command)
        loop.gracePeriodSeconds = drain.gracePeriodSeconds
    }

    /// The pods that have to leave.
    func pods() async throws(APIError) -> [CoreV1.Pod] {
        var pods: [CoreV1.Pod] = []
        for node in drain.nodes {
            let selection = Selection(labels: drain.podSelector, fields: "spec.nodeName=\(node)")
            pods += try await cluster.client.list(CoreV1.Pod.self, selection).filter {
                !drain.ignores($0, now: cluster.now)
            }
        }
        return pods
    }

    /// All probations of one workload together take at most a tenth of the timeout.
    func moves(of pods: [CoreV1.Pod]) async throws(APIError) -> [Move] {
        let (owners, nodes) = (cluster.owners, Set(drain.nodes))
        var moves: [Move] = try await cluster.ask { [probation = settings.probation, now = cluster.now] engine in
            pods.map { pod in
                let planned = PodMove(pod: pod.name, uid: pod.metadata.uid, from: pod.spec.nodeName, to: "")
                var move = Move(planned, pod: engine.pod(of: planned) ?? pod.described, probation: probation, now: now)
                let owner: OwnerDescription? = move.owner.flatMap { owners[$0] }
                move.isConfined = engine.isConfined(move.pod, owner, to: nodes)
                move.pace = engine.pace(of: move.pod, owner)
                return move
            }
        }
        guard let timeout = settings.timeout else { return moves }
        let rounds: [String: Int] = Dictionary(moves.map { ($0.workload, 1) }, uniquingKeysWith: +)
        for (index, move) in moves.enumerated() {
            moves[index].probation = min(move.probation, timeout / (10 * rounds[move.workload, default: 1]))
        }
        return moves
    }

    mutating func start() async throws(APIError) {
        for node in drain.nodes {
            try await cluster.set(isCordoned: true, on: node)
            cluster.say("node \(node): cordoned")
        }
        // Pods that have come since the plan was made leave too, within the confirmed downtime.
        let present: [CoreV1.Pod] = try await pods()
        let known: Set<String> = Set(report.pods.map(\.uid))
        for index in report.pods.indices { report.pods[index].reason = MoveReport.notReached }
        for pod in present where !known.contains(pod.metadata.uid) {
            let problem: String? = drain.missingFlag(for: pod)
            var entry = MoveReport.Pod(pod.described, .eviction, problem ?? MoveReport.notReached)
            if problem != nil { (entry.method, entry.isConfirmed) = (.stay, false) }
            report.pods.append(entry)
        }
        let all: [Move] = try await moves(of: present.filter { drain.missingFlag(for: $0) == nil })
        for var move in all {
            move.acceptedDowntime = Set(report.downtime)
            if drain.allowsDowntime || move.pod.isBeingDeleted { direct.append(move) } else { loop.add(move) }
        }
        downtime = try await ObservedDowntime(moving: all.map(\.pod), in: cluster)
        report.downtime = []
        report.waitsFor = []
    }

    mutating func step() async -> Bool {
        let events: [MoveEvent] = await evictDirectly() + loop.step()
        for event in events { cluster.say(event) }
        await downtime.observe(events, in: cluster)
        guard report.failure == nil else { return loop.moves.isEmpty }
        cluster.sayWaits(of: loop.running + direct, remedy: "; --allow-downtime evicts it anyway")
        report.explain(loop.running + direct)
        guard await refresh() else { return false }
        return report.pods.allSatisfy { $0.hasLeft || !$0.isConfirmed } && direct.isEmpty
            && loop.running.allSatisfy(\.hasLeft)
    }

    mutating func stop(because reason: String) {
        report.failure = reason
        direct = []
        loop.cancel()
    }

    mutating func finish() async {
        report.explain(open: loop.running)
        downtime.add(to: &report)
        if await refresh(), report.pods.allSatisfy({ $0.hasLeft || $0.isLate }) { report.failure = nil }
    }

    /// Evicts or deletes pods as `kubectl drain` does.
    private mutating func evictDirectly() async -> [MoveEvent] {
        for (index, move) in direct.enumerated() where !move.hasLeft && cluster.now >= move.retryAt {
            do throws(APIError) {
                let served: [Dependent] = try await cluster.dependents(of: move.pod.name, sources: Set(drain.nodes))
                // Nothing depends on a pod that an operator has removed since the last refusal.
                if !served.isEmpty { direct[index].servedAtRequest = served }
                try await remove(move.planned)
                direct[index].hasLeft = true
            } catch {
                direct[index].hasLeft = error.isNotFound
                direct[index].wait = Move.Wait(refusal: error)
                direct[index].retryAt = cluster.now + MoveLoop.retryInterval
            }
        }
        defer { direct.removeAll(where: \.hasLeft) }
        return direct.filter(\.hasLeft).map { .evicted($0, $0.servedAtRequest ?? []) }
    }

    private func remove(_ move: PodMove) async throws(APIError) {
        guard drain.disablesEviction else {
            return try await cluster.client.evict(move, gracePeriodSeconds: drain.gracePeriodSeconds, isDryRun: false)
        }
        let options = DeleteOptions(uid: move.uid, gracePeriodSeconds: drain.gracePeriodSeconds)
        try await cluster.client.delete(CoreV1.Pod.self, namespace: move.pod.namespace, name: move.pod.name, options)
    }

    /// Notes which pods have left, and which have come. Returns false if that is not known.
    private mutating func refresh() async -> Bool {
        let present: [CoreV1.Pod]
        do throws(APIError) { present = try await pods() } catch {
            cluster.warn("the pods could not be listed: \(error.message)")
            return false
        }
        var unknown: [String: CoreV1.Pod] = Dictionary(present.map { ($0.metadata.uid, $0) }) { first, _ in first }
        for index in direct.indices where unknown[direct[index].uid] == nil { direct[index].hasLeft = true }
        for (index, entry) in report.pods.enumerated() {
            let pod: CoreV1.Pod? = unknown.removeValue(forKey: entry.uid)
            report.pods[index].hasLeft = pod == nil
            guard pod?.metadata.isBeingDeleted != false else { continue }
            report.pods[index].reason = pod == nil ? "" : "it is still terminating"
            report.pods[index].wait = nil
        }
        for pod in present where unknown[pod.metadata.uid] != nil {
            var entry = MoveReport.Pod(pod.described, .stay, "it has come to the node since the cordon")
            (entry.isConfirmed, entry.isLate) = (false, true)
            report.pods.append(entry)
        }
        return true
    }
}

extension MoveSettings.Drain {
    fileprivate func ignores(_ pod: CoreV1.Pod, now: Timestamp) -> Bool {
        if let overdueMax, let due = pod.metadata.deletionTimestamp, now - due > overdueMax { return true }
        return pod.metadata.annotation(CoreV1.Pod.mirrorAnnotation) != nil
            || ignoresDaemonSets && pod.metadata.controllerReference?.kind == "DaemonSet" && !pod.hasEnded
    }

    func missingFlag(for pod: CoreV1.Pod) -> String? {
        guard !pod.hasEnded else { return nil }
        if pod.metadata.controllerReference?.kind == "DaemonSet" {
            return "it belongs to a DaemonSet; use --ignore-daemonsets"
        }
        if !deletesEmptyDirData, pod.spec.volumes.contains(where: { $0.volumeSource.emptyDir != nil }) {
            return "it has an emptyDir, whose data would be lost; use --delete-emptydir-data"
        }
        return pod.metadata.controllerReference == nil && !evictsBarePods
            ? "no controller would replace it; use --force" : nil
    }
}
