import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Executes one plan that frees or balances nodes. Which nodes are empty is read from the API server at the end.
struct RebalanceRun: CommandRun {
    var report = MoveReport()
    private let cluster: any CommandedCluster
    private let settings: MoveSettings
    private let options: PlanOptions
    private var rebalancing: Rebalancing?
    private var closed = ClosedNodes(by: .command)
    private var moved = MovedPods()
    private var downtime = ObservedDowntime()
    /// What has gone wrong after an eviction. No pod that stays shows it.
    private var futileMove: String?

    /// - Throws: 422 for an invalid option.
    init(_ settings: MoveSettings, in cluster: any CommandedCluster) throws(APIError) {
        self.cluster = cluster
        self.settings = settings
        options = try PlanOptions(settings.plan.options)
    }

    private var running: [Move] { rebalancing?.loop.running ?? [] }

    /// Plans again without the workloads whose dry runs fail.
    mutating func prepare() async throws(APIError) {
        var limits = ConsolidationLimits(evictionsMax: settings.plan.maxEvictions)
        limits.options = options
        var objections: [String: String] = [:]
        var previews: [(move: Move, preview: MovePreview)]
        repeat {
            limits.sparedOwners = Set(objections.keys)
            report.plan = try await cluster.plan(limits)
            let moves: [PodMove] = report.plan.moves.map { PodMove($0) }
            var new = try await Rebalancing(
                moves, options: options, probation: settings.probation, mover: .command, in: cluster)
            previews = try await new.preview()
            rebalancing = new
            for (move, preview) in previews {
                if let owner = move.owner, let setback = preview.setback(of: move) {
                    objections[owner] = setback.message
                }
            }
        } while objections.count > limits.sparedOwners.count
        report.pods = previews.map { move, preview in
            var entry = MoveReport.Pod(move.pod, move.planned.surges ? .surge : .eviction, preview.surgeObstacle ?? "")
            entry.to = move.planned.to
            entry.outages = move.acceptedDowntime.sorted()
            return entry
        }
        report.downtime = Set(report.pods.flatMap(\.outages)).sorted()
        report.unchecked += try await cluster.unchecked()
        try await explainSparedNodes(objections)
        guard !options.balances else { return }
        let empty: [String: Bool] = try await cluster.ask { [options, now = cluster.now] in
            $0.emptyNodes(options, nowSeconds: now.seconds)
        }
        let needed: [String] = report.plan.openedNodes + report.plan.keptNodes.map(\.name)
        report.emptyNodes = Set(empty.filter(\.value).keys).subtracting(needed).sorted()
    }

    /// - Parameter objections: By the UID of a controller.
    private mutating func explainSparedNodes(_ objections: [String: String]) async throws(APIError) {
        for (index, node) in report.plan.keptNodes.enumerated()
        where node.reason == KeptNode.Reason.recentFailure.rawValue {
            let parts: [String] = node.pod.split(separator: "/").map { String($0) }
            guard parts.count == 2 else { continue }
            let owner: String? = try await cluster.ask { $0.pod(named: PodName(parts[0], parts[1]))?.owner }
            report.plan.keptNodes[index].message = owner.flatMap { objections[$0] } ?? node.message
        }
    }

    mutating func start() async throws(APIError) {
        downtime = try await ObservedDowntime(moving: (rebalancing?.planned ?? []).map(\.pod), in: cluster)
        report.downtime = []
        for index in report.pods.indices { report.pods[index].reason = MoveReport.notReached }
        await closeNodes()
    }

    mutating func step() async -> Bool {
        let room: Int = Rebalancing.runningMax - running.count
        if await closeNodes() { _ = rebalancing?.begin(countMax: room) }
        var events: [MoveEvent] = await rebalancing?.step() ?? []
        do throws(APIError) { events += try await moved.observe(events, in: cluster) } catch {
            cluster.warn("the moved pods could not be checked: \(error.message)")
        }
        await downtime.observe(events, in: cluster)
        report.explain(running)
        cluster.sayWaits(of: running)
        for event in events { note(event) }
        guard rebalancing?.isOver != false else { return false }
        guard report.failure == nil else { return true }
        return await !awaitsTermination()
    }

    private mutating func note(_ event: MoveEvent) {
        cluster.say(event)
        guard case .gaveUp(let move, let setback) = event else { return }
        for (index, pod) in report.pods.enumerated() {
            let isAffected: Bool =
                move.planned.freesSource ? pod.from == move.planned.from : pod.workload == move.workload
            if isAffected { report.pods[index].reason = setback.message }
        }
        if case .failed = setback.kind, report.failure == nil {
            cluster.say("Stopping, because \(setback.message).")
            stop(because: setback.message)
        }
        if move.hasLeft { futileMove = futileMove ?? setback.message }
    }

