import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// A Job, and the pods that the garbage collector deletes if the Job is deleted in the foreground.
struct Cascade: Sendable {
    /// More pods make it likely that one of them changes before the transaction is stored.
    fileprivate static let podsMax: Int = 16

    let uid: String
    let job: OwnerGraph.Node
    var pods: [(uid: String, node: OwnerGraph.Node, propagation: DeleteOptions.Propagation)] = []
}

extension OwnerGraph {
    /// Adds the objects of a cascade to ``claimed``.
    ///
    /// - Returns: Nil unless the uid is that of a Job whose dependents are a few pods that would all be deleted.
    mutating func claimCascade(from uid: String) -> Cascade? {
        guard let job = node(uid), job.type === BatchV1.Job.messageType, !job.isBeingDeleted, !claimed.contains(uid),
            dependents(of: uid).count <= Cascade.podsMax, !isListing(job.type), !isListing(CoreV1.Pod.messageType)
        else { return nil }
        var cascade: Cascade = Cascade(uid: uid, job: job)
        for dependent in dependents(of: uid) {
            guard let pod = node(dependent), pod.type === CoreV1.Pod.messageType,
                case .delete(let propagation) = evaluate(dependent, doomed: uid)
            else { return nil }
            cascade.pods.append((dependent, pod, propagation))
        }
        claimed.formUnion([uid] + cascade.pods.map(\.uid))
        return cascade
    }
}

/// Connects the controllers that delete in the foreground with the garbage collector, while that runs.
final class Cascades: Sendable {
    private let collector: Mutex<GarbageCollector?> = Mutex(nil)

    func use(_ new: GarbageCollector?) { collector.withLock { $0 = new } }

    /// As ``GarbageCollector/cascade(from:_:)``.
    func run(from uid: String, _ deletion: () async throws(APIError) -> Void) async throws(APIError) {
        guard let collector = collector.withLock({ $0 }) else { return try await deletion() }
        try await collector.cascade(from: uid, deletion)
    }
}
