public import APIClient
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
    /// Entries that have no effect in Kubernetes either, by their fields.
    public private(set) var warnings: [(field: String, text: String)] = []
    /// The strategy that is used in place of the SchedulingPolicy's. The file has no such setting.
    public var strategy: String?
    /// For a scheduler that runs on its own.
    public private(set) var kubeconfig: String?
    public private(set) var electsLeader: Bool = true
    public private(set) var lease = LeaseSettings(name: "kube-scheduler")
    private(set) var rules = ResourceRules()

    public var hasExtenders: Bool { !rules.extenders.isEmpty }

    public init() {}

    /// - Throws: For a setting that is not supported.
    public init(_ file: Value) throws(ConfigurationError) {
        // The scheduler always compares all nodes, and has one thread for decisions.
        let unused = ["delayCacheUntilActive", "enableContentionProfiling", "enableProfiling", "parallelism"]
        let backoffs: KeyValuePairs<String, Int64> = ["podInitialBackoffSeconds": 1, "podMaxBackoffSeconds": 10]
        let file = try ConfigurationMap(
            file: file, kind: Self.kind, group: "kubescheduler.config.k8s.io", versions: ["v1"],
            fields: unused + backoffs.map(\.key) + [
                Self.percentage, "clientConnection", "extenders", "leaderElection", "profiles",
            ],
            otherFields: .unsupported)
        unusedSettings = unused.filter(file.has)
        for (field, own) in backoffs where try file.number(field, in: 1...Int64.max) ?? own != own {
            unusedSettings.append(field)
        }
        if try file.number(Self.percentage, in: 0...100) != nil { unusedSettings.append(Self.percentage) }
        try readConnection(file)
        rules.extenders = try file.maps("extenders", fields: Extender.fields).map(Extender.init)
        if rules.extenders.count(where: { $0.bindVerb != nil }) > 1 {
            throw file.problem("extenders", "has several with a bindVerb")
        }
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
            var notes = ProfileNotes()
            self.profiles[name] = try SchedulerProfile(profile, &notes)
            unusedSettings += notes.unusedSettings
            warnings += notes.warnings
            if !notes.ignoredResources.isEmpty { rules.ignored[name] = notes.ignoredResources }
        }
    }

    private mutating func readConnection(_ file: ConfigurationMap) throws(ConfigurationError) {
        let connection = try file.map(
            "clientConnection", fields: ["kubeconfig", "acceptContentTypes", "contentType", "qps", "burst"])
        kubeconfig = try connection?.text("kubeconfig").flatMap { $0.isEmpty ? nil : $0 }
        if let connection { unusedSettings += ["qps", "burst"].filter(connection.has).map(connection.path) }
        let fields = [
            "leaderElect", "leaseDuration", "renewDeadline", "retryPeriod", "resourceLock", "resourceName",
            "resourceNamespace",
        ]
        guard let election = try file.map("leaderElection", fields: fields) else { return }
        guard ["", "leases"].contains(try election.text("resourceLock") ?? "") else {
            throw election.problem("resourceLock", "takes leases")
        }
        electsLeader = try election.flag("leaderElect") ?? true
        // As in Kubernetes, an empty value is the default.
        if let name = try election.text("resourceName"), !name.isEmpty { lease.name = name }
        if let name = try election.text("resourceNamespace"), !name.isEmpty { lease.namespace = name }
        if let duration = try election.duration("leaseDuration"), duration != .zero { lease.duration = duration }
        if let duration = try election.duration("renewDeadline"), duration != .zero { lease.renewDeadline = duration }
        if let duration = try election.duration("retryPeriod"), duration != .zero { lease.retryPeriod = duration }
    }
}

/// What the configuration of a profile has beyond the ``SchedulerProfile``.
struct ProfileNotes {
    var unusedSettings: [String] = []
    var warnings: [(field: String, text: String)] = []
    var ignoredResources: Set<String> = []
}

extension SchedulerProfile {
    /// The extension points at which a plugin does not run on its own here. They may change no plugin.
    private static let fixedPoints = [
        "preEnqueue", "queueSort", "preFilter", "reserve", "permit", "preBind", "bind", "postBind",
        "placementGenerate", "placementScore",
    ]
    private static let selectablePoints: [String] = ["multiPoint", "filter", "postFilter", "preScore", "score"]

    fileprivate init(_ profile: ConfigurationMap, _ notes: inout ProfileNotes) throws(ConfigurationError) {
        self.init()
        if let points = try profile.map("plugins", fields: Self.selectablePoints + Self.fixedPoints) {
            for point in Self.selectablePoints + Self.fixedPoints { try Self.check(point, of: points, &notes) }
            try selectPlugins(points)
            try selectPostFilters(points)
            try checkPreScores(points)
        }
        var configured: Set<String> = []
        for plugin in try profile.maps("pluginConfig", fields: ["name", "args"]) {
            let name = try plugin.text("name") ?? ""
            guard configured.insert(name).inserted else {
                throw plugin.problem("name", "\(name) is configured already")
            }
            try configure(name, plugin, &notes)
        }
    }

