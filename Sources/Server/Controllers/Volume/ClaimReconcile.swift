import APIClient
import APIErrors
import Kubernetes
import Wire

/// A persistent volume claim, and the objects that determine its volume.
///
/// A plan contains only the next step. Each write triggers the next plan, until the claim and the volume are both
/// bound.
struct ObservedClaim: Sendable {
    var claim: CoreV1.PersistentVolumeClaim
    /// The class that the claim names, if it exists.
    var storageClass: StorageV1.StorageClass?
    /// The name of the cluster's default class, if there is one.
    var defaultClass: String?
    /// The volume that the claim names, if it exists.
    var named: CoreV1.PersistentVolume?
    /// The volumes that name the claim.
    var volumes: [CoreV1.PersistentVolume] = []
    /// Returns the pods without a node that use the claim. Called only if the claim waits for one.
    var waitingPods: @Sendable () -> [String] = { [] }
    /// False if claims only bind to existing volumes.
    var mayProvision: Bool = true
    /// Only for the built-in provisioner.
    var place: HostPathProvisioner.Place = .simulated

    /// Returns a free volume for the claim. Called only if the claim needs one.
    typealias FreeVolume = (VolumeOffers.Request) -> CoreV1.PersistentVolume?

    func plan(freeVolume: FreeVolume) throws(APIError) -> [Write] {
        let annotations = CSIMigration.update(claim.metadata.annotations)
        if annotations != claim.metadata.annotations {
            var changed = claim
            changed.metadata.annotations = annotations
            return [.update(changed.tree)]
        }
        if claim.metadata.annotations[VolumeAnnotation.bindCompleted] != nil { return planBound() }
        guard !claim.metadata.isBeingDeleted else { return [] }
        return claim.spec.volumeName.isEmpty ? try planUnbound(freeVolume) : planNamed()
    }

    // MARK: Claims that had a volume

    private func planBound() -> [Write] {
        guard !claim.spec.volumeName.isEmpty else {
            return lose("ClaimLost", "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")
        }
        guard let named else {
            return lose("ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!")
        }
        if let reference = named.spec.claimRef, reference.uid != claim.metadata.uid {
            return lose(
                "ClaimMisbound", "Two claims are bound to the same volume, this one is bound incorrectly")
        }
        return bind(to: named)
    }

    private func lose(_ reason: String, _ message: String) -> [Write] {
        claim.status.phase == "Lost" ? [] : setStatus("Lost", nil) + [warn(reason, message)]
    }

    // MARK: Claims that name a volume

    private func planNamed() -> [Write] {
        guard let named else { return setStatus("Pending", nil) }
        let name = named.metadata.name
        if named.spec.claimRef != nil {
            if named.isFor(claim) { return bind(to: named) }
            return [warn("FailedBinding", "volume \"\(name)\" already bound to a different claim.")]
                + setStatus("Pending", nil)
        }
        guard let mismatch = claim.mismatch(with: named) else { return bind(to: named) }
        return [warn("VolumeMismatch", "Cannot bind to requested volume \"\(name)\": \(mismatch)")]
            + setStatus("Pending", nil)
    }

    // MARK: Claims that take any volume

    private func planUnbound(_ freeVolume: FreeVolume) throws(APIError) -> [Write] {
        let isDelayed = storageClass?.volumeBindingMode == "WaitForFirstConsumer"
        if let volume = claim.reserved(among: volumes).first { return bind(to: volume) }
        if !isDelayed, let volume = freeVolume(try VolumeOffers.Request(claim)) { return bind(to: volume) }
        if claim.storageClass == nil, let defaultClass {
            var changed = claim
            changed.spec.storageClassName = defaultClass
            return [.update(changed.tree)]
        }
        if isDelayed, claim.metadata.annotations[VolumeAnnotation.selectedNode] == nil {
            return [announceDelay()] + setStatus("Pending", nil)
        }
        guard let className = claim.storageClass, !className.isEmpty else {
            let message = "no persistent volumes available for this claim and no storage class is set"
            return [announce("FailedBinding", message)] + setStatus("Pending", nil)
        }
        guard let storageClass else {
            return [warn("ProvisioningFailed", "storageclass.storage.k8s.io \"\(className)\" not found")]
        }
        if isDelayed, storageClass.provisioner == HostPathProvisioner.name,
            HostPathProvisioner.refusal(claim, storageClass, place) != nil,
            freeVolume(try VolumeOffers.Request(claim)) != nil
        {
            // The scheduler considers existing volumes only for a claim without a selected node.
            var changed = claim
            changed.metadata.annotations[VolumeAnnotation.selectedNode] = nil
            return [.update(changed.tree)]
        }
        return provision(storageClass)
    }

