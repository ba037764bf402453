import APIClient
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// What the old pod of a ``ReplicaSetSurge`` says about it. There is no other state, so any run can end the move.
struct ReplicaSetSurgeRecord: Equatable, Sendable {
    private static let uidSuffixLength: Int = 8

    let move: PodMove
    /// Name and UID of the ReplicaSet.
    let setName: String
    let setUID: String
    /// When the newest of the set's earlier pods was created. Creation times have whole seconds, so the ends of the UIDs
    /// of the pods from that second are recorded too.
    private let newestSeconds: Int64
    private let newest: [String]

    /// - Parameter pods: Those that the set has now.
    init(_ move: PodMove, of set: AppsV1.ReplicaSet, pods: [CoreV1.Pod]) {
        let seconds: Int64 = pods.map(\.createdAtSeconds).max() ?? 0
        self.move = move
        setName = set.metadata.name
        setUID = set.metadata.uid
        newestSeconds = seconds
        newest = pods.filter { $0.createdAtSeconds == seconds }.map(Self.suffix)
    }

    /// Returns nil unless the pod is detached.
    init?(on pod: CoreV1.Pod) {
        let words: [String] = (pod.metadata.annotation(MoveAnnotation.detached) ?? "").split(separator: " ").map(
            String.init)
        guard pod.metadata.label(SurgeRecord.moverLabel) == SurgeRecord.Mover.command.rawValue,
            !pod.metadata.isBeingDeleted,
            words.count >= 3, let seconds = Int64(words[2]),
            // The name becomes part of a path.
            !words[0].contains("/"), !words[0].hasPrefix(".")
        else { return nil }
        var move: PodMove = PodMove(pod: pod.name, uid: pod.metadata.uid, from: pod.spec.nodeName, to: "")
        move.surges = true
        move.isDrain = true
        self.move = move
        setName = words[0]
        setUID = words[1]
        newestSeconds = seconds
        newest = Array(words.dropFirst(3))
    }

    private static func suffix(of pod: CoreV1.Pod) -> String { String(pod.metadata.uid.suffix(uidSuffixLength)) }

    /// Whether the set has created this pod since, and it may still serve.
    func isReplacement(_ pod: CoreV1.Pod) -> Bool {
        guard pod.metadata.controllerReference?.uid == setUID, !pod.metadata.isBeingDeleted, !pod.hasEnded else {
            return false
        }
        return pod.createdAtSeconds > newestSeconds
            || pod.createdAtSeconds == newestSeconds && !newest.contains(Self.suffix(of: pod))
    }

    // MARK: Writes

    /// The pod keeps its labels, so Services and budgets still count it.
    func detaching(_ old: CoreV1.Pod, from set: AppsV1.ReplicaSet, lease: String) -> Patch {
        let text: String = ([setName, setUID, "\(newestSeconds)"] + newest).joined(separator: " ")
        return old.patch(
            mover: .command, [MoveAnnotation.detached: text, SurgeLease.annotation: lease],
            controller: set.deploymentReference)
    }

    func renewal(of old: CoreV1.Pod, lease: String) -> Patch {
        old.patch(mover: .command, [SurgeLease.annotation: lease])
    }

    /// Makes a replacement the first ready pod that its ReplicaSet deletes, unless another surge marks one.
    func discarding(_ new: CoreV1.Pod) -> Patch {
        new.patch(mover: nil, [CoreV1.Pod.deletionCostAnnotation: "\(Int32.min + 1)"])
    }

    /// Gives the pod back to the ReplicaSet, which then deletes its surplus pod.
    func returning(_ old: CoreV1.Pod, blocksOwnerDeletion: Bool) -> Patch {
        old.patch(
            mover: nil, [MoveAnnotation.detached: nil, SurgeLease.annotation: nil],
            controller: .replicaSet(setName, uid: setUID, blocksOwnerDeletion: blocksOwnerDeletion))
    }
}

extension CoreV1.Pod {
    fileprivate var createdAtSeconds: Int64 { metadata.creationTimestamp?.seconds ?? 0 }
}