    /// Returns whether moves may begin.
    @discardableResult
    private mutating func closeNodes() async -> Bool {
        let wanted: Set<String> = rebalancing?.closedNodes ?? []
        do throws(APIError) {
            let isDone: Bool = try await closed.set(wanted, in: cluster)
            if !wanted.isEmpty { try await closed.renew(in: cluster) }
            return isDone
        } catch {
            let message: String = "the taint of a node could not be changed: \(error.message)"
            cluster.warn(message)
            if error.isDenial, report.failure == nil { stop(because: message) }
            return false
        }
    }

    mutating func stop(because reason: String) {
        report.failure = reason
        rebalancing?.cancel()
    }

    mutating func finish() async {
        report.explain(open: running)
        downtime.add(to: &report)
        report.failure = report.failure ?? futileMove
        await findFreedNodes()
        rebalancing = nil
        // The kubelet may update a node at the same time.
        for _ in 0..<3 where !closed.nodes.isEmpty { await closeNodes() }
        if let node = closed.nodes.min() { fail(node, "it keeps its taint; run the command again") }
        for (index, entry) in report.pods.enumerated() {
            do throws(APIError) {
                let pod: CoreV1.Pod? = try await cluster.client.pod(named: entry.name)
                report.pods[index].hasLeft = pod?.metadata.uid != entry.uid || pod?.metadata.isBeingDeleted == true
                if report.pods[index].hasLeft { report.pods[index].reason = "" }
            } catch { report.pods[index].reason = "it could not be read: \(error.message)" }
        }
    }

    // MARK: Empty nodes

    /// Whether a node of the plan will be empty once its pods have terminated. An overdue pod is not awaited.
    private func awaitsTermination() async -> Bool {
        for node in report.plan.freedNodes {
            let pods: [CoreV1.Pod]
            do throws(APIError) { pods = try await occupants(of: node) } catch {
                cluster.warn("the pods could not be listed: \(error.message)")
                return false
            }
            guard let pod = pods.first, pods.allSatisfy({ $0.isEnding(now: cluster.now) }) else { continue }
            cluster.say("waiting: pod \(pod.name) is still terminating")
            return true
        }
        return false
    }

    /// Reports which nodes are empty. With `--cordon`, exactly those stay cordoned.
    private mutating func findFreedNodes() async {
        let needed: Set<String> = rebalancing?.neededNodes ?? []
        report.occupiedNodes += needed.sorted().map { ($0, "the replacement of an evicted pod has no other node") }
        let freed: [String] = report.plan.freedNodes.filter { !needed.contains($0) }
        var empty: [String] = await emptyNodes(among: freed + report.emptyNodes)
        if settings.cordonsFreedNodes {
            let cordonedBefore: Set<String> = cluster.markedNodes.leaving
            let cordoned: [String] = await set(isCordoned: true, on: empty)
            // A pod may have arrived before the cordon.
            empty = await emptyNodes(among: cordoned)
            _ = await set(
                isCordoned: false, on: cordoned.filter { !empty.contains($0) && !cordonedBefore.contains($0) })
        }
        report.freedNodes = empty
    }

    /// Reports why the others are not free.
    private mutating func emptyNodes(among nodes: [String]) async -> [String] {
        var empty: [String] = []
        for node in nodes {
            do throws(APIError) {
                guard let pod = try await occupants(of: node).first else {
                    empty.append(node)
                    continue
                }
                let state = pod.metadata.isBeingDeleted ? "is still terminating" : "runs on it"
                report.occupiedNodes.append((node, "pod \(pod.name) \(state)"))
            } catch { fail(node, "its pods could not be listed: \(error.message)") }
        }
        return empty
    }

    /// The pods that keep a node in use, including those that are terminating.
    private func occupants(of node: String) async throws(APIError) -> [CoreV1.Pod] {
        try await cluster.client.list(CoreV1.Pod.self, Selection(fields: "spec.nodeName=\(node)")).filter { pod in
            var description: PodDescription = pod.described
            description.isBeingDeleted = false
            return !pod.hasEnded && description.keepsNodeInUse
        }
    }

    /// Returns the nodes that were changed.
    private mutating func set(isCordoned: Bool, on nodes: [String]) async -> [String] {
        var changed: [String] = []
        for node in nodes {
            do throws(APIError) {
                try await cluster.set(isCordoned: isCordoned, on: node)
                changed.append(node)
            } catch {
                if error.isNotFound { continue }
                fail(node, "it could not be \(isCordoned ? "cordoned" : "uncordoned"): \(error.message)")
            }
        }
        return changed
    }

    private mutating func fail(_ node: String, _ reason: String) {
        report.occupiedNodes.append((node, reason))
        report.failure = report.failure ?? "node \(node): \(reason)"
    }
}
