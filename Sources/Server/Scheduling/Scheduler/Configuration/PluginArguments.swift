import Kubernetes
import SchedulerEngine
import Wire

// The arguments of Kubernetes' plugins in a KubeSchedulerConfiguration.

extension SchedulerProfile {
    /// Applies the arguments of a plugin.
    ///
    /// - Parameter plugin: An element of pluginConfig.
    mutating func configure(_ name: String, _ plugin: ConfigurationMap, _ notes: inout ProfileNotes)
        throws(ConfigurationError)
    {
        func arguments(_ fields: String...) throws(ConfigurationError) -> ConfigurationMap {
            let arguments: ConfigurationMap = try plugin.mapOrEmpty("args", fields: fields + ["apiVersion", "kind"])
            let kind = try arguments.text("kind") ?? name + "Args"
            guard kind == name + "Args" else { throw arguments.problem("kind", "takes \(name)Args") }
            return arguments
        }
        switch name {
        case "NodeResourcesFit":
            let arguments = try arguments("scoringStrategy", "ignoredResources", "ignoredResourceGroups")
            notes.ignoredResources = Set(
                try arguments.texts("ignoredResources") + arguments.texts("ignoredResourceGroups"))
            try configureResources(arguments)
        case "NodeResourcesBalancedAllocation":
            let arguments = try arguments("resources")
            guard weights.balancedAllocation > 0 else {
                return notes.warnings.append((plugin.path, "\(name) is disabled, so its arguments have no effect"))
            }
            var names: Set<String> = []
            for resource in try arguments.maps("resources", fields: ["name", "weight"]) {
                names.insert(try resource.text("name") ?? "")
            }
            guard names.isEmpty || names == ["cpu", "memory"] else {
                throw arguments.problem("resources", "takes cpu and memory only")
            }
        case "DefaultPreemption":
            // All nodes are candidates.
            notes.unusedSettings.append(try arguments("minCandidateNodesAbsolute", "minCandidateNodesPercentage").path)
        case FilterPlugin.volumeBinding.name:
            notes.unusedSettings.append(try arguments("bindTimeoutSeconds", "shape").path)
        case "PodTopologySpread": try configureSpread(try arguments("defaultingType", "defaultConstraints"))
        case "InterPodAffinity":
            let preferred = "ignorePreferredTermsOfExistingPods"
            let arguments = try arguments("hardPodAffinityWeight", preferred)
            weights.requiredAffinity = Int32(try arguments.number("hardPodAffinityWeight", in: 0...100) ?? 1)
            if try arguments.flag(preferred) == true { throw arguments.problem(preferred, "takes false only") }
        case "NodeAffinity": try configureAffinity(try arguments("addedAffinity"))
        case FilterPlugin.dynamicResources.name:
            let arguments = try arguments("filterTimeout", "bindingTimeout")
            // The search on a node ends after a number of steps.
            if try arguments.duration("filterTimeout") != nil {
                notes.unusedSettings.append(arguments.path("filterTimeout"))
            }
            try configureDevices(arguments)
        default: notes.warnings.append((plugin.path, "no plugin \"\(name)\" takes arguments, so these have no effect"))
        }
    }

    // MARK: DynamicResources

    private mutating func configureDevices(_ arguments: ConfigurationMap) throws(ConfigurationError) {
        guard let text = try arguments.text("bindingTimeout") else { return }
        do throws(GoDurationError) { devicePreparationMax = try GoDuration(parsing: text).duration } catch {
            throw arguments.problem("bindingTimeout", "takes a duration such as 10m: \(error)")
        }
        if devicePreparationMax < .seconds(1) { throw arguments.problem("bindingTimeout", "must be at least 1 second") }
    }

    // MARK: NodeResourcesFit

    private mutating func configureResources(_ arguments: ConfigurationMap) throws(ConfigurationError) {
        let fields = ["type", "requestedToCapacityRatio", "resources"]
        guard let strategy = try arguments.map("scoringStrategy", fields: fields) else { return }
        let type = try strategy.text("type") ?? ""
        let ratio = try strategy.map("requestedToCapacityRatio", fields: ["shape"])
        switch type {
        case "LeastAllocated": weights.resources.strategy = .leastAllocated
        case "MostAllocated": weights.resources.strategy = .mostAllocated
        case "RequestedToCapacityRatio":
            guard let points = try ratio?.maps("shape", fields: ["utilization", "score"]), !points.isEmpty else {
                throw strategy.problem("requestedToCapacityRatio.shape", "takes at least one point")
            }
            weights.resources.strategy = .requestedToCapacityRatio(try Self.shape(points))
        default:
            throw strategy.problem("type", "takes LeastAllocated, MostAllocated or RequestedToCapacityRatio")
        }
        if ratio != nil, type != "RequestedToCapacityRatio" {
            throw strategy.problem("requestedToCapacityRatio", "needs the type RequestedToCapacityRatio")
        }
        let resources = try strategy.maps("resources", fields: ["name", "weight"])
        if !resources.isEmpty { weights.resources.resources = [] }
        for resource in resources {
            guard let name = try resource.text("name") else { throw resource.problem("name", "is needed") }
            let weight = try resource.number("weight", in: 0...100) ?? 0
            weights.resources.resources.append(.init(name, weight: max(weight, 1)))
        }
    }

