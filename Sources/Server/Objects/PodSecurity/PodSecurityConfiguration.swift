public import Wire

/// Defaults for namespaces without labels, and exemptions: Kubernetes' PodSecurityConfiguration.
public struct PodSecurityConfiguration: Hashable, Sendable {
    public var defaults = NamespacePolicy()
    /// Users whose requests are not checked.
    public var usernames: TextSet = []
    public var namespaces: Set<String> = []
    public var runtimeClasses: Set<String> = []
    /// The minor version that `latest` stands for. Offline validation sets it to that of its target.
    public var latestMinor: Int = StandardVersion.newestMinor

    public init() {}

    /// Exempted names that no object can have, such as two names that a missing dash has joined.
    public var impossibleExemptions: [(field: String, name: String)] {
        namespaces.sorted().filter { !Syntax.dnsLabel($0).isEmpty }.map { ("exemptions.namespaces", $0) }
            + runtimeClasses.sorted().filter { !Syntax.dnsSubdomain($0).isEmpty }.map {
                ("exemptions.runtimeClasses", $0)
            }
    }

    /// What is wrong with a configuration.
    public struct Problem: Error, Equatable, CustomStringConvertible {
        public let description: String
    }

    /// Reads the configuration's YAML or JSON.
    public init(_ value: Value) throws(Problem) {
        guard case .map(let map) = value else { throw Problem(description: "takes a PodSecurityConfiguration") }
        let versions = ["v1", "v1beta1", "v1alpha1"].map { Value.string("pod-security.admission.config.k8s.io/\($0)") }
        guard map["kind"] == .string("PodSecurityConfiguration"), let version = map["apiVersion"],
            versions.contains(version)
        else {
            throw Problem(description: "takes a PodSecurityConfiguration of pod-security.admission.config.k8s.io/v1")
        }
        for entry in map.entries {
            switch (entry.key, entry.value) {
            case ("kind", _), ("apiVersion", _), (_, .null): break
            case ("defaults", .map(let modes)): try readDefaults(modes)
            case ("exemptions", .map(let exemptions)): try readExemptions(exemptions)
            default: throw Problem(description: "\(entry.key): unknown field, or not a map")
            }
        }
    }

    private mutating func readDefaults(_ modes: ValueMap) throws(Problem) {
        var labels: [String: String] = [:]
        let known = ["enforce", "audit", "warn"].flatMap { [$0, "\($0)-version"] }
        for mode in modes.entries where mode.value != .null || !known.contains(mode.key) {
            guard known.contains(mode.key), case .string(let text) = mode.value else {
                throw Problem(description: "defaults.\(mode.key): unknown field, or not a text")
            }
            if !text.isEmpty { labels[NamespacePolicy.prefix + mode.key] = text }
        }
        // Unlike labels, the configuration has no default of `warn` that follows `enforce`.
        if labels["\(NamespacePolicy.prefix)warn"] == nil {
            labels["\(NamespacePolicy.prefix)warn"] = "privileged"
        }
        let (policy, problems) = NamespacePolicy.of(labels)
        if let first = problems.first {
            let mode = first.label.dropFirst(NamespacePolicy.prefix.count)
            throw Problem(description: "defaults.\(mode): \(first.message), not \"\(first.value)\"")
        }
        defaults = policy
    }

    private mutating func readExemptions(_ exemptions: ValueMap) throws(Problem) {
        for entry in exemptions.entries {
            var seen = TextSet()
            guard case .list(let list) = entry.value == .null ? .list([]) : entry.value else {
                throw Problem(description: "exemptions.\(entry.key): takes a list of names")
            }
            for name in list {
                guard case .string(let name) = name, !name.isEmpty, seen.insert(name).inserted else {
                    throw Problem(description: "exemptions.\(entry.key): takes names, each once")
                }
            }
            let names = Set(list.compactMap { String($0) })
            switch entry.key {
            case "usernames": usernames = seen
            case "namespaces": namespaces = names
            case "runtimeClasses": runtimeClasses = names
            default: throw Problem(description: "exemptions.\(entry.key): unknown field")
            }
        }
    }
}
