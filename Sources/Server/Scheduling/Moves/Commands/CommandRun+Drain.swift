import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Timeouts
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
            let patch = Patch(.merge, json: #"{"spec":{"unschedulable":true}}"#)
            _ = try await RetryRule(backoff: .milliseconds(100), timeLimit: .seconds(70)).run(
                advice: { result in
                    if case .failure(let error) = result, !error.isRejection, !isDryRun { .backOff } else { .stop }
                },
                attempt: { (_: Duration) async throws(APIError) -> Message in
                    try await cluster.client.patch(
                        ResourceAddress(CoreV1.Node.messageType, name: node), patch, WriteOptions(isDryRun: isDryRun))
                })
            if !isDryRun { cluster.say("node \(node): cordoned") }
        }
    }

    /// Divides the timeout among the moves of each workload.
    mutating func setDeadlines(of pods: [CoreV1.Pod], _ drain: MoveSettings.Drain) async {
        guard let timeout = settings.timeout else { return }
        let workloads: [String: [MoveReport.Pod]] = Dictionary(grouping: report.pods) { $0.owner ?? $0.uid }
        let waits: [String: PodDeadline.BudgetWaits] = await budgetWaits(of: pods, timeout: timeout)
        for object in pods {
            let move: PodMove = PodMove(leaving: object)
            guard let pod = await rebalancer.ask({ LeavingPod(move, after: [:], in: $0, $1) }) else { return }
            rebalancer.progress.unplaced.noteSize(of: pod)
            let entries: [MoveReport.Pod] = workloads[pod.owner] ?? []
            let areParallel: Bool = entries.allSatisfy { $0.way == .surge && !$0.to.isEmpty }
            var own: PodDeadline.BudgetWaits = waits[move.uid] ?? PodDeadline.BudgetWaits()
            // These pods are evicted in any case, so an early start costs little.
            if !pod.canSurge { own.start = max(own.start, PodDeadline.BudgetWaits.unknownStart) }
            var deadline: PodDeadline = PodDeadline(
                timeout: timeout,
                graceSeconds: drain.gracePeriodSeconds ?? object.spec.terminationGracePeriodSeconds ?? 30,
                rounds: (entries.count - 1) / (areParallel ? pod.controller?.surgesMax ?? 1 : 1) + 1,
                waits: own)
            if entries.contains(where: \.to.isEmpty) { deadline.isPaced = false }
            cluster.request.deadlines[move.uid] = deadline
            guard pod.isServing else { continue }
            if deadline.evictsAfter == .zero,
                let index = report.pods.firstIndex(where: {
                    $0.uid == move.uid && $0.way == .surge
                })
            {
                let note: String = "to finish within --timeout, it is evicted instead if its budget allows"
                report.pods[index].reason += (report.pods[index].reason.isEmpty ? "" : "; ") + note
            }
            let least: (probation: Duration, evictsAfter: Duration) = report.haste ?? (settings.probation, timeout)
            report.haste = (
                deadline.probation(least.probation, after: .zero), min(least.evictsAfter, deadline.evictsAfter)
            )
        }
    }

    /// By the UID of the pod.
    private func budgetWaits(of pods: [CoreV1.Pod], timeout: Duration) async -> [String: PodDeadline.BudgetWaits] {
        var found: [String: PodDeadline.BudgetWaits] = [:]
        for budget in await rebalancer.ask({ engine, _ in engine.budgets(delaying: pods.map(\.name)) }) ?? [] {
            let selected: [CoreV1.Pod] = pods.filter { budget.uids.contains($0.metadata.uid) }
            let starts: [Duration] = selected.compactMap { pod in
                pod.status.startTime.flatMap { start in pod.trueReadyCondition?.lastTransitionTime.map { $0 - start } }
            }.sorted()
            // A pod that has lost its readiness since then only seems slow, so the median counts.
            let median: Duration = starts.isEmpty ? timeout : starts[(starts.count - 1) / 2]
            let fallback: Duration = starts.prefix { $0 < timeout }.reduce(PodDeadline.BudgetWaits.unknownStart, min)
            let waits: PodDeadline.BudgetWaits = PodDeadline.BudgetWaits(
                count: (budget.uids.count - 1) / max(1, budget.allowed),
                start: max(.zero, median < timeout ? median : fallback),
                includesEnding: selected.contains { $0.metadata.controllerReference?.kind != "ReplicaSet" })
            for uid in budget.uids { found[uid] = waits }
        }
        return found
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
    init(_ pod: CoreV1.Pod, _ way: MoveReport.Way, _ reason: String) {
        let owner: MetaV1.OwnerReference? = pod.metadata.controllerReference
        self.init(
            name: pod.name, from: pod.spec.nodeName, way: way,
            workload: "\(owner?.kind ?? "Pod") \(pod.metadata.namespace)/\(owner?.name ?? pod.metadata.name)",
            reason: reason, uid: pod.metadata.uid, owner: owner?.uid)
    }
}
