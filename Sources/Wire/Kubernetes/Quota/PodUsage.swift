public import Wire

/// What a pod uses of quotas.
enum PodUsage {
    private static let names: Set = [
        "pods", "cpu", "memory", "ephemeral-storage", "requests.cpu", "requests.memory",
        "requests.ephemeral-storage", "limits.cpu", "limits.memory", "limits.ephemeral-storage",
    ]

    static func covers(_ name: String) -> Bool {
        if names.contains(name) || name.hasPrefix("hugepages-") || name.hasPrefix("requests.hugepages-") { return true }
        return isExtendedRequest(name)
    }

    /// Whether a quota limits a resource of a device plugin or a device class.
    static func isExtendedRequest(_ name: String) -> Bool {
        name.hasPrefix("requests.") && isExtended(String(name.trimmingPrefix("requests.")))
    }

    /// Whether a resource belongs to a device plugin or a device class, and not to Kubernetes.
    private static func isExtended(_ name: String) -> Bool {
        name.hasPrefix("deviceclass.resource.kubernetes.io/")
            || name.contains("/") && !name.contains("kubernetes.io/") && !name.hasPrefix("requests.")
    }

    /// A pod that has ended, or should have, uses nothing here.
    static func of(_ pod: CoreV1.Pod, now: Timestamp) -> [String: Quantity] {
        guard !pod.isReleasedFromQuotas(at: now) else { return [:] }
        let wanted = PodAmounts(pod)
        return amounts(requests: wanted.requests, limits: wanted.limits)
    }

    static func isUnchanged(from old: CoreV1.Pod, to new: CoreV1.Pod, now: Timestamp) -> Bool {
        new.spec.tree.equals(old.spec.tree, except: uncounted)
            && new.isReleasedFromQuotas(at: now) == old.isReleasedFromQuotas(at: now)
            && (new.status == old.status || hasWantedAmounts(new) && hasWantedAmounts(old))
    }

    private static let uncounted: FieldNumbers = CoreV1.PodSpec.messageType.fields.reduce(into: FieldNumbers()) {
        if $1.name == "nodeName" { $0.insert($1.number) }
    }

    /// Whether the status reports no other amounts than the spec has, which it does during a resize.
    private static func hasWantedAmounts(_ pod: CoreV1.Pod) -> Bool {
        let spec: CoreV1.PodSpec = pod.spec
        guard spec.resources == nil else { return false }
        let statuses = (pod.status.containerStatuses + pod.status.initContainerStatuses).filter { $0.resources != nil }
        if statuses.isEmpty { return true }
        let wanted = Dictionary((spec.containers + spec.initContainers).map { ($0.name, $0.resources) }) { $1 }
        return statuses.allSatisfy { status in
            status.resources == wanted[status.name]
                && status.tree["allocatedResources"] == status.resources?.tree["requests"]
        }
    }

    /// Returns amounts by the names that quotas have for them.
    private static func amounts(
        requests: [String: Quantity], limits: [String: Quantity]
    ) -> [String: Quantity] {
        var used = ["pods": QuotaUsage.one]
        for (name, amount) in requests {
            if ["cpu", "memory", "ephemeral-storage"].contains(name) || name.hasPrefix("hugepages-") {
                used[name] = amount
                used["requests.\(name)"] = amount
            } else if isExtended(name) {
                used["requests.\(name)"] = amount
            }
        }
        for name in ["cpu", "memory", "ephemeral-storage"] { used["limits.\(name)"] = limits[name] }
        return used
    }
}

extension CoreV1.Pod {
    /// Whether quotas count only the pod's name: it has ended, or its node has not ended it in time.
    public func isReleasedFromQuotas(at now: Timestamp) -> Bool {
        hasEnded || timeInQuotas(at: now).map { $0 < .zero } ?? false
    }

    /// How long quotas go on to count a pod that is being deleted; nil for other pods.
    public func timeInQuotas(at now: Timestamp) -> Duration? {
        guard let deletion = metadata.deletionTimestamp, let grace = metadata.deletionGracePeriodSeconds
        else { return nil }
        return .seconds(grace) - (now - deletion)
    }
}
