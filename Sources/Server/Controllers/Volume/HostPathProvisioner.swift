import APIClient
import Kubernetes
import Wire

/// Creates volumes without a storage system. On a real node, a volume is a ``VolumeDirectory``. Simulated nodes never
/// read a volume. Theirs has a path that does not exist, so a real node refuses to mount it instead of using an empty directory.
public enum HostPathProvisioner {
    /// The provisioner name in storage classes that use this provisioner.
    public static let name = "martlet.dev/host-path"
    private static let simulatedDirectory: String = "/volumes-only-for-simulated-nodes"

    /// Where a new volume goes.
    enum Place: Sendable {
        case simulated
        case node(CoreV1.Node)
        /// The scheduler has selected a node that does not exist.
        case missingNode(String)
        /// The cluster has no node that the class allows.
        case nowhere
    }

    /// Chooses among real nodes for a claim that does not wait for a pod. The same claim gets the same node.
    static func place(
        _ claim: CoreV1.PersistentVolumeClaim, _ storageClass: StorageV1.StorageClass, among nodes: [CoreV1.Node]
    ) -> Place {
        let allowed: [CoreV1.Node] = nodes.filter { node in
            storageClass.allowedTopologies.isEmpty
                || storageClass.allowedTopologies.contains { term in
                    term.matchLabelExpressions.allSatisfy {
                        node.metadata.label($0.key).map($0.values.contains) == true
                    }
                }
        }
        let usable: [CoreV1.Node] = allowed.filter { node in
            node.spec.taints.allSatisfy { $0.effect == "PreferNoSchedule" } && !node.spec.unschedulable
        }
        let candidates = (usable.isEmpty ? allowed : usable).sorted { $0.metadata.name < $1.metadata.name }
        guard !candidates.isEmpty else { return .nowhere }
        return .node(candidates[claim.metadata.uid.utf8.reduce(0) { $0 + Int($1) } % candidates.count])
    }

    static func volumeName(for claim: CoreV1.PersistentVolumeClaim) -> String { "pvc-\(claim.metadata.uid)" }

    /// Returns the reason why no volume can be created for a claim; nil if one can.
    static func refusal(
        _ claim: CoreV1.PersistentVolumeClaim, _ storageClass: StorageV1.StorageClass, _ place: Place
    ) -> String? {
        if case .nowhere = place {
            return storageClass.allowedTopologies.isEmpty
                ? "the volume is a directory on a node, and the cluster has no node yet"
                : "no node matches the allowedTopologies of the StorageClass"
        }
        if case .node = place, let refusal = refusalOfDirectory(claim) { return refusal }
        if claim.spec.dataSource != nil || claim.spec.dataSourceRef != nil {
            return "plugin \"\(name)\" is not a CSI plugin. Only CSI plugin can provision a claim with a datasource"
        }
        guard !storageClass.mountOptions.isEmpty else { return nil }
        let options = storageClass.mountOptions.joined(separator: " ")
        return "Mount options are not supported by the provisioner but StorageClass "
            + "\"\(storageClass.metadata.name)\" has mount options [\(options)]"
    }

    /// Returns what a claim asks for that a new directory does not have.
    private static func refusalOfDirectory(_ claim: CoreV1.PersistentVolumeClaim) -> String? {
        if claim.spec.volumeMode == "Block" {
            return "\(name) creates directories, not block devices: use the volumeMode Filesystem"
        }
        if let selector = claim.spec.selector, !selector.matchLabels.isEmpty || !selector.matchExpressions.isEmpty {
            return "\(name) creates no volume for a claim with a selector: create a volume that matches it"
        }
        guard claim.spec.volumeAttributesClassName?.isEmpty == false else { return nil }
        return "\(name) has no volume attributes: create the claim without volumeAttributesClassName"
    }

    /// Returns what a new directory lacks of its class. Kubernetes' host path provisioner reads no parameters either.
    static func warning(about storageClass: StorageV1.StorageClass, _ place: Place) -> String? {
        guard case .node = place, !storageClass.parameters.isEmpty else { return nil }
        return "\(name) ignores parameters: create the StorageClass \"\(storageClass.metadata.name)\" without them"
    }

    /// The event for the claim of a volume that can be mounted now.
    static func success(of volume: CoreV1.PersistentVolume) -> EventNote {
        EventNote(
            .normal, about: volume.spec.claimRef ?? CoreV1.ObjectReference(to: volume.tree), "ProvisioningSucceeded",
            "Successfully provisioned volume \(volume.metadata.name) using \(name)")
    }

    /// Returns a volume of the requested size, bound to the claim.
    static func volume(
        for claim: CoreV1.PersistentVolumeClaim, _ storageClass: StorageV1.StorageClass, _ place: Place
    ) -> CoreV1.PersistentVolume {
        CoreV1.PersistentVolume {
            let name = volumeName(for: claim)
            $0.metadata.name = name
            $0.metadata.annotations = [
                VolumeAnnotation.boundByController: "yes", VolumeAnnotation.provisionedBy: Self.name,
            ]
            $0.spec.capacity = ["storage": claim.requestedStorage]
            $0.spec.accessModes = claim.spec.accessModes
            $0.spec.volumeMode = claim.spec.volumeMode
            $0.spec.volumeAttributesClassName = claim.spec.volumeAttributesClassName
            $0.spec.storageClassName = storageClass.metadata.name
            $0.spec.persistentVolumeReclaimPolicy = storageClass.reclaimPolicy ?? "Delete"
            $0.spec.claimRef = CoreV1.ObjectReference(to: claim.tree)
            if case .node(let node) = place { return VolumeDirectory.assign(to: &$0, on: node) }
            $0.spec.persistentVolumeSource.hostPath = CoreV1.HostPathVolumeSource {
                $0.path = "\(simulatedDirectory)/\(name)"
                $0.type = "Directory"
            }
        }
    }
}
