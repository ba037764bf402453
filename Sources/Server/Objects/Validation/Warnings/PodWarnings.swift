import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about pods and pod templates.
struct PodWarnings {
    private let spec: CoreV1.PodSpec
    private let annotations: [String: String]
    /// The path of the template with a trailing dot; empty for a pod.
    private let place: String
    private var found: [Diagnostic] = []

    /// Holds for a pod or a template that may have warnings. Others are not looked at.
    static let mayApply: FieldCondition =
        PodAnnotations.mayApply
        || .some(
            "spec",
            .any([
                .has(
                    "affinity", "topologySpreadConstraints", "hostAliases", "overhead", "dnsConfig",
                    "ephemeralContainers"),
                .entry("nodeSelector") { key, _ in NodeLabelWarnings.deprecated[key] != nil },
                .some("volumes.volumeSource", VolumeWarnings.mayApply), .several(["imagePullSecrets"]),
                .some("imagePullSecrets", .lacks("name")), .test("terminationGracePeriodSeconds") { Int($0) ?? 0 < 0 },
                PortWarnings.mayApply,
                .container(
                    .entry("resources.limits", isFractionOfByte) || .entry("resources.requests", isFractionOfByte)
                        || .several(["env"]) && .repeats("env.name")),
            ]))

    /// Holds for an object for which ``ofName(_:usedIn:)`` has a warning.
    static let ofUnusualName: FieldCondition = .test("metadata.name") { !Syntax.dnsLabel(String($0) ?? "").isEmpty }

    @Sendable private static func isFractionOfByte(_ resource: String, _ amount: Value) -> Bool {
        byteResources.contains(resource) && Quantity(amount).map(QuantityWarnings.isFraction) == true
    }

    /// - Parameter template: The path of the template, or nil for a pod.
    static func of(
        _ spec: CoreV1.PodSpec, _ metadata: MetaV1.ObjectMeta, template: String? = nil
    ) -> [Diagnostic] {
        var warnings = PodWarnings(
            spec: spec, annotations: metadata.annotations, place: template.map { "\($0)." } ?? "")
        warnings.collect()
        return warnings.found
    }

    static func of(_ template: CoreV1.PodTemplateSpec, at path: String) -> [Diagnostic] {
        of(template.spec, template.metadata, template: path)
    }

    /// Warnings about a name that becomes part of host names.
    static func ofName(_ name: String, usedIn users: String) -> [Diagnostic] {
        let problems = Syntax.dnsLabel(name)
        guard !problems.isEmpty else { return [] }
        return [
            Diagnostic(
                .suspicious, at: "metadata.name",
                "this is used in \(users), which can result in surprising behavior; "
                    + "a DNS label is recommended: [\(problems.joined(separator: " "))]")
        ]
    }

    private init(spec: CoreV1.PodSpec, annotations: [String: String], place: String) {
        (self.spec, self.annotations, self.place) = (spec, annotations, place)
    }

    private mutating func add(_ field: String, _ text: String, _ cause: Diagnostic.Cause = .suspicious) {
        if found.count < ObjectWarnings.countMax { found.append(Diagnostic(cause, at: place + field, text)) }
    }

