public import Wire

/// What a quota demands of the objects that it counts, besides its limits.
public enum QuotaRequirements {
    /// Amounts of these must be set by every container if a quota limits them.
    private static let required: [String: (field: String, resource: String)] = [
        "cpu": ("requests", "cpu"), "requests.cpu": ("requests", "cpu"), "limits.cpu": ("limits", "cpu"),
        "memory": ("requests", "memory"), "requests.memory": ("requests", "memory"),
        "limits.memory": ("limits", "memory"),
    ]

    /// Returns whether a write needs the permission of quotas. Others only change what is used.
    public static func concern(_ new: Message, old: Message?, subresource: String?) -> Bool {
        guard let old else { return subresource == nil }
        if let pod = CoreV1.Pod(new), let before = CoreV1.Pod(old) {
            return subresource == "resize" || subresource == nil && pod.hasDeadline != before.hasDeadline
        }
        guard subresource == nil else { return false }
        return [
            CoreV1.Service.messageType, CoreV1.PersistentVolumeClaim.messageType,
            ResourceV1.ResourceClaim.messageType,
        ].contains(new.type)
    }

    /// Returns why a quota refuses an object whatever is left of the quota; nil if it does not.
    public static func refusal(of object: Message, by quota: CoreV1.ResourceQuota) -> String? {
        let status = quota.status
        let names = status.hard.keys.filter { QuotaUsage.covers($0, for: object.type) }
            .sorted { $0.precedes($1) }
        guard !names.isEmpty, quota.includes(object) else { return nil }
        if let pod = CoreV1.Pod(object), let missing = missing(in: pod, of: names) {
            return "failed quota: \(quota.metadata.name): must specify \(missing)"
        }
        let used = status.used
        guard names.contains(where: { used[$0] == nil }) else { return nil }
        return "status unknown for quota: \(quota.metadata.name), resources: \(names.joined(separator: ","))"
    }

    /// Returns the resources that containers have to set, with the names of these containers.
    private static func missing(in pod: CoreV1.Pod, of names: [String]) -> String? {
        let own = pod.spec.resources.map { Array($0.requests.keys) + $0.limits.keys } ?? []
        guard !own.contains(where: PodAmounts.isOfPods) else { return nil }
        let containers = pod.spec.containers + pod.spec.initContainers
        let missing = names.compactMap { name -> String? in
            guard let (field, resource) = required[name] else { return nil }
            let without = containers.filter { container in
                guard case .map(let amounts)? = container.resources.tree[field] else { return true }
                return amounts[resource] == nil
            }
            if without.isEmpty { return nil }
            return "\(name) for: \(Set(without.map(\.name)).sorted { $0.precedes($1) }.joined(separator: ","))"
        }
        return missing.isEmpty ? nil : missing.joined(separator: "; ")
    }
}
