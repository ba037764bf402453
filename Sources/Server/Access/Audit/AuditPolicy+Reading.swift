import APIErrors
public import Wire

/// Why a file is no policy.
public struct AuditPolicyError: Error, CustomStringConvertible {
    public let description: String
}

extension AuditPolicy {
    private static let policyFields: Set = [
        "apiVersion", "kind", "metadata", "omitManagedFields", "omitStages", "rules",
    ]

    /// Reads a policy.
    ///
    /// - Throws: All that is wrong with it, with Kubernetes' messages.
    public init(_ document: Value) throws(AuditPolicyError) {
        guard case .map(let fields) = document else { throw AuditPolicyError(description: "takes a Policy") }
        let (version, kind) = (fields["apiVersion"]?.asString ?? "", fields["kind"]?.asString ?? "")
        guard version == "audit.k8s.io/v1", kind == "Policy" || kind.isEmpty else {
            throw AuditPolicyError(
                description: "no kind \(kind.quoted) is registered for version \(version.quoted); "
                    + "takes a Policy of audit.k8s.io/v1")
        }
        var reader = PolicyReader()
        reader.checkFields(fields, known: Self.policyFields, at: "")
        var common = Decision()
        common.omittedStages = reader.stages(fields["omitStages"], at: "omitStages")
        common.omitsManagedFields = reader.bool(fields["omitManagedFields"], at: "omitManagedFields") ?? false
        let rules: [Rule] = reader.maps(fields["rules"], at: "rules").enumerated().map { index, rule in
            reader.rule(rule, common, at: "rules[\(index)]")
        }
        guard reader.problems.isEmpty else {
            let problems = reader.problems
            throw AuditPolicyError(
                description: problems.count == 1 ? problems[0] : "[\(problems.joined(separator: ", "))]")
        }
        guard !rules.isEmpty else { throw AuditPolicyError(description: "loaded illegal policy with 0 rules") }
        self.rules = RuleIndex(rules)
        unknownFields = reader.unknownFields
    }
}

/// Reads the parts of a policy, and collects what is wrong with them.
private struct PolicyReader {
    var problems: [String] = []
    var unknownFields: [String] = []

    private static let ruleFields: Set = [
        "level", "namespaces", "nonResourceURLs", "omitManagedFields", "omitStages", "resources", "userGroups",
        "users", "verbs",
    ]
    private static let resourceFields: Set = ["group", "resourceNames", "resources"]

    mutating func rule(_ fields: ValueMap, _ common: AuditPolicy.Decision, at path: String) -> AuditPolicy.Rule {
        checkFields(fields, known: Self.ruleFields, at: path)
        var rule = AuditPolicy.Rule()
        rule.decision.level = level(fields["level"], at: "\(path).level")
        rule.users = strings(fields["users"], at: "\(path).users")
        rule.userGroups = strings(fields["userGroups"], at: "\(path).userGroups")
        rule.verbs = strings(fields["verbs"], at: "\(path).verbs")
        rule.namespaces = strings(fields["namespaces"], at: "\(path).namespaces")
        rule.nonResourceURLs = paths(fields["nonResourceURLs"], at: "\(path).nonResourceURLs")
        rule.resources = maps(fields["resources"], at: "\(path).resources").map { resources($0, at: path) }
        let omitted = common.omittedStages + stages(fields["omitStages"], at: "\(path).omitStages")
        rule.decision.omittedStages = AuditPolicy.Stage.allCases.filter { omitted.contains($0) }
        rule.decision.omitsManagedFields =
            bool(fields["omitManagedFields"], at: "\(path).omitManagedFields") ?? common.omitsManagedFields
        if !rule.nonResourceURLs.isEmpty, !rule.resources.isEmpty || !rule.namespaces.isEmpty {
            refuse(
                "\(path).nonResourceURLs", rule.nonResourceURLs.quoted,
                "rules cannot apply to both regular resources and non-resource URLs")
        }
        return rule
    }

