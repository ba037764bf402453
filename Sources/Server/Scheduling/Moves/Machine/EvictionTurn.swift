import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Keeps a command from evicting a pod while another run, or an earlier one, has taken a pod of the same workload.
///
/// A run marks its pod, and then reads the workload's other pods from the API server. So of two runs that begin at the
/// same time, at least one sees the other's mark.
struct EvictionTurn {
    private static let annotation: String = "scheduling.martlet.dev/evicting"
    /// For how long a mark counts. A killed run leaves its mark behind.
    private static let markSeconds: Int64 = 30

    /// How long a new pod is waited for to get a node.
    private static let placementMax: Duration = .seconds(30)
    /// How long a run waits for a pod that is older than the run, and may never become ready.
    private static let earlierStartMax: Duration = .seconds(60)

    struct Obstacle: Equatable {
        var message: String
        /// Whether it ends by itself within a limited time.
        var isPassing: Bool = true
    }

    let move: PodMove
    let workload: OwnerDescription
    /// How many other pods of the workload must be ready.
    let readyMin: Int
    let request: RebalanceRequest
    let now: Timestamp
    /// UID of the pod's controller, for an eviction that waits only for `readyMin`. A detached pod does not name it.
    var directOwner: String?

    private var replicas: Int { workload.replicas }
    /// `minReadySeconds` may delay an overdue eviction only if it concerns the last pod.
    private var probation: Duration {
        let seconds: Int = directOwner == nil || readyMin <= 1 ? workload.minReadySeconds : 0
        return max(request.probation(of: move, now: now), .seconds(seconds))
    }
    private var isNeeded: Bool { replicas > 1 || readyMin > 0 }

    /// Returns why the pod has to wait. Otherwise, the pod may be left with a mark.
    func take(with client: any APIClient) async throws(APIError) -> Obstacle? {
        guard isNeeded else { return nil }
        let selection: Selection = try await client.siblings(of: move.pod)
        let namespace: String = move.pod.namespace
        if let obstacle = obstacle(among: try await client.list(CoreV1.Pod.self, namespace: namespace, selection)) {
            return obstacle
        }
        try await mark("\"\(now.seconds)\"", with: client)
        let obstacle: Obstacle? = obstacle(
            among: try await client.list(CoreV1.Pod.self, namespace: namespace, selection))
        if obstacle != nil { try await release(with: client) }
        return obstacle
    }

    /// Removes the mark from a pod that stays.
    func release(with client: any APIClient) async throws(APIError) {
        if isNeeded { try await mark("null", with: client) }
    }

    private func mark(_ json: String, with client: any APIClient) async throws(APIError) {
        let patch = Patch(.merge, json: #"{"metadata":{"annotations":{"\#(Self.annotation)":\#(json)}}}"#)
        do throws(APIError) {
            _ = try await client.patch(CoreV1.Pod.self, namespace: move.pod.namespace, name: move.pod.name, patch)
        } catch {
            // A policy that forbids annotations must not prevent a drain. The second read still detects most races.
            guard error.isRejection, error.code != 429 else { throw error }
        }
    }

    func obstacle(among pods: [CoreV1.Pod]) -> Obstacle? {
        guard let pod = pods.first(where: { $0.metadata.uid == move.uid }),
            let owner = directOwner ?? pod.metadata.controllerReference?.uid,
            pod.isReady
        else { return nil }
        let siblings: [CoreV1.Pod] = pods.filter {
            $0.metadata.controllerReference?.uid ?? "" == owner && $0.metadata.uid != move.uid
        }
        let others: [CoreV1.Pod] = siblings.filter { !$0.metadata.isBeingDeleted && $0.isReady }
        if directOwner == nil, others.count + 1 < replicas, siblings.contains(where: isInTransition) {
            return Obstacle(message: "a pod of its workload is starting or ending, to avoid downtime")
        }
        guard others.count >= readyMin else {
            let message: String =
                "its workload has \(others.count.counting("other ready pod")), and needs \(readyMin) to avoid downtime"
            return Obstacle(message: message, isPassing: false)
        }
        for other in others where isReplacement(other, like: pod) {
            guard let loss = other.loss(since: pod, comparesSecurity: true) else { continue }
            return Obstacle(message: "the new pod \(other.metadata.name) lacks \(loss)", isPassing: false)
        }
        if let other = others.first(where: isMarked) {
            return Obstacle(message: "another run is evicting \(other.metadata.name)")
        }
        let unproven: [CoreV1.Pod] = others.filter { isOnProbation($0, beside: pod) }
        if directOwner != nil, others.count - unproven.count >= readyMin { return nil }
        return unproven.first.map { Obstacle(message: "\($0.metadata.name) is in its probation") }
    }

    /// Whether a pod was made during this run, from the same template. It shows what admission does even if a full quota
    /// has rejected the dry run.
    private func isReplacement(_ other: CoreV1.Pod, like pod: CoreV1.Pod) -> Bool {
        let revision: String =
            pod.metadata.controllerReference?.kind == "StatefulSet" ? "controller-revision-hash" : "pod-template-hash"
        guard let label = pod.metadata.label(revision), other.metadata.label(revision) == label else { return false }
        return other.metadata.creationTimestamp ?? .zero >= request.startedAt.wholeSeconds
    }

    /// Whether a pod is about to end or to become ready.
    private func isInTransition(_ pod: CoreV1.Pod) -> Bool {
        if let due = pod.metadata.deletionTimestamp { return now - due < Self.placementMax }
        guard !pod.isReady, !pod.hasEnded, !pod.hasRestarted, pod.startFailure == nil else { return false }
        let limit: Duration = pod.spec.nodeName.isEmpty ? Self.placementMax : .seconds(workload.startSecondsMax)
        let createdAt: Timestamp = pod.metadata.creationTimestamp ?? .zero
        let isRecent: Bool =
            createdAt >= request.startedAt.wholeSeconds || now - request.startedAt < Self.earlierStartMax
        return isRecent && now - createdAt < limit
    }

    private func isMarked(_ pod: CoreV1.Pod) -> Bool {
        let range: ClosedRange<Int64> = (now.seconds - Self.markSeconds)...(now.seconds + Self.markSeconds)
        return pod.metadata.annotation(Self.annotation).flatMap { Int64($0) }.map(range.contains) ?? false
    }

    /// Any newer pod may be a replacement. A node whose clock is far ahead does not hold the run up.
    private func isOnProbation(_ other: CoreV1.Pod, beside pod: CoreV1.Pod) -> Bool {
        guard let readyAt = other.trueReadyCondition?.lastTransitionTime,
            other.metadata.creationTimestamp ?? .zero > pod.metadata.creationTimestamp ?? .zero
        else { return false }
        return probation > .zero && now - readyAt < probation && readyAt.seconds < now.seconds + Self.markSeconds
    }
}
