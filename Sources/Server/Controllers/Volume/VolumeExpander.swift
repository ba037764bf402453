import APIClient
import APIErrors
import Kubernetes
import Wire

/// Expands volumes when their claims request more storage.
public struct VolumeExpander: Controller {
    public static let name = "persistentvolume-expander-controller"
    public static let account = "expand-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let claims: Informer
    private let volumes: Informer

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        claims = context.informers.informer(CoreV1.PersistentVolumeClaim.messageType)
        volumes = context.informers.informer(CoreV1.PersistentVolume.messageType)
        loop.reconciles(claims) { $0.new.flatMap { CoreV1.PersistentVolumeClaim($0) }?.isWaitingForSpace == true }
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard let claim = claims.view(CoreV1.PersistentVolumeClaim.self, key), claim.isWaitingForSpace,
                let volume = volumes.view(
                    CoreV1.PersistentVolume.self, ObjectKey(name: claim.spec.volumeName))
            else { return nil }
            try await writer.perform(Self.writes(claim, volume))
            return nil
        }
    }

    /// Expands the volume first, then updates the status of the claim.
    static func writes(_ claim: CoreV1.PersistentVolumeClaim, _ volume: CoreV1.PersistentVolume) -> [Write] {
        guard claim.isWaitingForSpace, volume.spec.claimRef?.uid == claim.metadata.uid else { return [] }
        if let driver = volume.csiVolume, let plugin = driver.plugin {
            let note = EventNote(
                .normal, about: CoreV1.ObjectReference(to: claim.tree), "ExternalExpanding",
                "CSI migration enabled for \(plugin); waiting for external resizer to expand the pvc")
            guard claim.metadata.annotations[VolumeAnnotation.resizer] != driver.driver else {
                return [.announce(note)]
            }
            var changed = claim
            changed.metadata.annotations[VolumeAnnotation.resizer] = driver.driver
            return [.announce(note), .updatePart(changed.tree, "status")]
        }
        guard volume.metadata.annotations[VolumeAnnotation.provisionedBy] == HostPathProvisioner.name else {
            let isDriven = volume.spec.persistentVolumeSource.csi != nil
            return [
                .announce(
                    EventNote(
                        isDriven ? .normal : .warning, about: CoreV1.ObjectReference(to: claim.tree),
                        "ExternalExpanding", "waiting for an external controller to expand this PVC"))
            ]
        }
        var writes: [Write] = []
        if volume.capacity.compare(claim.requestedStorage) < 0 {
            var grown = volume
            grown.spec.capacity["storage"] = claim.requestedStorage
            writes.append(.update(grown.tree))
        }
        var told = claim
        told.status.capacity["storage"] = claim.requestedStorage
        return [.updatePart(told.tree, "status")].after(writes)
    }
}

extension CoreV1.PersistentVolumeClaim {
    fileprivate var isWaitingForSpace: Bool {
        guard status.phase == "Bound", let capacity = status.capacity["storage"] else { return false }
        return requestedStorage.compare(capacity) > 0
    }
}
