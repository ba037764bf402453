public import VolumeMatching
public import Wire

// Selects a volume for a claim. Controllers select for claims that are bound immediately, the scheduler for those
// that wait for their first consumer.

extension CoreV1.PersistentVolumeClaim {
    public var requestedStorage: Quantity { spec.resources.requests["storage"] ?? .zero }

    public var traits: VolumeTraits {
        VolumeTraits(
            storageClass: storageClass ?? "", attributesClass: spec.volumeAttributesClassName ?? "",
            mode: spec.volumeMode ?? "Filesystem", accessModes: Set(spec.accessModes), bytes: requestedStorage.units)
    }

    /// The volumes that are reserved for the claim and fit it, the best first. The claim takes no free one then.
    public func reserved(among volumes: [CoreV1.PersistentVolume]) -> [CoreV1.PersistentVolume] {
        volumes.filter { $0.isFor(self) && !$0.metadata.isBeingDeleted && $0.traits.fits(traits) }.sorted {
            $0.traits.rank == $1.traits.rank ? $0.metadata.name < $1.metadata.name : $0.traits.rank < $1.traits.rank
        }
    }

    /// Why the claim cannot be bound to the volume that it names; nil if it can.
    public func mismatch(with volume: CoreV1.PersistentVolume) -> String? {
        if volume.metadata.isBeingDeleted {
            return "the volume is marked for deletion \"\(volume.metadata.name)\""
        }
        let (offer, request) = (volume.traits, traits)
        if offer.bytes < request.bytes { return "requested PV is too small" }
        if offer.storageClass != request.storageClass { return "storageClassName does not match" }
        if offer.attributesClass != request.attributesClass { return "volumeAttributesClassName does not match" }
        if offer.mode != request.mode { return "incompatible volumeMode" }
        return offer.satisfies(request) ? nil : "incompatible accessMode"
    }
}

extension CoreV1.PersistentVolume {
    public var capacity: Quantity { spec.capacity["storage"] ?? .zero }

    public var traits: VolumeTraits {
        VolumeTraits(
            storageClass: storageClass, attributesClass: spec.volumeAttributesClassName ?? "",
            mode: spec.volumeMode ?? "Filesystem", accessModes: Set(spec.accessModes), bytes: capacity.units)
    }

    /// Whether any claim may take the volume.
    public var isFree: Bool { spec.claimRef == nil && status.phase == "Available" && !metadata.isBeingDeleted }

    public func hasMode(of claim: CoreV1.PersistentVolumeClaim) -> Bool { traits.mode == claim.traits.mode }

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
