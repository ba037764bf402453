internal import Kubernetes
public import Wire

/// The changes of Kubernetes' built-in admission to new objects other than pods.
public enum ObjectAdmission {
    /// Adds the finalizer that protects volumes, claims, classes of their attributes and groups of pods in use; ignores other kinds.
    public static func addProtectionFinalizer(to tree: inout Message) {
        let name: String
        switch tree.type {
        case CoreV1.PersistentVolume.messageType: name = "kubernetes.io/pv-protection"
        case CoreV1.PersistentVolumeClaim.messageType: name = "kubernetes.io/pvc-protection"
        case StorageV1.VolumeAttributesClass.messageType: name = "kubernetes.io/vac-protection"
        case SchedulingV1alpha2.PodGroup.messageType: name = "scheduling.k8s.io/podgroup-protection"
        default: return
        }
        tree.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            if !metadata.finalizers.contains(name) { metadata.finalizers.append(name) }
        }
    }

    /// Adds the not-ready taint to a node; ignores other kinds.
    public static func addNotReadyTaint(to tree: inout Message) {
        guard tree.type === CoreV1.Node.messageType else { return }
        tree.modify("spec") { (spec: inout CoreV1.NodeSpec) in
            let taint = CoreV1.Taint {
                $0.key = "node.kubernetes.io/not-ready"
                $0.effect = "NoSchedule"
            }
            let isThere = spec.taints.contains { $0.key == taint.key && $0.effect == taint.effect }
            if !isThere { spec.taints.append(taint) }
        }
    }
}
