import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

// What a drain does besides its moves. The *rest* are the pods without a target, which are evicted as `kubectl drain`
// would do it.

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
    /// because of another drain, loses no further one.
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

    /// Like `kubectl drain`, waits for a budget until the timeout.
    mutating func evictRest() async {
        let budget: String = KeptNode.Reason.disruptionBudget.rawValue
        let blocked = rebalancer.progress.drain.kept.filter { $0.reason == budget }
        for pod in report.pods where pod.awaitsWorkload && !pod.hasLeft {
            sayOnce("waiting: pod \(pod.name) moves when \(pod.workload) is fully ready")
        }
        for (index, pod) in report.pods.enumerated() where pod.way == .eviction && !pod.hasLeft && !pod.isStuck {
            guard !terminating.contains(pod.uid), skip(of: pod.owner) == nil else { continue }
            if pod.to.isEmpty, !pod.awaitsWorkload {
                await evict(at: index)
            } else if let cause = blocked.first(where: { $0.pod == "\(pod.name)" }) {
                lastProgressAt = now
                sayOnce("waiting: \(cause.message)")
            }
        }
    }

    private mutating func evict(at index: Int) async {
        let pod: MoveReport.Pod = report.pods[index]
        let isLast: Bool? = await rebalancer.ask { [terminating] engine, _ in
            engine.pod(named: pod.name).map { engine.isLastServing($0, without: terminating) } ?? false
        }
        guard pod.hasDowntime || isLast == false else {
            report.pods[index].reason = "it has become the last ready pod of its workload"
            return
        }
        do throws(APIError) {
            try await cluster.evict(PodMove(pod: pod.name, uid: pod.uid, from: pod.from, to: ""), isDryRun: false)
            terminating.insert(pod.uid)
            cluster.say("\(pod.name): evicted from \(pod.from)")
        } catch {
            if error.isNotFound || error.isConflict { return }
            report.pods[index].reason = "it cannot be evicted: \(error.message)"
            report.pods[index].isStuck = error.isRejection && error.code != 429
            guard error.code == 429 else { return }
            lastProgressAt = now
            sayOnce("waiting: pod \(pod.name) cannot be evicted yet: \(error.message)")
        }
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
