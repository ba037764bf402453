import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

// The nodes and pods of a drain, as `kubectl drain` sees them.

extension CommandRun {
    /// The pods that have to leave.
    func pods(of drain: MoveSettings.Drain) async throws(APIError) -> [CoreV1.Pod] {
        var pods: [CoreV1.Pod] = []
        for node in drain.nodes {
            let selection = Selection(labels: drain.podSelector, fields: "spec.nodeName=\(node)")
            pods += try await cluster.client.list(CoreV1.Pod.self, selection).filter { !drain.ignores($0, now: now) }
        }
        return pods
    }

    func cordon(_ nodes: [String], isDryRun: Bool) async throws(APIError) {
        for node in nodes {
            try await set(isCordoned: true, on: node, isDryRun: isDryRun)
            if !isDryRun { cluster.say("node \(node): cordoned") }
        }
    }

    /// Divides the timeout among the moves of each workload.
    mutating func setDeadlines(of pods: [CoreV1.Pod], _ drain: MoveSettings.Drain) async {
        guard let timeout = settings.timeout else { return }
        let workloads: [String: [MoveReport.Pod]] = Dictionary(grouping: report.pods) { $0.owner ?? $0.uid }
        for object in pods {
            let move: PodMove = PodMove(leaving: object)
            guard let pod = await rebalancer.ask({ LeavingPod(move, after: [:], in: $0, $1) }) else { return }
            rebalancer.progress.unplaced.noteSize(of: pod)
            let entries = workloads[pod.owner] ?? []
            let deadline = PodDeadline(
                timeout: timeout,
                graceSeconds: drain.gracePeriodSeconds ?? object.spec.terminationGracePeriodSeconds ?? 30,
                rounds: entries.count)
            cluster.request.deadlines[move.uid] = deadline
            guard pod.isServing else { continue }
            // The last ready pod is never evicted to save time.
            if pod.servingElsewhere == 0,
                let entry = entries.first(where: { $0.uid == move.uid && $0.method == .surge })
            {
                let doubt = "whether a replacement of \(entry.workload) starts within --timeout; if not, its pods stay"
                if !report.conditions.contains(doubt) { report.conditions.append(doubt) }
            }
            let least: (probation: Duration, evictsAfter: Duration) =
                report.timeoutLimits ?? (settings.probation, timeout)
            report.timeoutLimits = (
                deadline.probation(least.probation, after: .zero), min(least.evictsAfter, deadline.evictsAfter)
            )
        }
    }

    /// Includes the pods that have come between the plan and the cordon. They leave within the accepted downtime.
    mutating func addLatecomers(_ drain: MoveSettings.Drain) async throws(APIError) {
        let known: Set<String> = Set(report.pods.map(\.uid))
        let late: [CoreV1.Pod] = try await pods(of: drain).filter {
            !known.contains($0.metadata.uid) && drain.missingFlag(for: $0) == nil
        }
        report.pods += late.map { MoveReport.Pod($0, .eviction, "it has come to the node since the plan was made") }
        await setDeadlines(of: late, drain)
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
            var entry = MoveReport.Pod(pod, .stay, "it has come to the node since the plan was made")
            entry.isConfirmed = false
            report.pods.append(entry)
        }
        let confirmed = Set(report.pods.filter(\.isConfirmed).map(\.uid))
        rebalancer.progress.unplaced.leaving =
            present.filter { confirmed.contains($0.metadata.uid) && !$0.metadata.isBeingDeleted }.map(
                PodMove.init(leaving:))
        rebalancer.progress.unplaced.ended = Set(present.filter(\.hasEnded).map(\.metadata.uid))
        for pod in present where pod.metadata.isBeingDeleted {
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

    /// Gives up the targets that the engine has rejected for as long as the command waits.
    mutating func giveUpTargets() {
        for move in rebalancer.progress.drain.moves where rebalancer.progress.unplaced.refusals[move.uid] == nil {
            guard let owner = report.pods.first(where: { $0.uid == move.uid && $0.isConfirmed })?.owner else {
                continue
            }
            _ = rebalancer.progress.reject(
                move, owner: owner, "pod \(move.pod) cannot move to \(move.to)", .tryNextMethod, now: now)
            lastProgressAt = now
        }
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

extension MoveReport.Pod {
    init(_ pod: CoreV1.Pod, _ method: MoveReport.RemovalMethod, _ reason: String) {
        let owner: MetaV1.OwnerReference? = pod.metadata.controllerReference
        self.init(
            name: pod.name, from: pod.spec.nodeName, method: method,
            workload: "\(owner?.kind ?? "Pod") \(pod.metadata.namespace)/\(owner?.name ?? pod.metadata.name)",
            reason: reason, uid: pod.metadata.uid, owner: owner?.uid)
    }
}
