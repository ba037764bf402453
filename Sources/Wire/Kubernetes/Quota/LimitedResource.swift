public import Wire

/// A resource that objects may only use if a quota of their namespace limits it.
public struct LimitedResource: Hashable, Sendable {
    /// The objects that use it, such as `pods`.
    let group: String
    let resource: String
    /// Parts of the names that quotas have for it.
    let nameParts: [String]
    /// Objects in these scopes need a quota for the same scope.
    let scopes: [CoreV1.ScopedResourceSelectorRequirement]

    /// Reads a ResourceQuotaConfiguration.
    public static func all(of file: Value) throws(ConfigurationError) -> [LimitedResource] {
        let file = try ConfigurationMap(
            file: file, kind: "ResourceQuotaConfiguration", versions: ["v1"], fields: ["limitedResources"])
        var all: [LimitedResource] = []
        for entry in try file.maps(
            "limitedResources", fields: ["apiGroup", "resource", "matchContains", "matchScopes"])
        {
            guard let resource = try entry.text("resource"), !resource.isEmpty else {
                throw entry.problem("resource", "Required value")
            }
            var scopes: [CoreV1.ScopedResourceSelectorRequirement] = []
            for scope in try entry.maps("matchScopes", fields: ["scopeName", "operator", "values"]) {
                let (name, verb) = (try scope.text("scopeName") ?? "", try scope.text("operator") ?? "")
                let values = try scope.texts("values")
                scopes.append(
                    CoreV1.ScopedResourceSelectorRequirement {
                        ($0.scopeName, $0.operator, $0.values) = (name, verb, values)
                    })
            }
            all.append(
                LimitedResource(
                    group: try entry.text("apiGroup") ?? "", resource: resource,
                    nameParts: try entry.texts("matchContains"), scopes: scopes))
        }
        return all
    }

    /// Why an object is refused.
    public enum Refusal: Error, Hashable {
        /// No quota limits these resources.
        case resources(String)
        /// No quota has these scopes.
        case scopes(String)
    }

    /// Returns why an object needs a quota that its namespace does not have; nil if it needs none.
    ///
    /// - Parameter quotas: Of the object's namespace.
    public static func refusal(
        of new: Message, old: Message?, limits: [LimitedResource], quotas: [CoreV1.ResourceQuota], now: Timestamp
    ) -> Refusal? {
        let covering = quotas.filter { quota in
            quota.includes(new) && quota.status.hard.keys.contains { QuotaUsage.covers($0, for: new.type) }
        }
        let used = QuotaUsage.of(new, now: now).filter { $0.value.sign > 0 }
        if let old, covering.allSatisfy({ $0.includes(old) }) {
            let before = QuotaUsage.of(old, now: now)
            guard used.contains(where: { $0.value.compare(before[$0.key] ?? .zero) > 0 }) else { return nil }
        }
        let parts = limits.filter { $0.resource == new.type.resource?.name && $0.group == new.type.group }
            .flatMap(\.nameParts)
        let covered = Set(covering.flatMap { $0.status.hard.keys })
        let uncovered = used.keys.filter { name in
            parts.contains { name.contains($0) } && !covered.contains(name)
        }
        guard uncovered.isEmpty else {
            return .resources(uncovered.sorted { $0.precedes($1) }.joined(separator: ","))
        }
        let names = Set(quotas.flatMap(\.scopeRequirements).filter { $0.includes(new) }.map(\.scopeName))
        let missing = limits.flatMap(\.scopes).filter { $0.includes(new) && !names.contains($0.scopeName) }
        if missing.isEmpty { return nil }
        let texts = missing.map { "{\($0.scopeName) \($0.operator) [\($0.values.joined(separator: " "))]}" }
        return .scopes("[\(texts.joined(separator: " "))]")
    }
}
