import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// What a detached pod says about its move. There is no other state, so any run can end the move.
///
/// The pod keeps its labels, so Services and budgets still count it.
struct Detachment {
    private static let uidSuffixLength: Int = 8

    let detached: DetachedPod
    /// When the newest of the set's earlier pods was created. Creation times have whole seconds, so the ends of the UIDs
    /// of the pods from that second are recorded too.
    private let newestSeconds: Int64
    private let newest: [String]

    /// Returns nil unless the pod is detached.
    init?(on pod: CoreV1.Pod) {
        guard let detached = DetachedPod(pod) else { return nil }
        let words: [String] = (pod.metadata.annotation(DetachedPod.annotation) ?? "").split(separator: " ").map {
            String($0)
        }
        self.detached = detached
        newestSeconds = words.dropFirst(2).first.flatMap { Int64($0) } ?? .max
        newest = Array(words.dropFirst(3))
    }

    /// The annotation for a pod that leaves a set.
    ///
    /// - Parameter pods: At least those that the set has now.
    static func annotation(for set: AppsV1.ReplicaSet, pods: [CoreV1.Pod]) -> String {
        let seconds: Int64 = pods.map(\.createdAtSeconds).max() ?? 0
        let newest: [String] = pods.filter { $0.createdAtSeconds == seconds }.map(suffix)
        return ([set.metadata.name, set.metadata.uid, "\(seconds)"] + newest).joined(separator: " ")
    }

    private static func suffix(of pod: CoreV1.Pod) -> String { String(pod.metadata.uid.suffix(uidSuffixLength)) }

    /// Whether the set has created this pod since, and it may still serve.
    func isReplacement(_ pod: CoreV1.Pod) -> Bool {
        guard pod.metadata.controllerReference?.uid == detached.setUID, !pod.metadata.isBeingDeleted, !pod.hasEnded
        else { return false }
        return pod.createdAtSeconds > newestSeconds
            || pod.createdAtSeconds == newestSeconds && !newest.contains(Self.suffix(of: pod))
    }
}

extension APIClient {
    /// Makes the Deployment the pod's controller, so that the ReplicaSet replaces it.
    ///
    /// - Returns: Why that is forbidden; nil if it is done.
    func detach(
        _ pod: CoreV1.Pod, among pods: [CoreV1.Pod], by mover: Mover, lease: String, isDryRun: Bool
    ) async throws(APIError) -> String? {
        guard let set = try await replicaSet(of: pod) else { return "it does not belong to a Deployment" }
        let annotations: [String: String?] = [
            DetachedPod.annotation: Detachment.annotation(for: set, pods: pods), DetachedPod.leaseAnnotation: lease,
        ]
        let change: Patch = pod.patch(mover: mover, annotations, controller: set.deploymentReference)
        do throws(APIError) {
            _ = try await patch(ResourceAddress(of: pod.tree), change, WriteOptions(isDryRun: isDryRun))
            return nil
        } catch {
            guard error.isDenial else { throw error }
            return "it cannot be detached from its ReplicaSet: \(error.message)"
        }
    }

    /// Makes a ReplicaSet the pod's controller, and removes the label and the lease of its move.
    func attach(
        _ pod: CoreV1.Pod, toSet name: String, uid: String, _ others: [String: String?]
    ) async throws(APIError) {
        var annotations: [String: String?] = others
        annotations.updateValue(nil, forKey: DetachedPod.leaseAnnotation)
        func change(blocksOwnerDeletion: Bool) -> Patch {
            pod.patch(
                mover: nil, annotations,
                controller: .replicaSet(name, uid: uid, blocksOwnerDeletion: blocksOwnerDeletion))
        }
        let address = ResourceAddress(of: pod.tree)
        do throws(APIError) { _ = try await patch(address, change(blocksOwnerDeletion: true), WriteOptions()) } catch {
            guard error.code == 403 else { throw error }
            _ = try await patch(address, change(blocksOwnerDeletion: false), WriteOptions())
        }
    }

    /// - Parameter lease: nil to release the pod.
    func setLease(_ lease: String?, of pod: CoreV1.Pod) async throws(APIError) {
        try await annotate(pod, [DetachedPod.leaseAnnotation: lease])
    }

    /// A policy that forbids annotations must not prevent a drain, so a denial is no error.
    func annotate(_ pod: CoreV1.Pod, _ annotations: [String: String?]) async throws(APIError) {
        do throws(APIError) {
            _ = try await patch(ResourceAddress(of: pod.tree), pod.patch(annotations: annotations), WriteOptions())
        } catch { guard error.isDenial else { throw error } }
    }
}

extension MovedCluster {
    /// Returns a detached pod to its ReplicaSet, which then deletes its surplus pod.
    ///
    /// - Parameter pods: The replacements among them become the first ready pods that the set deletes.
    func giveBack(_ detachment: Detachment, discardingAmong pods: [CoreV1.Pod]) async throws(APIError) {
        for new in pods where detachment.isReplacement(new) {
            try await client.annotate(new, [CoreV1.Pod.deletionCostAnnotation: "\(Int32.min)"])
        }
        let old: DetachedPod = detachment.detached
        try await client.attach(old.pod, toSet: old.setName, uid: old.setUID, [DetachedPod.annotation: nil])
    }
}

extension CoreV1.Pod {
    fileprivate var createdAtSeconds: Int64 { metadata.creationTimestamp?.seconds ?? 0 }
}
