import Kubernetes
import SchedulerEngine
import Wire

// Converts claims, volumes and what drivers report for the scheduler.

struct ClaimName: Hashable, Sendable, CustomStringConvertible {
    var namespace: String
    var name: String

    var description: String { "\(namespace)/\(name)" }
}

/// A pod and its claims.
struct PodWithClaims: Sendable {
    struct Claim: Hashable, Sendable {
        var name: String
        /// Whether the claim was created for this pod, which owns it.
        var isEphemeral: Bool
    }

    var pod: PodDescription
    var claims: [Claim]

    init(_ pod: CoreV1.Pod, known: RecentReplicas? = nil) {
        self.pod = PodDescription(pod, known: known)
        claims =
            self.pod.volumes.claims.isEmpty
            ? []
            : pod.spec.volumes.compactMap { volume in
                volume.claimName(inPod: pod.metadata.name).map {
                    Claim(name: $0, isEphemeral: volume.volumeSource.ephemeral != nil)
                }
            }
    }
}

struct ClaimDescription: Sendable {
    var owner: String?
    var isBeingDeleted: Bool
    var isLost: Bool
    var volumeName: String
    var selectedNode: String?
    var storageClass: String
    /// Only one pod may use it at a time.
    var isExclusive: Bool
    /// Only one node may mount it at a time.
    var isForOneNode: Bool
    /// The claim itself until it is bound, then nil.
    var unbound: CoreV1.PersistentVolumeClaim?

    init(_ claim: CoreV1.PersistentVolumeClaim) {
        owner = claim.metadata.controllerReference?.uid
        isBeingDeleted = claim.metadata.isBeingDeleted
        isLost = claim.status.phase == "Lost"
        volumeName = claim.spec.volumeName
        selectedNode = claim.metadata.annotations[VolumeAnnotation.selectedNode]
        storageClass = claim.storageClass ?? ""
        isExclusive = claim.spec.accessModes.contains("ReadWriteOncePod")
        isForOneNode = !claim.spec.accessModes.contains("ReadWriteMany") && claim.spec.accessModes != ["ReadOnlyMany"]
        unbound = claim.isFullyBound ? nil : claim
    }
}

struct VolumeDescription: Sendable {
    /// The nodes that can reach the volume: one of the terms must match; nil for all nodes.
    var nodes: [NodeSelectorTerm]?
    var zones: [VolumeZoneRule]
    var claim: ClaimName?
    /// The volume with the handle of its CSI driver; nil for volumes without one.
    var attached: AttachedVolume?
    /// The volume itself until it is bound, then nil.
    var unbound: CoreV1.PersistentVolume?
    /// Whether its data is on the disk of one node.
    var isLocal: Bool

    init(_ volume: CoreV1.PersistentVolume) {
        isLocal = volume.spec.persistentVolumeSource.local != nil || volume.spec.persistentVolumeSource.hostPath != nil
        nodes = volume.spec.nodeAffinity?.required.map { _ in volume.nodeSelectorTerms.map(NodeSelectorTerm.init) }
        let labels = volume.metadata.labels
        // A volume in several zones has them in one label.
        zones = VolumeDemand.zoneKeys.compactMap { key in
            labels[key].map { VolumeZoneRule(key: key, values: $0.isEmpty ? [""] : Set(volume.zones(inLabel: key))) }
        }
        claim = volume.spec.claimRef.map { ClaimName(namespace: $0.namespace, name: $0.name) }
        attached = AttachedVolume(volume)
        unbound = volume.spec.claimRef?.uid.isEmpty ?? true || volume.status.phase == "Available" ? volume : nil
    }
}

struct StorageClassDescription: Sendable {
    /// Whether claims are bound only when their first pod has a node.
    var isDelayed: Bool
    /// Makes volumes for its claims; nil if nobody does.
    var provisioner: String?
    /// The nodes for which volumes can be provisioned: one of the terms must match; nil for all nodes.
    var nodes: [NodeSelectorTerm]?

    init(_ storageClass: StorageV1.StorageClass) {
        isDelayed = storageClass.volumeBindingMode == "WaitForFirstConsumer"
        let name = storageClass.provisioner
        provisioner = ["", "kubernetes.io/no-provisioner"].contains(name) ? nil : name
        let topologies = storageClass.allowedTopologies
        guard !topologies.isEmpty else { return }
        nodes = topologies.map { topology in
            NodeSelectorTerm(topology.matchLabelExpressions.map { LabelRequirement($0.key, .in, $0.values) })
        }
    }
}

/// The storage that a driver has left near some nodes.
struct CapacityDescription: Sendable {
    var storageClass: String
    var volumeBytesMax: SaturatingInt
    /// nil for no node.
    var nodes: EngineSelector?

    init(_ capacity: StorageV1.CSIStorageCapacity) {
        storageClass = capacity.storageClassName
        volumeBytesMax = (capacity.maximumVolumeSize ?? capacity.capacity)?.units ?? -1
        nodes = capacity.nodeTopology.map { EngineSelector(requirements(of: $0)) }
    }
}

struct AttachmentDescription: Sendable {
    var node: String
    var attacher: String
    var volumeName: String?

    init(_ attachment: StorageV1.VolumeAttachment) {
        node = attachment.spec.nodeName
        attacher = attachment.spec.attacher
        volumeName = attachment.spec.source.persistentVolumeName
    }
}

extension StorageV1.CSINode {
    /// The largest number of volumes by driver.
    var volumeLimits: [String: Int] {
        Dictionary(
            spec.drivers.compactMap { driver in
                driver.allocatable?.count.map { (driver.name, $0) }
            }, uniquingKeysWith: { first, _ in first })
    }
}

extension InlineDisk {
    /// nil for volumes that any number of pods on a node may use.
    init?(_ volume: CoreV1.VolumeSource) {
        if let disk = volume.gcePersistentDisk {
            self.init(.gcePersistentDisk(disk.pdName), isReadOnly: disk.readOnly)
        } else if let disk = volume.awsElasticBlockStore {
            self.init(.awsElasticBlockStore(disk.volumeID), isReadOnly: disk.readOnly)
        } else if let disk = volume.iscsi {
            self.init(.iscsi(qualifiedName: disk.iqn), isReadOnly: disk.readOnly)
        } else if let disk = volume.rbd {
            self.init(
                .rbd(monitors: Set(disk.monitors), pool: disk.pool, image: disk.image), isReadOnly: disk.readOnly)
        } else {
            return nil
        }
    }
}