    /// Collects the warnings in Kubernetes' order.
    private mutating func collect() {
        nodeLabels()
        spreadConstraints()
        for (key, text) in Self.deprecatedAnnotations where annotations[key] != nil {
            add("metadata.annotations[\(key)]", text, .deprecated)
        }
        found += VolumeWarnings.of(spec.volumes, at: place + "spec.volumes")
        duplicates("spec.hostAliases", "ip", spec.hostAliases.map(\.ip))
        duplicates("spec.imagePullSecrets", "name", spec.imagePullSecrets.map(\.name))
        for (index, secret) in spec.imagePullSecrets.enumerated() where secret.name.isEmpty {
            add("spec.imagePullSecrets[\(index)].name", "invalid empty name \"\"")
        }
        for resource in Self.byteResources {
            found += QuantityWarnings.fraction(
                of: resource, in: spec.tree[PodField.overhead], at: "\(place)spec.overhead")
        }
        seccomp("seccomp.security.alpha.kubernetes.io/pod", spec.securityContext?.seccompProfile)
        let containers = containers
        for container in containers where found.count < ObjectWarnings.countMax && Budget.spend(steps: 10) {
            check(container)
        }
        found += PortWarnings.of(containers)
        if let seconds = spec.terminationGracePeriodSeconds, seconds < 0 {
            add(
                "spec.terminationGracePeriodSeconds",
                "must be >= 0; negative values are invalid and will be treated as 1")
        }
        if let terms = spec.affinity?.podAffinity {
            podAffinity(
                "podAffinity", terms.requiredDuringSchedulingIgnoredDuringExecution,
                terms.preferredDuringSchedulingIgnoredDuringExecution)
        }
        if let terms = spec.affinity?.podAntiAffinity {
            podAffinity(
                "podAntiAffinity", terms.requiredDuringSchedulingIgnoredDuringExecution,
                terms.preferredDuringSchedulingIgnoredDuringExecution)
        }
        for (index, server) in (spec.dnsConfig?.nameservers ?? []).enumerated() {
            found += AddressWarnings.of(server, at: "\(place)spec.dnsConfig.nameservers[\(index)]")
        }
        for (index, alias) in spec.hostAliases.enumerated() {
            found += AddressWarnings.of(alias.ip, at: "\(place)spec.hostAliases[\(index)].ip")
        }
    }

    private static let deprecatedAnnotations = [
        (
            "scheduler.alpha.kubernetes.io/critical-pod",
            "non-functional in v1.16+; use the \"priorityClassName\" field instead"
        ),
        (
            "security.alpha.kubernetes.io/sysctls",
            "non-functional in v1.11+; use the \"sysctls\" field instead"
        ),
        (
            "security.alpha.kubernetes.io/unsafe-sysctls",
            "non-functional in v1.11+; use the \"sysctls\" field instead"
        ),
    ]

    private mutating func duplicates(_ list: String, _ field: String, _ values: [String]) {
        var seen: Set<String> = []
        for (index, value) in values.enumerated() where !seen.insert(value).inserted {
            add("\(list)[\(index)].\(field)", "duplicate \(field) \(value.goQuoted)")
        }
    }

    // MARK: Placement

    private mutating func nodeLabels() {
        for key in spec.nodeSelector.keys.sorted() {
            guard let text = NodeLabelWarnings.deprecated[key] else { continue }
            add("spec.nodeSelector[\(key)]", text, .deprecated)
        }
        guard let affinity = spec.affinity?.nodeAffinity else { return }
        let path = "\(place)spec.affinity.nodeAffinity"
        let required = affinity.requiredDuringSchedulingIgnoredDuringExecution
        for (index, term) in (required?.nodeSelectorTerms ?? []).enumerated() {
            found += NodeLabelWarnings.term(
                term,
                at:
                    "\(path).requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[\(index)]")
        }
        let preferred = affinity.preferredDuringSchedulingIgnoredDuringExecution
        for (index, term) in preferred.enumerated() {
            found += NodeLabelWarnings.term(
                term.preference, checksValues: true,
                at:
                    "\(path).preferredDuringSchedulingIgnoredDuringExecution[\(index)].preference")
        }
    }

    private static let noSelector = "a null labelSelector results in matching no pod"

    private mutating func spreadConstraints() {
        for (index, constraint) in spec.topologySpreadConstraints.enumerated() {
            let path = "spec.topologySpreadConstraints[\(index)]"
            if let text = NodeLabelWarnings.deprecated[constraint.topologyKey] {
                add("\(path).topologyKey", "\(constraint.topologyKey) is \(text)", .deprecated)
            }
            if constraint.labelSelector == nil { add("\(path).labelSelector", Self.noSelector) }
        }
    }

