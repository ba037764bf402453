import APIClient
import Kubernetes
import Wire

extension AppsV1.StatefulSet {
    var wanted: Int { spec.replicas ?? 1 }
    /// The ordinal of the first pod.
    var start: Int { spec.ordinals?.start ?? 0 }
    /// Ordinals of the desired pods.
    var ordinals: Range<Int> { start..<start + max(0, wanted) }
    /// Whether pods are created and deleted one at a time, each when those before it are available.
    var isOrdered: Bool { spec.podManagementPolicy != "Parallel" }

    func podName(_ ordinal: Int) -> String { "\(metadata.name)-\(ordinal)" }

    /// Returns the ordinal of a pod whose name belongs to the set; nil for others.
    func ordinal(of pod: PodDigest) -> Int? {
        let prefix = metadata.name + "-"
        guard pod.name.hasPrefix(prefix), let ordinal = Int32(pod.name.dropFirst(prefix.utf8.count)), ordinal >= 0,
            pod.name == podName(Int(ordinal))
        else { return nil }
        return Int(ordinal)
    }

    func claimName(_ template: CoreV1.PersistentVolumeClaim, _ ordinal: Int) -> String {
        "\(template.metadata.name)-\(podName(ordinal))"
    }

    /// Returns a claim of a pod. The claim remains when the pod is deleted.
    func claim(_ template: CoreV1.PersistentVolumeClaim, _ ordinal: Int) -> CoreV1.PersistentVolumeClaim {
        CoreV1.PersistentVolumeClaim {
            $0.metadata.name = claimName(template, ordinal)
            $0.metadata.namespace = metadata.namespace
            $0.metadata.labels = template.metadata.labels.merging(spec.selector?.matchLabels ?? [:]) { _, own in own }
            $0.metadata.annotations = template.metadata.annotations
            $0.metadata.finalizers = template.metadata.finalizers
            $0.metadata.ownerReferences = template.metadata.ownerReferences
            $0.spec = template.spec
        }
    }

    /// Returns a pod of the set's template with the name, the host name and the claims of its ordinal.
    ///
    /// - Parameter revision: The name of the template's revision.
    func pod(_ ordinal: Int, revision: String) -> CoreV1.Pod {
        var pod = CoreV1.Pod(from: spec.template, for: tree)
        pod.metadata.name = podName(ordinal)
        pod.metadata.labels[StatefulPodLabel.revision] = revision
        setIdentity(of: &pod, ordinal)
        pod.spec.hostname = podName(ordinal)
        pod.spec.subdomain = spec.serviceName
        let names = Set(spec.volumeClaimTemplates.map(\.metadata.name))
        let claims = spec.volumeClaimTemplates.map { template in
            CoreV1.Volume {
                $0.name = template.metadata.name
                $0.volumeSource.persistentVolumeClaim = CoreV1.PersistentVolumeClaimVolumeSource {
                    $0.claimName = claimName(template, ordinal)
                }
            }
        }
        pod.spec.volumes = claims + pod.spec.volumes.filter { !names.contains($0.name) }
        return pod
    }

    /// Sets the labels that select a single pod.
    func setIdentity(of pod: inout CoreV1.Pod, _ ordinal: Int) {
        pod.metadata.labels[StatefulPodLabel.name] = podName(ordinal)
        pod.metadata.labels[StatefulPodLabel.index] = String(ordinal)
    }
}

enum StatefulPodLabel {
    static let name = "statefulset.kubernetes.io/pod-name"
    static let index = "apps.kubernetes.io/pod-index"
    static let revision = "controller-revision-hash"
}
