public import SchedulerEngine
public import Wire

/// A KubeSchedulerConfiguration, as far as this scheduler has its settings.
public struct SchedulerConfiguration: Sendable {
    public static let kind = "KubeSchedulerConfiguration"
    private static let percentage = "percentageOfNodesToScore"

    /// By scheduler name.
    public private(set) var profiles = [SchedulerProfile.defaultName: SchedulerProfile()]
    /// Settings of the file that make no difference here.
    public private(set) var unusedSettings: [String] = []

    public init() {}

    /// - Throws: For a setting that is not supported.
    public init(_ file: Value) throws(ConfigurationError) {
        // The scheduler runs where the API does, on the leader, and always compares all nodes.
        let unused = [
            "clientConnection", "delayCacheUntilActive", "enableContentionProfiling", "enableProfiling",
            "leaderElection", "parallelism",
        ]
        let file = try ConfigurationMap(
            file: file, kind: Self.kind, group: "kubescheduler.config.k8s.io", versions: ["v1"],
            fields: unused + [Self.percentage, "profiles"], otherFields: .unsupported)
        unusedSettings = unused.filter(file.has)
        if try file.number(Self.percentage, in: 0...100) != nil { unusedSettings.append(Self.percentage) }
        let profiles = try file.maps(
            "profiles", fields: ["schedulerName", Self.percentage, "plugins", "pluginConfig"])
        if !profiles.isEmpty { self.profiles = [:] }
        for profile in profiles {
            let name = try profile.text("schedulerName") ?? (profiles.count == 1 ? SchedulerProfile.defaultName : "")
            if name.isEmpty { throw profile.problem("schedulerName", "is needed") }
            if self.profiles[name] != nil { throw profile.problem("schedulerName", "\(name) has a profile already") }
            if try profile.number(Self.percentage, in: 0...100) != nil {
                unusedSettings.append(profile.path(Self.percentage))
            }
            self.profiles[name] = try SchedulerProfile(profile)
        }
    }
}

extension SchedulerProfile {
    fileprivate init(_ profile: ConfigurationMap) throws(ConfigurationError) {
        self.init()
        if let points = try profile.map("plugins", fields: ["multiPoint", "filter", "score"]) {
            try selectPlugins(points)
        }
        var configured: Set<String> = []
        for plugin in try profile.maps("pluginConfig", fields: ["name", "args"]) {
            let name = try plugin.text("name") ?? ""
            guard configured.insert(name).inserted else {
                throw plugin.problem("name", "\(name) is configured already")
            }
            try configure(name, plugin)
        }
    }

    // MARK: Plugins

    private static let scores: Set = [
        "NodeResourcesFit", "NodeResourcesBalancedAllocation", "PodTopologySpread", "InterPodAffinity", "NodeAffinity",
        "TaintToleration", "ImageLocality", FilterPlugin.dynamicResources.name,
    ]
    /// Kubernetes' other default plugins, which are always in use.
    private static let others: Set = [
        "SchedulingGates", "PrioritySort", FilterPlugin.volumeBinding.name, "DefaultPreemption", "DefaultBinder",
    ]
    /// The filters that a profile may leave out.
    private static let filters = Dictionary(
        uniqueKeysWithValues: FilterPlugin.allCases.filter { $0 != .volumeBinding }.map { ($0.name, $0) })
    private static let weightMax: Int64 = 100

    private mutating func setWeight(of plugin: String, _ weight: Int32) {
        switch plugin {
        case "NodeResourcesFit": weights.leastAllocated = weight
        case "NodeResourcesBalancedAllocation": weights.balancedAllocation = weight
        case "PodTopologySpread": weights.podTopologySpread = weight
        case "InterPodAffinity": weights.interPodAffinity = weight
        case "NodeAffinity": weights.nodeAffinity = weight
        case "TaintToleration": weights.taintToleration = weight
        case "ImageLocality": weights.imageLocality = weight
        case FilterPlugin.dynamicResources.name: weights.dynamicResources = weight
        default: break
        }
    }

    /// Applies the enabled and disabled plugins of each extension point.
    private mutating func selectPlugins(_ points: ConfigurationMap) throws(ConfigurationError) {
        // The settings of an extension point override those of multiPoint.
        for point in ["multiPoint", "filter", "score"] {
            guard let plugins = try points.map(point, fields: ["enabled", "disabled"]) else { continue }
            var weightsOfEnabled: [String: Int64] = [:]
            for plugin in try plugins.maps("enabled", fields: ["name", "weight"]) {
                let name = try Self.name(plugin)
                weightsOfEnabled[name] = try plugin.number("weight", in: 0...Self.weightMax) ?? 0
            }
            for plugin in try plugins.maps("disabled", fields: ["name"]) {
                let name = try Self.name(plugin, isAnyAllowed: true)
                let all = Self.scores.union(Self.filters.keys).union(Self.others)
                let names = name == "*" ? all : [name]
                for name in names.sorted() where weightsOfEnabled[name] == nil {
                    if Self.others.contains(name), point == "multiPoint" || name == "VolumeBinding" && point == "filter"
                    {
                        throw plugin.problem("name", "\(name) can't be disabled")
                    }
                    if point != "score", let filter = Self.filters[name] { demand.unusedFilters.insert(filter) }
                    if point != "filter" { setWeight(of: name, 0) }
                }
            }
            for (name, weight) in weightsOfEnabled {
                if point != "score", let filter = Self.filters[name] { demand.unusedFilters.remove(filter) }
                // As in Kubernetes, a plugin that is enabled without a weight has the weight 1.
                if point != "filter" { setWeight(of: name, Int32(max(weight, 1))) }
            }
        }
    }

    private static func name(
        _ plugin: ConfigurationMap, isAnyAllowed: Bool = false
    ) throws(ConfigurationError) -> String {
        let name = try plugin.text("name") ?? ""
        let isKnown = scores.contains(name) || filters[name] != nil || others.contains(name)
        guard isKnown || isAnyAllowed && name == "*" else {
            throw plugin.problem("name", "there is no plugin \"\(name)\"")
        }
        return name
    }
}