    // MARK: Plugins

    private static let scores: Set = [
        "NodeResourcesFit", "NodeResourcesBalancedAllocation", "PodTopologySpread", "InterPodAffinity", "NodeAffinity",
        "TaintToleration", "ImageLocality", FilterPlugin.dynamicResources.name,
    ]
    /// Kubernetes' other default plugins, which are always in use.
    private static let others: Set = [
        "SchedulingGates", "PrioritySort", FilterPlugin.volumeBinding.name, "DefaultBinder", "NodeDeclaredFeatures",
    ]
    private static let preemption: String = "DefaultPreemption"
    /// The filters that a profile may leave out.
    private static let filters = Dictionary(
        uniqueKeysWithValues: FilterPlugin.allCases.filter { $0 != .volumeBinding }.map { ($0.name, $0) })
    /// With it, the scores of all plugins add up within 32 bits.
    private static let weightMax: Int64 = 1_000_000

    /// Notes disabled plugins that do not exist, and rejects other entries at a fixed extension point.
    private static func check(
        _ point: String, of points: ConfigurationMap, _ notes: inout ProfileNotes
    ) throws(ConfigurationError) {
        guard let plugins = try points.map(point, fields: ["enabled", "disabled"]) else { return }
        let isFixed: Bool = fixedPoints.contains(point)
        let only: String? = ["queueSort": "PrioritySort", "bind": "DefaultBinder"][point]
        var isEnabled: Bool = false
        for plugin in try plugins.maps("enabled", fields: ["name", "weight"]) where isFixed {
            guard let only, !isEnabled, try plugin.text("name") == only else {
                throw plugins.problem("enabled", "is not supported")
            }
            isEnabled = true
        }
        for plugin in try plugins.maps("disabled", fields: ["name", "weight"]) {
            let name: String = try plugin.text("name") ?? ""
            if name != "*", !exists(name) {
                notes.warnings.append((plugin.path, "there is no plugin \"\(name)\", so this entry disables nothing"))
            } else if let only, name != only, name != "*" {
                notes.warnings.append((plugin.path, "\(name) is no \(point) plugin, so this entry disables nothing"))
            } else if isFixed, !isEnabled {
                throw plugins.problem("disabled", "is not supported")
            }
        }
    }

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
            for plugin in try plugins.maps("disabled", fields: ["name", "weight"]) {
                let name = try plugin.text("name") ?? ""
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

    private mutating func selectPostFilters(_ points: ConfigurationMap) throws(ConfigurationError) {
        let names = [Self.preemption, FilterPlugin.dynamicResources.name]
        let states = try Self.states(of: names, at: "multiPoint", points)
            .merging(Self.states(of: names, at: "postFilter", points)) { _, specific in specific }
        preempts = states[Self.preemption] ?? true
        deallocatesClaims = states[FilterPlugin.dynamicResources.name] ?? true
    }

    /// A preScore only prepares its plugin's score. In Kubernetes, some scores are the same without it, and the others
    /// fail for every pod.
    private func checkPreScores(_ points: ConfigurationMap) throws(ConfigurationError) {
        let dependent: [String: Int32] = [
            "InterPodAffinity": weights.interPodAffinity, "PodTopologySpread": weights.podTopologySpread,
            "TaintToleration": weights.taintToleration,
        ]
        let independent = ["NodeAffinity", "NodeResourcesBalancedAllocation", "NodeResourcesFit", "VolumeBinding"]
        let states = try Self.states(of: independent + dependent.keys, at: "preScore", points)
        if let name = dependent.filter({ $0.value > 0 && states[$0.key] == false }).keys.min() {
            throw points.problem("preScore", "\(name) can't score without it: disable it in score too")
        }
    }

    /// Returns whether an extension point enables or disables each of `names`, if it does either.
    ///
    /// - Parameter names: The only plugins that may be enabled, except in multiPoint.
    private static func states(
        of names: [String], at point: String, _ points: ConfigurationMap
    ) throws(ConfigurationError) -> [String: Bool] {
        guard let plugins = try points.map(point, fields: ["enabled", "disabled"]) else { return [:] }
        var states: [String: Bool] = [:]
        for plugin in try plugins.maps("disabled", fields: ["name", "weight"]) {
            let name = try plugin.text("name") ?? ""
            for disabled in name == "*" ? names : [name] { states[disabled] = false }
        }
        for plugin in try plugins.maps("enabled", fields: ["name", "weight"]) {
            let name = try Self.name(plugin)
            guard point == "multiPoint" || names.contains(name) else {
                throw plugin.problem("name", "\(name) is no \(point) plugin")
            }
            states[name] = true
        }
        return states
    }

    private static func exists(_ name: String) -> Bool {
        scores.contains(name) || filters[name] != nil || others.contains(name) || name == preemption
    }

    private static func name(_ plugin: ConfigurationMap) throws(ConfigurationError) -> String {
        let name = try plugin.text("name") ?? ""
        guard exists(name) else {
            throw plugin.problem("name", "there is no plugin \"\(name)\"")
        }
        return name
    }
}
