import APIClient
import Kubernetes
import Wire

/// A persistent volume, and the claim that it refers to.
struct ObservedVolume: Sendable {
    var volume: CoreV1.PersistentVolume
    /// The claim of the volume's reference, if it exists and its uid matches.
    var claim: CoreV1.PersistentVolumeClaim?
    /// The pod that empties the volume, if it exists.
    var recycler: CoreV1.Pod?
    var now: Timestamp
    /// For how long the recycler has been seen failed.
    var failedFor: Duration = .zero
    /// Nil unless the built-in provisioner has put the volume on a real node.
    var directory: ObservedDirectory?

    func plan() -> Decision {
        let decision: Decision = planPhase()
        guard decision.writes.isEmpty, let directory else { return decision }
        return isReclaimed ? directory.delete() : directory.keep()
    }

    /// Whether the volume's claim is gone or has another volume, and the policy deletes its data.
    private var isReclaimed: Bool {
        volume.spec.persistentVolumeReclaimPolicy == "Delete" && volume.spec.claimRef?.uid.isEmpty == false
            && claim.map { !["", volume.metadata.name].contains($0.spec.volumeName) } != false
    }

    private func planPhase() -> Decision {
        let annotations = CSIMigration.update(volume.metadata.annotations)
        if annotations != volume.metadata.annotations {
            var changed = volume
            changed.metadata.annotations = annotations
            return Decision(writes: [.update(changed.tree)])
        }
        guard let reference = volume.spec.claimRef, !reference.uid.isEmpty else {
            return Decision(writes: setPhase("Available"))
        }
        guard let claim else { return release() }
        if claim.spec.volumeName == volume.metadata.name { return Decision(writes: setPhase("Bound")) }
        if claim.spec.volumeName.isEmpty {
            return Decision(writes: volume.hasMode(of: claim) ? [] : refuseMode(of: claim))
        }
        let isProvisioned = volume.metadata.annotations[VolumeAnnotation.provisionedBy] != nil
        if isProvisioned, volume.spec.persistentVolumeReclaimPolicy == "Delete" { return release() }
        return Decision(writes: unbind())
    }

    /// Events that report a requested binding that is not possible.
    private func refuseMode(of claim: CoreV1.PersistentVolumeClaim) -> [Write] {
        let reason = "due to incompatible volumeMode."
        let message =
            "Cannot bind PersistentVolume \"\(volume.metadata.name)\" to requested "
            + "PersistentVolumeClaim \(reason)"
        return [
            warn(
                "VolumeMismatch",
                """
                Cannot bind PersistentVolume to requested PersistentVolumeClaim \
                "\(claim.metadata.name)" \(reason)
                """),
            .announce(
                EventNote(
                    .warning, about: CoreV1.ObjectReference(to: claim.tree), "VolumeMismatch", message)),
        ]
    }

    /// Called when the claim has another volume. Makes this volume free again, or keeps it reserved for the claim that
    /// a user chose.
    private func unbind() -> [Write] { [.update(unbound.tree)] }

    private var unbound: CoreV1.PersistentVolume {
        var changed = volume
        if changed.metadata.annotations.removeValue(forKey: VolumeAnnotation.boundByController) != nil {
            changed.spec.claimRef = nil
        } else {
            changed.spec.claimRef?.uid = ""
        }
        return changed
    }

    // MARK: After the claim

    private func release() -> Decision {
        guard volume.status.phase == "Released" || volume.status.phase == "Failed" else {
            return Decision(writes: setPhase("Released"))
        }
        switch volume.spec.persistentVolumeReclaimPolicy {
        case "Retain": return Decision()
        case "Recycle": return recycle()
        case "Delete": return Decision(writes: delete())
        default:
            return Decision(
                writes: fail(
                    "VolumeUnknownReclaimPolicy", "Volume has unrecognized PersistentVolumeReclaimPolicy"))
        }
    }

