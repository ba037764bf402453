/// A feature gate of Kubernetes.
public struct FeatureGate: Sendable {
    public enum Stage: String, Sendable { case alpha, beta, stable, deprecated }

    /// What a change of the gate does.
    public enum Effect: String, Sendable {
        /// Kubernetes refuses it.
        case locked
        /// It switches the feature.
        case `switch`
        /// Nothing: only nodes and clouds have the feature, or it is about how Kubernetes' own programs work inside.
        case elsewhere
        /// Martlet refuses it, as it knows the default only.
        case none
    }

    public let name: String
    public let stage: Stage
    public let isOnByDefault: Bool
    public let effect: Effect
    /// The features that must be on if this one is.
    public var needs: [String] { Self.needs[name] ?? [] }

    /// Returns nil for a gate that the served version does not have.
    private init?(_ row: Substring) {
        var words = row.split(separator: " ")
        if let history = GateHistory(words) {
            let state: [Substring]
            switch history.stage(in: KubernetesVersion.minor) {
            case nil: return nil
            case .alpha: state = ["alpha", "off"]
            case .betaOff: state = ["beta", "off"]
            case .beta: state = ["beta", "on"]
            case .stable: state = ["stable", "on"]
            case .locked: state = ["stable", "on", "locked"]
            }
            words = [words[0]] + state + words.dropFirst().filter { !$0.contains(":") }
        }
        guard let stage = Stage(rawValue: String(words[1])),
            let effect = words.count > 3 ? Effect(rawValue: String(words[3])) : Effect.none
        else { preconditionFailure("a row of the feature gates is wrong: \(row)") }
        (self.name, self.stage, self.effect) = (String(words[0]), stage, effect)
        isOnByDefault = words[2] == "on"
    }

    /// All gates, by name.
    public static let all = table.split(separator: "\n").compactMap(Self.init)
    fileprivate static let byName = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })

    /// - Parameter name: Case matters.
    public init?(named name: String) {
        guard let found = Self.byName[name] else { return nil }
        self = found
    }
}

/// Which features are on.
public struct Features: Hashable, Sendable {
    /// The gates that do not have their default.
    private var changed: Set<String> = []

    public init() {}

    /// A feature that code asks for. Those that only have fields are in the table of disabled fields.
    public enum Name: String, CaseIterable, Sendable {
        case draResourceClaimGranularStatusAuthorization = "DRAResourceClaimGranularStatusAuthorization"
        case draWorkloadResourceClaims = "DRAWorkloadResourceClaims"
        case gangScheduling = "GangScheduling"
        case genericWorkload = "GenericWorkload"
        case inPlacePodLevelResourcesVerticalScaling = "InPlacePodLevelResourcesVerticalScaling"
        case matchLabelKeysInPodTopologySpreadSelectorMerge = "MatchLabelKeysInPodTopologySpreadSelectorMerge"
        case restartAllContainersOnContainerExits = "RestartAllContainersOnContainerExits"
        case storageVersionMigrator = "StorageVersionMigrator"
        case topologyAwareWorkloadScheduling = "TopologyAwareWorkloadScheduling"
        case workloadAwarePreemption = "WorkloadAwarePreemption"
        case workloadWithJob = "WorkloadWithJob"
    }

    public func has(_ feature: Name) -> Bool { self[feature.rawValue] }

    /// Whether a feature is on. No unknown one is, and none can be switched on.
    public subscript(name: String) -> Bool {
        get { FeatureGate.byName[name]?.isOnByDefault == true ? !changed.contains(name) : changed.contains(name) }
        set {
            guard let gate = FeatureGate.byName[name] else { return }
            if newValue == gate.isOnByDefault { changed.remove(name) } else { changed.insert(name) }
        }
    }

    /// Whether every feature has its default.
    public var isStandard: Bool { changed.isEmpty }
}
