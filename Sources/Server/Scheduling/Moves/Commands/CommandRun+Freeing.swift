import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Timeouts
import Wire

// Which nodes a rebalancing has freed. That is read from the API server, and never derived from the plan.

extension CommandRun {
    /// Whether a node of the plan will be empty once its pods have terminated. An overdue pod is not awaited.
    mutating func awaitsTermination() async -> Bool {
        guard settings.drain == nil else { return false }
        for node in report.plan.freedNodes {
            let pods: [CoreV1.Pod]
            do throws(APIError) { pods = try await occupants(of: node) } catch {
                cluster.warn("the pods could not be listed: \(error.message)")
                return now - lastProgressAt <= Self.patience
            }
            let areEnding = pods.allSatisfy { $0.metadata.deletionTimestamp.map { now - $0 <= Self.patience } ?? false }
            guard let pod = pods.first, areEnding else { continue }
            sayOnce("waiting: pod \(pod.name) is still terminating")
            return true
        }
        return false
    }

    /// Reports which nodes of the plan are empty. With `--cordon`, exactly those stay cordoned.
    mutating func findFreedNodes() async {
        var empty = await emptyNodes(among: report.plan.freedNodes)
        if settings.cordonsFreedNodes {
            let cordonedBefore = cluster.markedNodes.leaving
            let cordoned = await set(isCordoned: true, on: empty)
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
            var description = cluster.describe(pod)
            description.isBeingDeleted = false
            return !pod.hasEnded && description.keepsNodeInUse
        }
    }

    /// Returns the nodes that were changed.
    private mutating func set(isCordoned: Bool, on nodes: [String]) async -> [String] {
        var changed: [String] = []
        for node in nodes {
            do throws(APIError) {
                try await set(isCordoned: isCordoned, on: node, isDryRun: false)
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

    func set(isCordoned: Bool, on node: String, isDryRun: Bool) async throws(APIError) {
        let patch = Patch(.merge, json: #"{"spec":{"unschedulable":\#(isCordoned ? "true" : "null")}}"#)
        _ = try await RetryRule(backoff: .milliseconds(100), timeLimit: .seconds(70)).run(
            advice: { result in
                if case .failure(let error) = result, !error.isRejection, !isDryRun { .backOff } else { .stop }
            },
            attempt: { (_: Duration) async throws(APIError) -> Message in
                try await cluster.client.patch(
                    ResourceAddress(CoreV1.Node.messageType, name: node), patch, WriteOptions(isDryRun: isDryRun))
            })
    }
}