    /// How long a pod that could not empty the volume is kept. Then the next one tries.
    static let recyclePause = Duration.seconds(15)

    /// Empties the volume by a pod.
    private func recycle() -> Decision {
        guard let wanted = VolumeRecycler(volume) else {
            return Decision(writes: fail("VolumeFailedRecycle", "No recycler plugin found for the volume!"))
        }
        guard let recycler else { return Decision(writes: [.create(wanted.pod.tree)]) }
        guard !recycler.metadata.isBeingDeleted else { return Decision() }
        let hasFailed = recycler.status.phase == "Failed"
        // The volume is emptied once more if the process ends between these writes.
        let deletion = Write.delete(recycler.tree, DeleteOptions())
        let release = hasFailed ? nil : volume.status.lastPhaseTransitionTime
        guard wanted.isSame(as: recycler, releasedAt: release) else { return Decision(writes: [deletion]) }
        if hasFailed {
            let why = recycler.status.message
            let text = why.isEmpty ? "pod failed, pod.Status.Message unknown" : why
            var decision = Decision(
                writes: fail("VolumeFailedRecycle", "Recycle failed: failed to recycle volume: \(text)"))
            let pause = Self.recyclePause - failedFor
            if pause > .zero {
                decision.requeue(after: pause)
            } else {
                decision.writes.append(deletion)
            }
            return decision
        }
        guard recycler.status.phase == "Succeeded" else { return Decision() }
        let note = EventNote(
            .normal, about: CoreV1.ObjectReference(to: volume.tree), "VolumeRecycled", "Volume recycled")
        return Decision(writes: [.ordered([deletion, .update(unbound.tree, [note])])])
    }

    private func delete() -> [Write] {
        guard !volume.metadata.isBeingDeleted, directory == nil else { return [] }
        switch deleter {
        case .itself: return [.delete(volume.tree, DeleteOptions())]
        case .external: return []
        case .missing(let why): return fail("VolumeFailedDelete", why)
        }
    }

    /// Which component deletes the storage of the volume.
    private enum Deleter {
        /// The volume has no storage that remains after the deletion of its object.
        case itself
        /// The provisioner that created the volume, or its driver.
        case external
        case missing(String)
    }

    private var deleter: Deleter {
        let annotations = volume.metadata.annotations
        if annotations[VolumeAnnotation.migratedTo] != nil { return .external }
        if let provisioner = annotations[VolumeAnnotation.provisionedBy], !provisioner.isEmpty {
            if provisioner == HostPathProvisioner.name { return .itself }
            return provisioner.hasPrefix("kubernetes.io/")
                ? .missing("no volume plugin matched name: \(provisioner)") : .external
        }
        let source = volume.spec.persistentVolumeSource
        if source.csi != nil { return .external }
        if let path = source.hostPath?.path {
            return path.hasPrefix("/tmp/") && path.utf8.count > 5
                ? .itself : .missing("host_path deleter only supports /tmp/.+ but received provided \(path)")
        }
        return .missing(
            """
            error getting deleter volume plugin for volume "\(volume.metadata.name)": \
            no deletable volume plugin matched
            """)
    }

    // MARK: Phases

    private func setPhase(_ phase: String, _ message: String = "") -> [Write] {
        guard volume.status.phase != phase else { return [] }
        var changed = volume
        changed.status.phase = phase
        changed.status.message = message
        changed.status.lastPhaseTransitionTime = now.wholeSeconds
        return [.updatePart(changed.tree, "status")]
    }

    private func fail(_ reason: String, _ message: String) -> [Write] {
        let writes = setPhase("Failed", message)
        return writes.isEmpty ? [] : writes + [warn(reason, message)]
    }

    private func warn(_ reason: String, _ message: String) -> Write {
        .announce(EventNote(.warning, about: CoreV1.ObjectReference(to: volume.tree), reason, message))
    }
}
