import APIClient
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// What the pods of an open surge say about it. There is no other state, so any process can end the surge.
///
/// The replacement has the record until it is handed over. The old pod has it from just before that until it is deleted.
struct SurgeRecord: Equatable, Sendable {
    /// Who ends the surge after a crash.
    enum Mover: String, Sendable {
        case policy
        case command

        var selection: Selection { Selection(labels: "\(SurgeRecord.moverLabel)=\(rawValue)") }
    }

    static let moverLabel = "scheduling.martlet.dev/mover"
    private static let moveAnnotation = "scheduling.martlet.dev/move"
    private static let costAnnotation = CoreV1.Pod.deletionCostAnnotation
    /// The old pod's own deletion cost; empty if it had none.
    private static let savedCostAnnotation = "scheduling.martlet.dev/saved-deletion-cost"

    var move: PodMove
    var replacement: String
    /// Name and UID of the ReplicaSet.
    var setName: String
    var setUID: String
    var mover: Mover

    var replacementName: PodName { PodName(move.pod.namespace, replacement) }

    private var text: String {
        [move.pod.name, move.uid, move.from, replacement, move.to, setName, setUID].joined(separator: " ")
    }

    func isRecorded(on pod: CoreV1.Pod) -> Bool { pod.metadata.annotation(Self.moveAnnotation) == text }

    /// Names a replacement after the pods that its ReplicaSet has now. So if two processes begin to move pods of one
    /// ReplicaSet, the API server rejects the second replacement.
    static func replacementName(inSet name: String, podUIDs: [String]) -> String {
        // FNV-1a, because all processes need the same hash.
        var hash: UInt64 = podUIDs.joined().utf8.reduce(0xcbf2_9ce4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        let alphabet: [UInt8] = Array("bcdfghjklmnpqrstvwxz2456789".utf8)
        var bytes: [UInt8] = Array("\(name)-".utf8.prefix(58))
        for _ in 0..<5 {
            bytes.append(alphabet[Int(hash % UInt64(alphabet.count))])
            hash /= UInt64(alphabet.count)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    // MARK: Writes

    /// The replacement has all labels of the template, so Services and budgets count it. Its controller is the
    /// Deployment, so the ReplicaSet ignores it. It names its node, so it preempts no pod.
    ///
    /// - Parameter lease: The first value of its ``SurgeLease``.
    func newPod(of set: AppsV1.ReplicaSet, lease: String) -> CoreV1.Pod {
        let template: CoreV1.PodTemplateSpec = set.spec.template
        var pod = CoreV1.Pod()
        pod.metadata.namespace = move.pod.namespace
        pod.metadata.name = replacement
        pod.metadata.generateName = String(replacement.dropLast(5))
        pod.metadata.labels = template.metadata.labels.merging([Self.moverLabel: mover.rawValue]) { $1 }
        pod.metadata.annotations = template.metadata.annotations
        pod.metadata.annotations[MoveAnnotation.replaces] = move.uid
        pod.metadata.annotations[Self.moveAnnotation] = text
        if mover == .command { pod.metadata.annotations[SurgeLease.annotation] = lease }
        pod.metadata.finalizers = template.metadata.finalizers
        pod.metadata.ownerReferences = set.deploymentReference.map { [$0] } ?? []
        pod.spec = template.spec
        pod.spec.nodeName = move.to
        return pod
    }

    func renewal(of new: CoreV1.Pod, lease: String) -> Patch {
        new.patch(mover: mover, [SurgeLease.annotation: lease])
    }

    /// Makes the old pod the first ready pod that its ReplicaSet deletes.
    func marking(_ old: CoreV1.Pod) -> Patch {
        let own: String? =
            old.metadata.annotation(Self.savedCostAnnotation) ?? old.metadata.annotation(Self.costAnnotation)
        let annotations: [String: String?] = [
            Self.moveAnnotation: text, Self.costAnnotation: "\(Int32.min)", Self.savedCostAnnotation: own ?? "",
        ]
        return old.patch(mover: mover, annotations)
    }

    /// Makes the ReplicaSet the replacement's controller. It then deletes its surplus pod: an unready one, or else the
    /// marked one.
    func handover(of new: CoreV1.Pod, blocksOwnerDeletion: Bool) -> Patch {
        new.patch(
            mover: nil, [Self.moveAnnotation: nil, SurgeLease.annotation: nil],
            controller: .replicaSet(setName, uid: setUID, blocksOwnerDeletion: blocksOwnerDeletion))
    }

    /// Removes the record from a pod that stays, and restores its deletion cost.
    static func unmarking(_ pod: CoreV1.Pod) -> Patch {
        var annotations: [String: String?] = [
            moveAnnotation: nil, savedCostAnnotation: nil, SurgeLease.annotation: nil,
        ]
        if let cost = pod.metadata.annotation(savedCostAnnotation) {
            annotations.updateValue(cost.isEmpty ? nil : cost, forKey: costAnnotation)
        }
        return pod.patch(mover: nil, annotations)
    }
}

extension SurgeRecord {
    /// Returns nil unless the pod is part of an open surge.
    init?(on pod: CoreV1.Pod) {
        let words: [String] = (pod.metadata.annotation(Self.moveAnnotation) ?? "").split(separator: " ").map(
            String.init)
        guard let mover = pod.metadata.label(Self.moverLabel).flatMap(Mover.init), !pod.metadata.isBeingDeleted,
            words.count == 7,
            [words[0], words[3]].contains(pod.metadata.name),
            // The names become parts of paths.
            words.allSatisfy({ !$0.contains("/") && !$0.hasPrefix(".") })
        else { return nil }
        var move = PodMove(pod: PodName(pod.metadata.namespace, words[0]), uid: words[1], from: words[2], to: words[4])
        move.surges = true
        self.init(move: move, replacement: words[3], setName: words[5], setUID: words[6], mover: mover)
    }
}

extension CoreV1.Pod {
    /// The pod that `martlet drain` or `martlet rebalance` is replacing, if this pod is part of that move.
    package var podMovedByCommand: PodName? {
        SurgeRecord(on: self).flatMap { $0.mover == .command ? $0.move.pod : nil }
            ?? ReplicaSetSurgeRecord(on: self)?.move.pod
    }
}