    private func announceDelay() -> Write {
        let waitingPods: [String] = waitingPods()
        guard let first = waitingPods.first else {
            return announce("WaitForFirstConsumer", "waiting for first consumer to be created before binding")
        }
        let pods = waitingPods.count > 1 ? "pods \(waitingPods.joined(separator: ","))" : "pod \(first)"
        return announce("WaitForPodScheduled", "waiting for \(pods) to be scheduled")
    }

    /// Requests a volume from the provisioner of the class, by an annotation.
    private func provision(_ storageClass: StorageV1.StorageClass) -> [Write] {
        guard mayProvision else { return [] }
        let wanted = storageClass.provisioner
        let provisioner = CSIMigration.driver(inPlaceOf: wanted) ?? wanted
        if provisioner.hasPrefix("kubernetes.io/") {
            return [warn("ProvisioningFailed", "no volume plugin matched name: \(provisioner)")]
        }
        let isOurs = provisioner == HostPathProvisioner.name
        if isOurs, let refusal = HostPathProvisioner.refusal(claim, storageClass, place) {
            return [warn("ProvisioningFailed", refusal)]
        }
        if claim.metadata.annotations[VolumeAnnotation.provisioner] != provisioner {
            var changed = claim
            changed.metadata.annotations[VolumeAnnotation.provisioner] = provisioner
            changed.metadata.annotations[VolumeAnnotation.betaProvisioner] = provisioner
            return [.update(changed.tree, isOurs ? [] : [waiting(for: provisioner)])]
        }
        guard isOurs else { return [] }
        if case .missingNode(let node) = place {
            // The scheduler then selects another one.
            var changed = claim
            changed.metadata.annotations[VolumeAnnotation.selectedNode] = nil
            return [.update(changed.tree, [note(.warning, "ProvisioningFailed", "node \"\(node)\" not found")])]
        }
        let volume = HostPathProvisioner.volume(for: claim, storageClass, place)
        let warning = HostPathProvisioner.warning(about: storageClass, place).map { warn("ParametersIgnored", $0) }
        // ``ObservedDirectory`` announces a volume on a real node, once its directory exists.
        let success: [Write] =
            VolumeDirectory(volume) == nil ? [.announce(HostPathProvisioner.success(of: volume))] : []
        return (warning.map { [$0] } ?? []) + [.create(volume.tree)] + success
    }

    private func waiting(for provisioner: String) -> EventNote {
        note(
            .normal, "ExternalProvisioning",
            """
            Waiting for a volume to be created either by the external provisioner '\(provisioner)' \
            or manually by the system administrator. If volume creation is delayed, please verify that \
            the provisioner is running and correctly registered.
            """)
    }

    // MARK: Steps

    /// Returns the next step of a binding: the volume refers to the claim, its directory exists, the claim refers to
    /// the volume, and the claim's status is updated. ``ObservedVolume`` updates the volume's status.
    private func bind(to volume: CoreV1.PersistentVolume) -> [Write] {
        if volume.spec.claimRef?.uid != claim.metadata.uid {
            return [.update(volume.reserved(for: claim, CoreV1.ObjectReference(to: claim.tree)).tree)]
        }
        guard VolumeDirectory(volume)?.isPending != true else { return [] }
        var changed = claim
        if claim.spec.volumeName != volume.metadata.name {
            changed.spec.volumeName = volume.metadata.name
            changed.metadata.annotations[VolumeAnnotation.boundByController] = "yes"
        }
        changed.metadata.annotations[VolumeAnnotation.bindCompleted] =
            claim.metadata.annotations[VolumeAnnotation.bindCompleted] ?? "yes"
        return changed == claim ? setStatus("Bound", volume) : [.update(changed.tree)]
    }

    private func setStatus(_ phase: String, _ volume: CoreV1.PersistentVolume?) -> [Write] {
        var changed = claim
        changed.status.phase = phase
        changed.status.accessModes = volume?.spec.accessModes ?? []
        if let volume {
            // The size in the status of a bound claim may differ from the volume's size during an expansion.
            if claim.status.phase != phase { changed.status.capacity = volume.spec.capacity }
            if claim.status.phase == "Pending", phase == "Bound" {
                changed.status.currentVolumeAttributesClassName = volume.spec.volumeAttributesClassName
            }
        } else {
            changed.status.capacity = [:]
            changed.status.currentVolumeAttributesClassName = nil
        }
        return changed == claim ? [] : [.updatePart(changed.tree, "status")]
    }

    private func note(_ severity: EventNote.Severity, _ reason: String, _ message: String) -> EventNote {
        EventNote(severity, about: CoreV1.ObjectReference(to: claim.tree), reason, message)
    }

    private func announce(_ reason: String, _ message: String) -> Write {
        .announce(note(.normal, reason, message))
    }

    private func warn(_ reason: String, _ message: String) -> Write {
        .announce(note(.warning, reason, message))
    }
}