    private mutating func level(_ value: Value?, at path: String) -> AuditPolicy.Level {
        let name = string(value, at: path)
        if let level = AuditPolicy.Level(rawValue: name) { return level }
        let known = AuditPolicy.Level.allCases.map(\.rawValue.quoted).joined(separator: ", ")
        problems.append(
            name.isEmpty
                ? "\(path): Required value"
                : "\(path): Unsupported value: \(name.quoted): supported values: \(known)")
        return .none
    }

    private mutating func paths(_ value: Value?, at path: String) -> [String] {
        let patterns = strings(value, at: path)
        for (index, pattern) in patterns.enumerated() where pattern != "*" {
            if !pattern.hasPrefix("/") {
                refuse("\(path)[\(index)]", pattern.quoted, "non-resource URL rules must begin with a '/' character")
            }
            if pattern.dropLast().contains("*") {
                refuse(
                    "\(path)[\(index)]", pattern.quoted,
                    "non-resource URL wildcards '*' must be the final character of the rule")
            }
        }
        return patterns
    }

    private mutating func resources(_ fields: ValueMap, at rule: String) -> AuditPolicy.GroupResources {
        let path = "\(rule).resources"
        checkFields(fields, known: Self.resourceFields, at: path)
        let found = AuditPolicy.GroupResources(
            group: string(fields["group"], at: "\(path).group"),
            resources: strings(fields["resources"], at: "\(path).resources").map { AuditPolicy.ResourcePattern($0) },
            names: strings(fields["resourceNames"], at: "\(path).resourceNames"))
        if !found.group.isEmpty, found.group != "*" {
            let errors = Syntax.dnsSubdomain(found.group)
            if !errors.isEmpty { refuse("\(path).group", found.group.quoted, errors.joined(separator: ",")) }
        }
        if !found.names.isEmpty, found.resources.isEmpty {
            refuse(
                "\(path).resourceNames", found.names.quoted, "using resourceNames requires at least one resource")
        }
        return found
    }

    mutating func stages(_ value: Value?, at path: String) -> [AuditPolicy.Stage] {
        strings(value, at: path).enumerated().compactMap { index, name in
            if let stage = AuditPolicy.Stage(rawValue: name) { return stage }
            let known = AuditPolicy.Stage.allCases.map(\.rawValue).joined(separator: ",")
            refuse("\(path)[\(index)]", name.quoted, "allowed stages are \(known)")
            return nil
        }
    }

    // MARK: Types

    mutating func checkFields(_ fields: ValueMap, known: Set<String>, at path: String) {
        unknownFields += fields.entries.map(\.key).filter { !known.contains($0) }
            .map { path.isEmpty ? $0 : "\(path).\($0)" }
    }

    mutating func bool(_ value: Value?, at path: String) -> Bool? {
        switch value {
        case nil, .null: return nil
        case .bool(let bool): return bool
        default:
            problems.append("\(path): takes true or false")
            return nil
        }
    }

    private mutating func string(_ value: Value?, at path: String) -> String {
        switch value {
        case nil, .null: return ""
        case .string(let text): return text
        default:
            problems.append("\(path): takes a text")
            return ""
        }
    }

    private mutating func list(_ value: Value?, at path: String) -> [Value] {
        switch value {
        case nil, .null: return []
        case .list(let list): return list
        default:
            problems.append("\(path): takes a list")
            return []
        }
    }

    private mutating func strings(_ value: Value?, at path: String) -> [String] {
        list(value, at: path).enumerated().map { string($1, at: "\(path)[\($0)]") }
    }

    mutating func maps(_ value: Value?, at path: String) -> [ValueMap] {
        list(value, at: path).enumerated().map { index, element in
            if case .map(let fields) = element { return fields }
            problems.append("\(path)[\(index)]: takes a map")
            return ValueMap()
        }
    }

    private mutating func refuse(_ path: String, _ value: String, _ why: String) {
        problems.append("\(path): Invalid value: \(value): \(why)")
    }
}

extension [String] {
    fileprivate var quoted: String { "[\(map(\.quoted).joined(separator: ","))]" }
}
