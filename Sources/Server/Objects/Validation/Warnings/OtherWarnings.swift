import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about kinds that have only one or two.
enum OtherWarnings {
    static func node(_ node: CoreV1.Node) -> [Diagnostic] {
        var warnings: [Diagnostic] = []
        if node.spec.configSource != nil {
            warnings.append(Diagnostic(.ignored, at: "spec.configSource", "the feature is removed"))
        }
        if !node.spec.externalID.isEmpty {
            warnings.append(
                Diagnostic(.deprecated, at: "spec.externalID", "this field is deprecated, and is unused by Kubernetes"))
        }
        return warnings + NetworkWarnings.blocks(node.spec.podCIDRs, at: "spec.podCIDRs")
    }

    /// Warns about new finalizers of a custom object whose names others may use too.
    static func finalizers(of new: Message, old: Message?) -> [Diagnostic] {
        let known = Set(old.map { ObjectRules.metadata(of: $0).finalizers } ?? [])
        let added = Set(ObjectRules.metadata(of: new).finalizers).subtracting(known).sorted { $0.precedes($1) }
        return added.flatMap { name -> [Diagnostic] in
            var problems = Syntax.qualifiedName(name)
            if !name.contains("/"), !MetadataChecks.kubernetesFinalizers.contains(name) {
                let path = name.contains(".") ? " including a path (/)" : ""
                problems.append(
                    "prefer a domain-qualified finalizer name\(path) to avoid accidental conflicts "
                        + "with other finalizer writers")
            }
            return problems.map { problem in
                var warning = Diagnostic(.suspicious, at: "metadata.finalizers", "\(name.goQuoted): \(problem)")
                warning.hints.value = name
                return warning
            }
        }
    }

    /// Warns about a quota whose requests exceed its limits.
    static func resourceQuota(_ new: CoreV1.ResourceQuota, old: CoreV1.ResourceQuota?) -> [Diagnostic] {
        guard old == nil else { return [] }
        let hard = new.spec.hard
        return ["cpu", "memory", "storage", "ephemeral-storage"].compactMap { resource in
            let isBare = hard["requests.\(resource)"] == nil && ["cpu", "memory"].contains(resource)
            let name = isBare ? resource : "requests.\(resource)"
            guard let request = hard[name], let limit = hard["limits.\(resource)"],
                request.compare(limit) > 0
            else { return nil }
            return Diagnostic(
                .suspicious, field: "spec.hard[\(name)]",
                text: "ResourceQuota \(name) (\(request.text)) should be less than "
                    + "limits.\(resource) (\(limit.text))")
        }
    }

    static func serviceAccount(
        _ new: CoreV1.ServiceAccount, old: CoreV1.ServiceAccount?
    ) -> [Diagnostic] {
        let annotation = "kubernetes.io/enforce-mountable-secrets"
        guard new.metadata.annotations[annotation] != nil,
            old?.metadata.annotations[annotation] == nil
        else { return [] }
        return [
            Diagnostic(
                .deprecated, at: "metadata.annotations[\(annotation)]",
                "deprecated in v1.32+; prefer separate "
                    + "namespaces to isolate access to mounted secrets")
        ]
    }

    static func resourceSlice(_ slice: ResourceV1.ResourceSlice) -> [Diagnostic] {
        let driver = slice.spec.driver
        guard driver != driver.lowercased() else { return [] }
        return [
            Diagnostic(
                .suspicious, at: "spec.driver",
                "driver names should be lowercase; \(driver.goQuoted) contains "
                    + "uppercase characters")
        ]
    }

    /// Warns about names that are reserved for configurations from files.
    static func staticName(_ object: some MessageView) -> [Diagnostic] {
        guard ObjectRules.metadata(of: object.tree).name.hasSuffix(".static.k8s.io") else { return [] }
        return [
            Diagnostic(
                .suspicious, at: "metadata.name",
                "names ending with \".static.k8s.io\" are reserved for static "
                    + "manifest-based configurations and cannot be managed via the API")
        ]
    }
}
