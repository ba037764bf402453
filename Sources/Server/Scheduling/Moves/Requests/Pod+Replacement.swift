import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

extension CoreV1.Pod {
    /// What a StatefulSet adds to the labels of its template.
    private static let memberLabels: Set<String> = [
        "statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index", "controller-revision-hash",
    ]
    private static let startFailures: Set<String> = [
        "ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError",
        "CreateContainerError", "RunContainerError", "CrashLoopBackOff",
    ]

    var name: PodName { PodName(metadata.namespace, metadata.name) }

    /// Whether it is terminating. A pod is awaited for 30 seconds after its grace period.
    func isEnding(now: Timestamp) -> Bool { metadata.deletionTimestamp.map { now - $0 <= .seconds(30) } ?? false }

    /// Says that a container cannot start or has restarted. The text follows the pod's name.
    var failure: String? {
        let reasons = (status.initContainerStatuses + status.containerStatuses).compactMap { $0.state.waiting?.reason }
        if let reason = reasons.first(where: Self.startFailures.contains) { return "cannot start: \(reason)" }
        return hasRestarted ? "has restarted" : nil
    }

    /// The first sentence of a scheduler's reason why it has no node; nil if it is getting one by preemption.
    var unschedulability: String? {
        guard spec.nodeName.isEmpty, status.nominatedNodeName.isEmpty,
            let condition = status.conditions.first(where: { $0.type == "PodScheduled" && $0.reason == "Unschedulable" }
            )
        else { return nil }
        return condition.message.split(separator: ". ").first.map(String.init) ?? condition.reason
    }

    /// Returns the pod that its controller would create in its place, under another name.
    ///
    /// - Parameters:
    ///   - template: nil to copy the pod, for a controller whose template is not known.
    ///   - claimTemplates: The names of a StatefulSet's volume claim templates.
    func replacement(from template: CoreV1.PodTemplateSpec?, claimTemplates: Set<String> = []) -> CoreV1.Pod {
        var pod = CoreV1.Pod()
        pod.metadata.namespace = metadata.namespace
        pod.metadata.generateName = metadata.generateName.isEmpty ? metadata.name : metadata.generateName
        let kept: [String: String] = metadata.labels.filter { template == nil || Self.memberLabels.contains($0.key) }
        pod.metadata.labels = kept.merging(template?.metadata.labels ?? [:]) { $1 }
        pod.metadata.annotations = (template?.metadata ?? metadata).annotations
        pod.metadata.ownerReferences = metadata.ownerReferences.map { reference in
            // Blocking the deletion needs a permission on the owner.
            var owner: MetaV1.OwnerReference = reference
            owner.blockOwnerDeletion = nil
            return owner
        }
        guard let template else {
            pod.spec = spec
            pod.spec.nodeName = ""
            pod.spec.ephemeralContainers = []
            pod.spec.priority = nil
            pod.spec.overhead = [:]
            pod.spec.removeMergedLabelKeys()
            return pod
        }
        pod.spec = template.spec
        pod.spec.volumes =
            spec.volumes.filter { claimTemplates.contains($0.name) }
            + template.spec.volumes.filter { !claimTemplates.contains($0.name) }
        return pod
    }
}

extension CoreV1.PodSpec {
    /// The API server merges `matchLabelKeys` into the selectors of a new pod, and rejects one that has them there already.
    fileprivate mutating func removeMergedLabelKeys() {
        func unmerged(_ term: CoreV1.PodAffinityTerm) -> CoreV1.PodAffinityTerm {
            var result: CoreV1.PodAffinityTerm = term
            result.labelSelector?.matchExpressions.removeAll {
                (term.matchLabelKeys + term.mismatchLabelKeys).contains($0.key)
            }
            return result
        }
        func unmerge(required terms: inout [CoreV1.PodAffinityTerm]) { terms = terms.map(unmerged) }
        func unmerge(preferred terms: inout [CoreV1.WeightedPodAffinityTerm]) {
            for (index, term) in terms.enumerated() { terms[index].podAffinityTerm = unmerged(term.podAffinityTerm) }
        }
        for (index, constraint) in topologySpreadConstraints.enumerated() {
            topologySpreadConstraints[index].labelSelector?.matchExpressions.removeAll {
                constraint.matchLabelKeys.contains($0.key)
            }
        }
        if var rules = affinity?.podAffinity {
            unmerge(required: &rules.requiredDuringSchedulingIgnoredDuringExecution)
            unmerge(preferred: &rules.preferredDuringSchedulingIgnoredDuringExecution)
            affinity?.podAffinity = rules
        }
        if var rules = affinity?.podAntiAffinity {
            unmerge(required: &rules.requiredDuringSchedulingIgnoredDuringExecution)
            unmerge(preferred: &rules.preferredDuringSchedulingIgnoredDuringExecution)
            affinity?.podAntiAffinity = rules
        }
    }
}