    private static func shape(_ points: [ConfigurationMap]) throws(ConfigurationError) -> [ResourceScoring.Point] {
        var shape: [ResourceScoring.Point] = []
        for point in points {
            let utilization = try point.number("utilization", in: 0...100) ?? 0
            // From 0 to 10 in the file.
            let score = try point.number("score", in: 0...10) ?? 0
            if let last = shape.last, last.utilization >= utilization {
                throw point.problem("utilization", "must be larger than that of the point before")
            }
            shape.append(.init(utilization: utilization, score: score * 10))
        }
        return shape
    }

    // MARK: PodTopologySpread

    private mutating func configureSpread(_ arguments: ConfigurationMap) throws(ConfigurationError) {
        let type = try arguments.text("defaultingType") ?? "System"
        // Constraints have no labelSelector here: the pods that count are those of the same controller and services.
        let constraints = try arguments.maps(
            "defaultConstraints",
            fields: [
                "maxSkew", "topologyKey", "whenUnsatisfiable", "minDomains", "nodeAffinityPolicy", "nodeTaintsPolicy",
            ])
        switch type {
        case "System":
            guard constraints.isEmpty else {
                throw arguments.problem("defaultConstraints", "needs defaultingType: List")
            }
        case "List":
            var defaults = DefaultSpread()
            for constraint in constraints {
                let (isRequired, described) = try Self.constraint(constraint)
                if isRequired { defaults.required.append(described) } else { defaults.preferred.append(described) }
            }
            defaultSpread = defaults
        default: throw arguments.problem("defaultingType", "takes System or List")
        }
    }

    private static func constraint(
        _ map: ConfigurationMap
    ) throws(ConfigurationError) -> (isRequired: Bool, SpreadConstraint) {
        guard let key = try map.text("topologyKey"), !key.isEmpty else { throw map.problem("topologyKey", "is needed") }
        guard let skewMax = try map.number("maxSkew", in: 1...Int64(Int32.max)) else {
            throw map.problem("maxSkew", "is needed")
        }
        let action = try map.text("whenUnsatisfiable") ?? ""
        guard ["DoNotSchedule", "ScheduleAnyway"].contains(action) else {
            throw map.problem("whenUnsatisfiable", "takes DoNotSchedule or ScheduleAnyway")
        }
        var constraint = SpreadConstraint(topologyKey: key, skewMax: Int32(skewMax), selector: nil)
        constraint.countsPeers = true
        constraint.domainsMin = Int32(try map.number("minDomains", in: 1...Int64(Int32.max)) ?? 1)
        constraint.honorsNodeAffinity = try isHonored("nodeAffinityPolicy", map) ?? true
        constraint.honorsNodeTaints = try isHonored("nodeTaintsPolicy", map) ?? false
        return (action == "DoNotSchedule", constraint)
    }

    private static func isHonored(_ field: String, _ map: ConfigurationMap) throws(ConfigurationError) -> Bool? {
        guard let text = try map.text(field) else { return nil }
        guard ["Honor", "Ignore"].contains(text) else { throw map.problem(field, "takes Honor or Ignore") }
        return text == "Honor"
    }

    // MARK: NodeAffinity

    private mutating func configureAffinity(_ arguments: ConfigurationMap) throws(ConfigurationError) {
        let (required, preferred) = (
            "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
        )
        guard let affinity = try arguments.map("addedAffinity", fields: [required, preferred]) else { return }
        if let required = try affinity.map(required, fields: ["nodeSelectorTerms"]) {
            var terms: [NodeSelectorTerm] = []
            for term in try required.maps("nodeSelectorTerms", fields: termFields) { terms.append(try Self.term(term)) }
            if terms.isEmpty { throw required.problem("nodeSelectorTerms", "takes at least one term") }
            demand.required = terms
        }
        for preferred in try affinity.maps(preferred, fields: ["weight", "preference"]) {
            let weight = try preferred.number("weight", in: 1...100) ?? 1
            guard let term = try preferred.map("preference", fields: termFields) else {
                throw preferred.problem("preference", "is needed")
            }
            demand.preferred.append(PreferredTerm(weight: Int32(weight), try Self.term(term)))
        }
    }

    private var termFields: [String] { ["matchExpressions", "matchFields"] }

    private static func term(_ map: ConfigurationMap) throws(ConfigurationError) -> NodeSelectorTerm {
        var term = NodeSelectorTerm()
        let fields = ["key", "operator", "values"]
        for expression in try map.maps("matchExpressions", fields: fields) {
            let (key, condition, values) = try requirement(expression)
            term.expressions.append(LabelRequirement(key, condition, values))
        }
        for field in try map.maps("matchFields", fields: fields) {
            let (key, condition, values) = try requirement(field)
            guard key == FieldRequirement.nodeNameField else {
                throw field.problem("key", "takes \(FieldRequirement.nodeNameField)")
            }
            term.fields.append(FieldRequirement(key, condition, values))
        }
        return term
    }

    private static func requirement(
        _ map: ConfigurationMap
    ) throws(ConfigurationError) -> (key: String, LabelRequirement.Operator, values: [String]) {
        guard let key = try map.text("key") else { throw map.problem("key", "is needed") }
        guard let condition = LabelRequirement.Operator(rawValue: try map.text("operator") ?? "") else {
            throw map.problem("operator", "takes In, NotIn, Exists, DoesNotExist, Gt or Lt")
        }
        return (key, condition, try map.texts("values"))
    }
}
