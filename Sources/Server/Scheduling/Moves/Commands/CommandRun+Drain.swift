import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

// What a drain does besides its moves. The *rest* are the pods without a target, which are evicted in their turns,
// and placed by the cluster's scheduler.

/// A workload whose evicted pods may get no replacement.
struct UnplacedWorkload {
    /// How long its controller has to create the replacement of an evicted pod.
    private static let reactionMax: Duration = .seconds(10)

    /// The size of a workload whose controller is not watched.
    var servingAtFirst: Int
    var evictedAt: Timestamp?

    /// How many other pods must be ready at an eviction.
    func readyMin(replicas: Int, needsMajority: Bool, mayGoDown: Bool, now: Timestamp) -> Int {
        let least: Int = mayGoDown ? 0 : max(1, needsMajority ? min(replicas - 1, replicas / 2 + 1) : 1)
        return evictedAt.map { now - $0 < Self.reactionMax } == true ? max(least, replicas - 1) : least
    }
}

extension CommandRun {
    /// Adds the pods that the plan does not move to the report, and checks the flags that `kubectl drain` asks for.
    mutating func addRest(of drain: MoveSettings.Drain) async throws(APIError) {
        var evicted: Set<String> = []
        for pod in try await pods(of: drain) {
            let uid: String = pod.metadata.uid
            if let problem = drain.missingFlag(for: pod) {
                report.lacksConsent = true
                report.pods.removeAll { $0.uid == uid }
                report.pods.append(MoveReport.Pod(pod, .stay, problem))
            } else if !report.pods.contains(where: { $0.uid == uid }) {
                let entry: MoveReport.Pod = await entry(for: pod, after: evicted)
                if entry.way == .eviction, !entry.awaitsWorkload { evicted.insert(uid) }
                report.pods.append(entry)
            }
        }
    }

    /// A workload that could move without downtime never loses its last ready pod. One that lacks a ready pod, perhaps
    /// because of another drain, first gets the time to recover.
    ///
    /// - Parameter evicted: UIDs of the pods that are evicted before it.
    private func entry(for pod: CoreV1.Pod, after evicted: Set<String>) async -> MoveReport.Pod {
        if pod.isTerminating { return MoveReport.Pod(pod, .eviction, "it is terminating already") }
        if pod.hasEnded { return MoveReport.Pod(pod, .eviction, "it has ended") }
        let kept: MartletSchedulingV1.KeptNode? = report.plan.keptNodes.first { $0.pod == "\(pod.name)" }
        let reason: KeptNode.Reason? = kept.flatMap { KeptNode.Reason(rawValue: $0.reason) }
        var entry = MoveReport.Pod(pod, .eviction, kept?.message ?? "")
        let facts = await rebalancer.ask { [name = pod.name] engine, conditions in
            engine.pod(named: name).map {
                (
                    workload: $0.workloadTitle, isLast: engine.isLastServing($0, without: evicted),
                    couldSurge: engine.couldSurge($0, conditions), obstacle: engine.surgeObstacle(to: $0, conditions),
                    isNeeded: engine.servesIncompleteWorkload($0, conditions)
                )
            }
        }
        guard case let known?? = facts else { return entry }
        entry.workload = known.workload
        if reason == .moving {
            entry.way = .surge
        } else if reason == .recentFailure {
            entry.way = .stay
        } else if known.isLast, known.couldSurge {
            entry.way = .stay
            entry.isStuck = reason != .workloadNotReady
            entry.reason = "\(known.obstacle ?? entry.reason), and an eviction would cause downtime"
        } else if known.isNeeded {
            entry.way = known.couldSurge ? .surge : .eviction
            entry.awaitsWorkload = true
            entry.reason = "its workload is not fully ready"
        } else {
            entry.hasDowntime = known.isLast || pod.controller == nil
        }
        return entry
    }

