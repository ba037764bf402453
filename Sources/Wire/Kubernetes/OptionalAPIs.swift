public import Wire

/// The parts of the API that an operator can switch on or off.
public struct OptionalAPIs: Equatable, Sendable {
    /// A kind whose version is off by default is served if its feature is on here.
    public var features = Features()
    /// Kinds that clients cannot use or discover.
    public var disabled: Set<MessageType> = []
    /// Whether pods and their templates can have privileged and HostProcess containers.
    public var allowsPrivileged: Bool = true

    /// The PodGroups and Workloads of `scheduling.k8s.io/v1alpha2`.
    public var hasPodGroups: Bool { features.has(.genericWorkload) }

    public init(features: Features = Features()) { self.features = features }

    public init(hasPodGroups: Bool) { features[Features.Name.genericWorkload.rawValue] = hasPodGroups }

    /// The features without which kinds are not served.
    private static let kinds: [(type: MessageType, feature: Features.Name)] = [
        (SchedulingV1alpha2.PodGroup.messageType, .genericWorkload),
        (SchedulingV1alpha2.Workload.messageType, .genericWorkload),
        (StoragemigrationV1beta1.StorageVersionMigration.messageType, .storageVersionMigrator),
    ]

    /// The versions that are off by default, and the feature of their kinds.
    public static let versions = Dictionary(kinds.map { ($0.type.apiVersion, $0.feature) }) { first, _ in first }

    /// The feature without which a kind is not served; nil for one that is always on.
    public static func feature(of type: MessageType) -> Features.Name? { kinds.first { $0.type === type }?.feature }

    /// Whether the server has a kind: one that is always on, or one that is switched on.
    public func contains(_ type: MessageType) -> Bool { Self.feature(of: type).map(features.has) ?? true }

    /// Whether a kind is disabled in all of its versions.
    public func isWhollyDisabled(_ type: MessageType) -> Bool {
        disabled.contains(type) && !resourceTypes.contains { $0.group == type.group && $0.kind == type.kind }
    }

    /// The types that a REST resource serves.
    public var resourceTypes: [MessageType] { Schema.resourceTypes.filter { contains($0) && !disabled.contains($0) } }
}
