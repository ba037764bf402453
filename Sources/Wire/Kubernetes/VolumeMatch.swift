public import Wire

// Selects a volume for a claim. Controllers select for claims that are bound immediately, the scheduler for those
// that wait for their first consumer.

extension CoreV1.PersistentVolumeClaim {
    public var requestedStorage: Quantity { spec.resources.requests["storage"] ?? .zero }

    /// The volumes that the claim can be bound to: one that is reserved for it, otherwise the free ones of its class.
    /// The smallest comes first. Volumes with access modes that the claim does not request come last.
    ///
    /// - Parameter takesFree: Whether volumes that are not reserved for the claim are included.
    public func matches(
        among volumes: [CoreV1.PersistentVolume], takesFree: Bool = true
    ) throws(SelectorError) -> [CoreV1.PersistentVolume] {
        let fitting = volumes.filter { $0.fits(self) }
        let reserved = fitting.filter { $0.isFor(self) }
        if !reserved.isEmpty || !takesFree { return reserved.sorted { $0.isBetter(than: $1) } }
        let selector = try spec.selector.map { selector throws(SelectorError) in
            try LabelSelector(object: selector.tree)
        }
        return fitting.filter { volume in
            volume.spec.claimRef == nil && volume.status.phase == "Available"
                && volume.storageClass == storageClass ?? ""
                && selector?.matches(volume.metadata.labels) ?? true
        }.sorted { $0.isBetter(than: $1) }
    }

    /// Why the claim cannot be bound to the volume that it names; nil if it can.
    public func mismatch(with volume: CoreV1.PersistentVolume) -> String? {
        if volume.metadata.isBeingDeleted {
            return "the volume is marked for deletion \"\(volume.metadata.name)\""
        }
        if volume.capacity.compare(requestedStorage) < 0 { return "requested PV is too small" }
        if volume.storageClass != storageClass ?? "" { return "storageClassName does not match" }
        if !volume.hasAttributesClass(of: self) { return "volumeAttributesClassName does not match" }
        if !volume.hasMode(of: self) { return "incompatible volumeMode" }
        return volume.hasAccessModes(of: self) ? nil : "incompatible accessMode"
    }
}

extension CoreV1.PersistentVolume {
    public var capacity: Quantity { spec.capacity["storage"] ?? .zero }

    public func hasMode(of claim: CoreV1.PersistentVolumeClaim) -> Bool {
        (spec.volumeMode ?? "Filesystem") == (claim.spec.volumeMode ?? "Filesystem")
    }

    fileprivate func hasAccessModes(of claim: CoreV1.PersistentVolumeClaim) -> Bool {
        Set(spec.accessModes).isSuperset(of: claim.spec.accessModes)
    }

    fileprivate func hasAttributesClass(of claim: CoreV1.PersistentVolumeClaim) -> Bool {
        (spec.volumeAttributesClassName ?? "") == (claim.spec.volumeAttributesClassName ?? "")
    }

    fileprivate func fits(_ claim: CoreV1.PersistentVolumeClaim) -> Bool {
        !metadata.isBeingDeleted && capacity.compare(claim.requestedStorage) >= 0
            && hasMode(of: claim) && hasAttributesClass(of: claim) && hasAccessModes(of: claim)
    }

    fileprivate func isBetter(than other: Self) -> Bool {
        let modes = (Set(spec.accessModes).count, Set(other.spec.accessModes).count)
        if modes.0 != modes.1 { return modes.0 < modes.1 }
        let size = capacity.compare(other.capacity)
        return size == 0 ? metadata.name < other.metadata.name : size < 0
    }

    /// The same volume, reserved for a claim by the cluster unless a user has reserved it.
    public func reserved(
        for claim: CoreV1.PersistentVolumeClaim, _ reference: CoreV1.ObjectReference
    ) -> CoreV1.PersistentVolume {
        var changed = self
        if !isFor(claim) { changed.metadata.annotations[VolumeAnnotation.boundByController] = "yes" }
        changed.spec.claimRef = reference
        return changed
    }
}
