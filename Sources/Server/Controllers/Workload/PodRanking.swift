import APIClient
import Kubernetes
import Wire

/// The order in which a set deletes pods, so that the least useful ones are deleted first.
struct PodRanking {
    private var ranks: [Rank]

    /// - Parameters:
    ///   - active: The pods to choose from.
    ///   - relatives: Pods of the same owner. Pods on nodes with many of them are deleted first.
    ///   - nodesToFree: Pods on these nodes are deleted before those.
    init(active: [CoreV1.Pod], relatives: [CoreV1.Pod], nodesToFree: Set<String> = [], now: Timestamp) {
        var countByNode: [String: Int] = [:]
        for pod in relatives where pod.isActive {
            countByNode[pod.spec.nodeName, default: 0] += 1
        }
        ranks = active.map { pod in
            Rank(
                pod, freesNode: nodesToFree.contains(pod.spec.nodeName), neighbors: countByNode[pod.spec.nodeName] ?? 0,
                now: now)
        }
        ranks.sort()
    }

    /// Ranks by the pods' states and ages alone, as Jobs do.
    ///
    /// - Parameter active: The pods to choose from.
    init(active: [CoreV1.Pod]) {
        ranks = active.map(Rank.init)
        ranks.sort()
    }

    /// The number of pods to delete in one round. Each round ranks all pods, so a fixed number would make the cost of a
    /// scale-down quadratic.
    static func burst(surplus: Int) -> Int { min(surplus, max(500, surplus / 2)) }

    /// The first `count` pods to delete.
    func first(_ count: Int) -> [CoreV1.Pod] { ranks.prefix(count).map(\.pod) }
}

/// The sort key: pods with smaller values are deleted first.
private struct Rank: Comparable {
    let pod: CoreV1.Pod
    private let order: [Int64]
    private let uid: String

    init(_ pod: CoreV1.Pod, freesNode: Bool, neighbors: Int, now: Timestamp) {
        self.pod = pod
        uid = pod.metadata.uid
        order = [
            pod.spec.nodeName.isEmpty ? 0 : 1,
            pod.phaseRank,
            pod.isReady ? 1 : 0,
            Int64(pod.deletionCost),
            freesNode ? 0 : 1,
            Int64(-neighbors),
            pod.isReady ? Rank.magnitude(since: pod.readySince, now) : 0,
            Int64(-pod.restartsMax),
            Int64(-pod.sidecarRestartsMax),
            Rank.magnitude(since: pod.metadata.creationTimestamp, now),
        ]
    }

    init(_ pod: CoreV1.Pod) {
        self.pod = pod
        uid = pod.metadata.uid
        order = [
            pod.spec.nodeName.isEmpty ? 0 : 1,
            pod.phaseRank,
            pod.isReady ? 1 : 0,
            pod.isReady ? Rank.seniority(pod.readySince) : 0,
            Int64(-pod.restartsMax),
            Int64(-pod.sidecarRestartsMax),
            Rank.seniority(pod.metadata.creationTimestamp),
        ]
    }

    /// Larger for earlier times; the smallest value for no time.
    private static func seniority(_ since: Timestamp?) -> Int64 {
        since.map { 0 &- $0.seconds } ?? Int64.min
    }

    static func < (a: Rank, b: Rank) -> Bool {
        a.order == b.order ? a.uid < b.uid : a.order.lexicographicallyPrecedes(b.order)
    }

    static func == (a: Rank, b: Rank) -> Bool { a.order == b.order && a.uid == b.uid }

    /// The power of two of the age in nanoseconds; -1 for no age. Pods of similar age count as equally old, so that the
    /// choice between them is random and does not depend on the order of the last rollout.
    private static func magnitude(since: Timestamp?, _ now: Timestamp) -> Int64 {
        guard let since, now > since else { return -1 }
        // A node can report any time. Ages are limited to 292 years, which fit in 64 bits.
        let age = min(now - since, .nanoseconds(Int64.max))
        let (seconds, attoseconds) = age.components
        let nanoseconds = seconds * 1_000_000_000 + attoseconds / 1_000_000_000
        return Int64(63 - nanoseconds.leadingZeroBitCount)
    }
}

extension CoreV1.Pod {
    fileprivate var phaseRank: Int64 {
        switch status.phase {
        case "Pending", "": 0
        case "Unknown": 1
        default: 2
        }
    }

    /// The value of the pod's deletion cost annotation; 0 if it is missing or invalid.
    fileprivate var deletionCost: Int32 {
        let said = metadata.annotations["controller.kubernetes.io/pod-deletion-cost"]
        return said.flatMap { Int32($0) } ?? 0
    }
}
