/// A volume of a CSI driver that is attached to a node, or will be. Drivers limit their number for each node.
public struct AttachedVolume: Hashable, Sendable {
    public var driver: String
    /// The volume's handle, or the name of the claim for which it will be provisioned.
    public var handle: String

    public init(driver: String, handle: String) {
        self.driver = driver
        self.handle = handle
    }
}

/// A disk that the pod names itself, without a claim.
public struct InlineDisk: Hashable, Sendable {
    public enum Source: Hashable, Sendable {
        case gcePersistentDisk(String)
        case awsElasticBlockStore(String)
        case iscsi(qualifiedName: String)
        case rbd(monitors: Set<String>, pool: String, image: String)
    }

    public var source: Source
    public var isReadOnly: Bool

    public init(_ source: Source, isReadOnly: Bool) {
        self.source = source
        self.isReadOnly = isReadOnly
    }

    /// Whether two pods with these disks cannot run on the same node.
    func conflicts(with other: InlineDisk) -> Bool {
        let areReadOnly = isReadOnly && other.isReadOnly
        switch (source, other.source) {
        case (.awsElasticBlockStore(let one), .awsElasticBlockStore(let two)): return one == two
        case (.rbd(let monitors, let pool, let image), .rbd(let others, let otherPool, let otherImage)):
            return !areReadOnly && pool == otherPool && image == otherImage && !monitors.isDisjoint(with: others)
        default: return !areReadOnly && source == other.source
        }
    }
}

/// The volumes of a pod, as far as they exclude or limit other pods.
public struct PodVolumes: Hashable, Sendable {
    /// Names of its claims.
    public var claims: [String]
    /// Those of its claims that only one pod may use at a time (ReadWriteOncePod).
    public var exclusiveClaims: [String]
    public var attached: Set<AttachedVolume>
    public var disks: [InlineDisk]

    public init(
        claims: [String] = [], exclusiveClaims: [String] = [], attached: Set<AttachedVolume> = [],
        disks: [InlineDisk] = []
    ) {
        self.claims = claims
        self.exclusiveClaims = exclusiveClaims
        self.attached = attached
        self.disks = disks
    }
}

/// What a node holds of the volumes of CSI drivers.
public struct NodeVolumes: Hashable, Sendable {
    /// The largest number of volumes by driver. There is no limit for other drivers.
    public var limits: [String: Int]
    /// Volumes that are attached, whether a pod uses them or not.
    public var attached: Set<AttachedVolume>

    public init(limits: [String: Int] = [:], attached: Set<AttachedVolume> = []) {
        self.limits = limits
        self.attached = attached
    }
}
