public import Wire

extension CoreV1.ResourceQuota {
    /// Whether an object is in all scopes of the quota.
    public func includes(_ object: Message) -> Bool {
        // A scope can be repeated, and some read all containers.
        let requirements = scopeRequirements
        return (requirements.count > 8 ? Array(Set(requirements)) : requirements).allSatisfy { $0.includes(object) }
    }

    var scopeRequirements: [CoreV1.ScopedResourceSelectorRequirement] {
        let scopes = spec.scopes.map { scope in
            CoreV1.ScopedResourceSelectorRequirement { ($0.scopeName, $0.operator) = (scope, "Exists") }
        }
        return scopes + (spec.scopeSelector?.matchExpressions ?? [])
    }
}

extension CoreV1.ScopedResourceSelectorRequirement {
    func includes(_ object: Message) -> Bool {
        if let pod = CoreV1.Pod(object) { return includes(pod) }
        guard scopeName == "VolumeAttributesClass", let claim = CoreV1.PersistentVolumeClaim(object)
        else { return false }
        return selects(claim.attributesClasses)
    }

    private func includes(_ pod: CoreV1.Pod) -> Bool {
        switch scopeName {
        case "Terminating": pod.hasDeadline
        case "NotTerminating": !pod.hasDeadline
        case "BestEffort": QualityOfService.of(pod.spec) == .bestEffort
        case "NotBestEffort": QualityOfService.of(pod.spec) != .bestEffort
        case "PriorityClass": selects(Set([pod.spec.priorityClassName].filter { !$0.isEmpty }))
        case "CrossNamespacePodAffinity": pod.spec.affinity?.isCrossNamespace ?? false
        default: false
        }
    }

    /// Whether one of the names fits, as a label would. Without names, there is no label.
    private func selects(_ names: Set<String>) -> Bool {
        switch `operator` {
        case "Exists": !names.isEmpty
        case "DoesNotExist": names.isEmpty
        case "In": !names.isDisjoint(with: values)
        case "NotIn": names.isEmpty || !names.isSubset(of: values)
        default: false
        }
    }
}

extension CoreV1.Pod {
    /// Whether the pod ends by itself after a time.
    var hasDeadline: Bool { (spec.activeDeadlineSeconds ?? -1) >= 0 }
}

extension CoreV1.PersistentVolumeClaim {
    /// The classes that the claim has, wants, or is about to get.
    fileprivate var attributesClasses: Set<String> {
        let names = [
            spec.volumeAttributesClassName, status.currentVolumeAttributesClassName,
            status.modifyVolumeStatus?.targetVolumeAttributesClassName,
        ]
        return Set(names.compactMap { $0 }.filter { !$0.isEmpty })
    }
}

extension CoreV1.Affinity {
    /// Whether a term names other namespaces.
    fileprivate var isCrossNamespace: Bool {
        var terms: [CoreV1.PodAffinityTerm] = []
        if let near = podAffinity {
            terms += near.requiredDuringSchedulingIgnoredDuringExecution
            terms += near.preferredDuringSchedulingIgnoredDuringExecution.map(\.podAffinityTerm)
        }
        if let far = podAntiAffinity {
            terms += far.requiredDuringSchedulingIgnoredDuringExecution
            terms += far.preferredDuringSchedulingIgnoredDuringExecution.map(\.podAffinityTerm)
        }
        return terms.contains { !$0.namespaces.isEmpty || $0.namespaceSelector != nil }
    }
}
