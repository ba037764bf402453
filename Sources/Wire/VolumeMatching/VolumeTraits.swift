public import Saturating

/// What a persistent volume offers, or what a claim requests.
public struct VolumeTraits: Hashable, Sendable {
    public var storageClass: String
    public var attributesClass: String
    public var mode: String
    public var accessModes: Set<String>
    public var bytes: SaturatingInt

    public init(
        storageClass: String, attributesClass: String = "", mode: String = "Filesystem",
        accessModes: Set<String> = [], bytes: SaturatingInt = 0
    ) {
        self.storageClass = storageClass
        self.attributesClass = attributesClass
        self.mode = mode
        self.accessModes = accessModes
        self.bytes = bytes
    }

    /// Whether a volume with these traits can be bound to a claim with `request`.
    public func satisfies(_ request: VolumeTraits) -> Bool { storageClass == request.storageClass && fits(request) }

    /// The same for a volume that is reserved for the claim, and so may have another class.
    public func fits(_ request: VolumeTraits) -> Bool {
        bytes >= request.bytes && mode == request.mode && attributesClass == request.attributesClass
            && accessModes.isSuperset(of: request.accessModes)
    }

    /// A claim takes the volume with the lowest rank: one with few access modes, and then the smallest.
    public var rank: (accessModeCount: Int, bytes: SaturatingInt) { (accessModes.count, bytes) }
}