    /// The pods that have to leave.
    private func pods(of drain: MoveSettings.Drain) async throws(APIError) -> [CoreV1.Pod] {
        var pods: [CoreV1.Pod] = []
        for node in drain.nodes {
            let selection = Selection(labels: drain.podSelector, fields: "spec.nodeName=\(node)")
            pods += try await cluster.client.list(CoreV1.Pod.self, selection).filter { !drain.ignores($0, now: now) }
        }
        return pods
    }

    func cordon(_ nodes: [String]) async throws(APIError) {
        for node in nodes {
            let patch = Patch(.merge, json: #"{"spec":{"unschedulable":true}}"#)
            _ = try await cluster.client.patch(CoreV1.Node.self, name: node, patch)
            cluster.say("node \(node): cordoned")
        }
    }

    /// Notes which pods have left, and which have come. Returns false if that is not known.
    mutating func refresh(_ drain: MoveSettings.Drain) async -> Bool {
        let present: [CoreV1.Pod]
        do throws(APIError) { present = try await pods(of: drain) } catch {
            cluster.warn("the pods could not be listed: \(error.message)")
            return false
        }
        let uids = Set(present.map(\.metadata.uid))
        let known = Set(report.pods.map(\.uid))
        for index in report.pods.indices { report.pods[index].hasLeft = !uids.contains(report.pods[index].uid) }
        for pod in present where !known.contains(pod.metadata.uid) {
            report.pods.append(MoveReport.Pod(pod, .stay, "it has come to the node since the plan was made"))
        }
        for pod in present where pod.isTerminating {
            terminating.insert(pod.metadata.uid)
            // The ReplicaSet deletes the old pod of a surge with the pod's own grace period.
            guard let seconds = drain.gracePeriodSeconds, pod.metadata.deletionGracePeriodSeconds ?? 0 > max(seconds, 1)
            else { continue }
            let options = DeleteOptions(uid: pod.metadata.uid, gracePeriodSeconds: seconds)
            do throws(APIError) { _ = try await cluster.client.delete(ResourceAddress(of: pod.tree), options) } catch {
                if !error.isNotFound { cluster.warn("--grace-period has no effect on \(pod.name): \(error.message)") }
            }
        }
        return true
    }

    /// Like `kubectl drain`, waits for budgets and webhooks until the timeout.
    mutating func evictRest() async {
        if now - lastProgressAt > Self.patience { await giveUpTargets() }
        let budget: String = KeptNode.Reason.disruptionBudget.rawValue
        let blocked = rebalancer.progress.drain.kept.filter { $0.reason == budget }
        for pod in report.pods where pod.awaitsWorkload && !pod.hasLeft {
            sayOnce("waiting: pod \(pod.name) moves when \(pod.workload) is fully ready")
        }
        var waiting: Set<String> = []
        for (index, pod) in report.pods.enumerated() where pod.way == .eviction && isAwaited(pod) {
            if pod.to.isEmpty, !pod.awaitsWorkload {
                await evict(at: index, &waiting)
            } else if let cause = blocked.first(where: { $0.pod == "\(pod.name)" }) {
                lastProgressAt = now
                sayOnce("waiting: \(cause.message)")
            }
        }
        noteAwaitedTurn()
    }

    private func isAwaited(_ pod: MoveReport.Pod) -> Bool {
        !pod.hasLeft && !pod.isStuck && !terminating.contains(pod.uid) && skip(of: pod.owner) == nil
    }

    /// The pods of a workload that does not recover join the rest, since no plan moves them.
    private mutating func giveUpTargets() async {
        for (index, pod) in report.pods.enumerated() where pod.way != .stay && pod.awaitsMove && isAwaited(pod) {
            let isIncomplete: Bool? = await rebalancer.ask { engine, conditions in
                engine.pod(named: pod.name).map { engine.servesIncompleteWorkload($0, conditions) } ?? false
            }
            guard isIncomplete == true else { continue }
            (report.pods[index].way, report.pods[index].to, report.pods[index].awaitsWorkload) = (.eviction, "", false)
        }
    }

    /// - Parameter waiting: The controllers whose other pods need not ask for their turns in this round.
    private mutating func evict(at index: Int, _ waiting: inout Set<String>) async {
        let pod: MoveReport.Pod = report.pods[index]
        var move: PodMove = PodMove(pod: pod.name, uid: pod.uid, from: pod.from, to: "")
        move.isDrain = true
        let turn: EvictionTurn? = await turn(of: move, owner: pod.owner)
        if let owner = pod.owner, turn != nil, !waiting.insert(owner).inserted { return }
        switch await rebalancer.evict(move, turn) {
        case .evicted:
            terminating.insert(pod.uid)
            if let owner = pod.owner, let turn { unplaced[owner]?.evictedAt = turn.now }
            cluster.say("\(pod.name): evicted from \(pod.from)")
        case .unknown: report.pods[index].reason = "its eviction has got no response"
        case .notInTurn(let reason):
            for other in report.pods.indices
            where report.pods[other].owner == pod.owner && isAwaited(report.pods[other]) {
                report.pods[other].reason = reason
            }
        case .rejected(let error):
            if error.isNotFound || error.isConflict { return }
            report.pods[index].reason = "it cannot be evicted: \(error.message)"
            report.pods[index].isStuck = error.code != 429
            // A webhook may allow the eviction of another pod of the workload.
            if let owner = pod.owner { waiting.remove(owner) }
        }
    }

    /// Returns nil unless the pod serves for a controller.
    private mutating func turn(of move: PodMove, owner: String?) async -> EvictionTurn? {
        guard let owner else { return nil }
        let facts: (serving: Int, needsMajority: Bool)?? = await rebalancer.ask { engine, _ in
            let serving: [PodDescription] = engine.servingPods(ofOwner: owner)
            guard let pod = serving.first(where: { $0.uid == move.uid }), pod.isLongRunning else { return nil }
            return (serving.count, pod.needsMajority)
        }
        guard case let known?? = facts else { return nil }
        let workload: UnplacedWorkload = unplaced[owner] ?? UnplacedWorkload(servingAtFirst: known.serving)
        unplaced[owner] = workload
        let replicas: Int = cluster.owners?[owner]?.replicas ?? workload.servingAtFirst
        let readyMin: Int = workload.readyMin(
            replicas: replicas, needsMajority: known.needsMajority,
            mayGoDown: report.pods.contains { $0.owner == owner && $0.hasDowntime }, now: now)
        return EvictionTurn(move: move, replicas: replicas, readyMin: readyMin, probation: settings.probation, now: now)
    }
}

extension MoveSettings.Drain {
    fileprivate func ignores(_ pod: CoreV1.Pod, now: Timestamp) -> Bool {
        if let overdueMax, let due = pod.metadata.deletionTimestamp, now - due > overdueMax { return true }
        return pod.metadata.annotation(CoreV1.Pod.mirrorAnnotation) != nil
            || ignoresDaemonSets && pod.controller?.kind == "DaemonSet" && !pod.hasEnded
    }

    fileprivate func missingFlag(for pod: CoreV1.Pod) -> String? {
        guard !pod.hasEnded else { return nil }
        if pod.controller?.kind == "DaemonSet" { return "it belongs to a DaemonSet; use --ignore-daemonsets" }
        if !deletesEmptyDirData, pod.spec.volumes.contains(where: { $0.volumeSource.emptyDir != nil }) {
            return "it has an emptyDir, whose data would be lost; use --delete-emptydir-data"
        }
        return pod.controller == nil && !evictsBarePods ? "no controller would replace it; use --force" : nil
    }
}

extension MoveReport.Pod {
    fileprivate init(_ pod: CoreV1.Pod, _ way: MoveReport.Way, _ reason: String) {
        let owner: MetaV1.OwnerReference? = pod.controller
        self.init(
            name: pod.name, from: pod.spec.nodeName, way: way,
            workload: "\(owner?.kind ?? "Pod") \(pod.metadata.namespace)/\(owner?.name ?? pod.metadata.name)",
            reason: reason, uid: pod.metadata.uid, owner: owner?.uid)
    }
}