    private mutating func podAffinity(
        _ name: String, _ required: [CoreV1.PodAffinityTerm],
        _ preferred: [CoreV1.WeightedPodAffinityTerm]
    ) {
        let path = "spec.affinity.\(name)"
        for (index, term) in required.enumerated() where term.labelSelector == nil {
            add(
                "\(path).requiredDuringSchedulingIgnoredDuringExecution[\(index)].labelSelector",
                Self.noSelector)
        }
        for (index, term) in preferred.enumerated() where term.podAffinityTerm.labelSelector == nil {
            add(
                "\(path).preferredDuringSchedulingIgnoredDuringExecution[\(index)]"
                    + ".podAffinityTerm.labelSelector", Self.noSelector)
        }
    }

    // MARK: Containers

    private var containers: [PlacedContainer] {
        // Ephemeral containers have the fields of other containers, with the same numbers.
        let ephemeral = spec.ephemeralContainers.map { CoreV1.Container(unchecked: $0.ephemeralContainerCommon.tree) }
        var all: [PlacedContainer] = []
        for (list, containers) in [
            ("initContainers", spec.initContainers), ("containers", spec.containers),
            ("ephemeralContainers", ephemeral),
        ] {
            for (index, container) in containers.enumerated() {
                all.append(PlacedContainer(container: container, template: place, list: list, index: index))
            }
        }
        return all
    }

    private mutating func check(_ placed: PlacedContainer) {
        let container = placed.container
        if !annotations.isEmpty {
            let security = container.securityContext
            seccomp("container.seccomp.security.alpha.kubernetes.io/\(container.name)", security?.seccompProfile)
            appArmor(container.name, security?.appArmorProfile)
        }
        let resources = container.resources.tree
        let (limits, requests) = (resources[ContainerField.limits], resources[ContainerField.requests])
        for resource in Self.byteResources {
            found += QuantityWarnings.fraction(of: resource, in: limits, at: "\(placed.path).resources.limits")
            found += QuantityWarnings.fraction(of: resource, in: requests, at: "\(placed.path).resources.requests")
        }
        environment(container.env, at: placed.path)
    }

    private static let byteResources = ["memory", "ephemeral-storage"]

    /// Warns about a variable that a later one with the same name hides, unless the later one refers to it.
    private mutating func environment(_ variables: [CoreV1.EnvVar], at path: @autoclosure () -> String) {
        guard variables.count > 1 else { return }
        var names: Set<String> = []
        for (index, variable) in variables.enumerated() where !names.insert(variable.name).inserted {
            let reference = "$(\(variable.name))"
            guard Budget.spend(steps: reference.utf8.count * variable.value.utf8.count / 16) else { return }
            let extends =
                variable.valueFrom == nil && variable.value != reference
                && variable.value.contains(reference)
            guard !extends else { continue }
            found.append(
                Diagnostic(
                    .suspicious, at: "\(path()).env[\(index)]",
                    "hides previous definition of "
                        + "\(variable.name.goQuoted), which may be dropped when using apply"))
        }
    }

    // MARK: Annotations that fields replaced

    private mutating func seccomp(_ annotation: String, _ profile: CoreV1.SeccompProfile?) {
        guard profile == nil, annotations[annotation] != nil else { return }
        add(
            "metadata.annotations[\(annotation)]",
            "non-functional in v1.27+; use the \"seccompProfile\" field instead", .deprecated)
    }

    /// Warns unless the annotation and the pod's own profile are equal, or the container has another one. A new pod has
    /// that of the annotation already.
    private mutating func appArmor(_ container: String, _ own: CoreV1.AppArmorProfile?) {
        let key = "container.apparmor.security.beta.kubernetes.io/\(container)"
        guard let annotation = annotations[key], spec.os?.name != "windows" || !place.isEmpty
        else { return }
        let profile = PodAnnotations.appArmorProfile(annotation)
        if let own, own != profile || !place.isEmpty { return }
        if let profile, profile == spec.securityContext?.appArmorProfile { return }
        add(
            "metadata.annotations[\(key)]",
            "deprecated since v1.30; use the \"appArmorProfile\" field instead", .deprecated)
    }
}

/// A container of any sort, and where it is.
struct PlacedContainer {
    let container: CoreV1.Container
    /// The path of the template with a trailing dot; empty for a pod.
    let template: String
    let list: String
    let index: Int

    var path: String { "\(template)spec.\(list)[\(index)]" }
}
