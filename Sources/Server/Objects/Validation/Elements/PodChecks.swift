internal import Kubernetes
internal import Wire

/// Checks of pods and pod templates.
enum PodChecks {
    static let tables: [TypeChecks] = [
        checks(
            CoreV1.PodTemplateSpec.self, .rule { (_: CoreV1.PodTemplateSpec, errors) in errors.pod.name = nil },
            .field("metadata", MetadataChecks.template),
            .guarded(
                PodAnnotations.mayApply,
                .rule { (template: CoreV1.PodTemplateSpec, errors) in
                    errors.at("annotations") { PodAnnotations.check(template.metadata, template.spec, &$0) }
                }),
            .each("spec"),
            .guarded(
                PodAnnotations.mayApply,
                .rule { (template: CoreV1.PodTemplateSpec, errors) in
                    PodAnnotations.compareWithFields(template.metadata, template.spec, &errors)
                }),
            .rule { (template: CoreV1.PodTemplateSpec, errors) in
                guard template.spec.tree[PodField.ephemeralContainers] != nil else { return }
                errors.forbidden("spec.ephemeralContainers", "ephemeral containers not allowed in pod template")
            }),
        checks(
            CoreV1.PodSpec.self,
            .rule(PodContext.enter), VolumeChecks.volumes, .rule(deviceClaims, if: "resourceClaims"),
            ContainerLists.all, .rule(PodResources.check, if: "overhead", "resources"),
            .rule(hostNetwork, if: "hostNetwork"),
            .oneOf("restartPolicy", "Always", "OnFailure", "Never", isRequired: true),
            .oneOf(
                "dnsPolicy", "ClusterFirstWithHostNet", "ClusterFirst", "Default", "None",
                isRequired: true),
            .labels("nodeSelector"), .each("securityContext"),
            .rule(PodSecurityChecks.host, if: "shareProcessNamespace", "securityContext.sysctls", "hostUsers"),
            .each("affinity"), .guarded(.has("dnsConfig") || .equals("dnsPolicy", "None"), .rule(dns)),
            .each("readinessGates"), .rule(schedulingGates, if: "schedulingGates"),
            .rule(schedulingGroup, if: "schedulingGroup"),
            .rule(PlacementChecks.spreading, if: "topologySpreadConstraints"),
            .rule(hostnameOverride, if: "hostnameOverride"),
            .form("serviceAccountName", Syntax.dnsSubdomain),
            .form("nodeName", Syntax.dnsSubdomain),
            .within("activeDeadlineSeconds", 1...Int(Int32.max)),
            .form("hostname", Syntax.dnsLabel), .form("subdomain", Syntax.dnsLabel),
            .each("tolerations", "hostAliases"),
            .form("priorityClassName", Syntax.dnsSubdomain),
            .form("runtimeClassName", Syntax.dnsSubdomain),
            .oneOf("preemptionPolicy", "PreemptLowerPriority", "Never"),
            .guarded(
                .has("os", "securityContext.windowsOptions") || .container(.has("securityContext.windowsOptions")),
                .rule(OperatingSystemChecks.check)),
            .guarded(.container(.has("env.valueFrom.fileKeyRef")), .rule(fileVolumes))),
        checks(
            CoreV1.PodReadinessGate.self,
            .rule { (gate: CoreV1.PodReadinessGate, errors) in
                errors.invalid(
                    "conditionType", gate.conditionType,
                    Syntax.qualifiedName(gate.conditionType))
            }),
        checks(
            CoreV1.HostAlias.self,
            .rule { (alias: CoreV1.HostAlias, errors) in
                errors.address("ip", alias.ip)
                errors.each("hostnames", of: alias.hostnames) { errors, name in
                    errors.invalid(nil, name, Syntax.dnsSubdomain(name))
                }
            }),
    ]

    // MARK: Resource claims

    @Sendable private static func deviceClaims(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        errors.each("resourceClaims", of: spec.resourceClaims) { errors, claim in
            if claim.name.isEmpty {
                errors.required("name")
            } else if errors.pod.deviceClaims.contains(claim.name) {
                errors.duplicate("name", claim.name)
            } else {
                errors.invalid("name", claim.name, Syntax.dnsLabel(claim.name))
                errors.pod.deviceClaims.insert(claim.name)
            }
            switch (claim.resourceClaimName, claim.resourceClaimTemplateName) {
            case (.some, .some):
                errors.invalid(
                    nil, InternalValue(claim),
                    "at most one of `resourceClaimName` or "
                        + "`resourceClaimTemplateName` may be specified")
            case (nil, nil):
                errors.invalid(
                    nil, InternalValue(claim),
                    "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`")
            default: break
            }
            for (field, name) in [
                ("resourceClaimName", claim.resourceClaimName),
                ("resourceClaimTemplateName", claim.resourceClaimTemplateName),
            ] {
                if let name { errors.invalid(field, name, Syntax.dnsSubdomain(name)) }
            }
        }
    }

    // MARK: Network and names

    @Sendable private static func hostNetwork(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        guard spec.tree[PodField.hostNetwork] == .bool(true) else { return }
        let isPod = errors.pod.name != nil
        errors.each("containers", of: spec.containers) { errors, container in
            errors.each("ports", of: container.ports) { errors, port in
                if isPod || port.hostPort != 0, port.hostPort != port.containerPort {
                    errors.invalid(
                        "hostPort", port.hostPort,
                        "must match `containerPort` when `hostNetwork` is true")
                }
            }
        }
    }

    private static let searchesMax = 32
    private static let searchCharactersMax = 2048

    @Sendable private static func dns(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        guard let config = spec.dnsConfig else {
            if spec.dnsPolicy == "None" {
                errors.required(
                    "dnsConfig",
                    "must provide `dnsConfig` when `dnsPolicy` is None")
            }
            return
        }
        if spec.dnsPolicy == "None", config.nameservers.isEmpty {
            return errors.required(
                "dnsConfig.nameservers",
                "must provide at least one DNS nameserver when `dnsPolicy` is None")
        }
        errors.at("dnsConfig") { errors in
            if config.nameservers.count > 3 {
                errors.invalid(
                    "nameservers", JSONValue(config.nameservers.value),
                    "must not have more than 3 nameservers")
            }
            errors.each("nameservers", of: config.nameservers) { $0.address(nil, $1) }
            let searches = config.searches
            if searches.count > searchesMax {
                errors.invalid(
                    "searches", JSONValue(searches.value),
                    "must not have more than \(searchesMax) search paths")
            }
            if searches.reduce(searches.count - 1, { $0 + $1.utf8.count }) > searchCharactersMax {
                errors.invalid(
                    "searches", JSONValue(searches.value),
                    "must not have more than "
                        + "\(searchCharactersMax) characters (including spaces) in the search list")
            }
            errors.each("searches", of: searches) { errors, search in
                if search == "." { return }
                let name = search.hasSuffix(".") ? String(search.dropLast()) : search
                errors.invalid(nil, name, Syntax.dnsSubdomainWithUnderscore(name))
            }
            errors.each("options", of: config.options) { errors, option in
                if option.name.isEmpty { errors.required(nil, "must not be empty") }
            }
        }
    }

    @Sendable private static func hostnameOverride(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        guard let name: String = spec.tree.optional(PodField.hostnameOverride) else { return }
        if spec.setHostnameAsFQDN == true {
            return errors.forbidden("hostnameOverride", "may not be specified when setHostnameAsFQDN is true")
        }
        if spec.hostNetwork {
            return errors.forbidden("hostnameOverride", "may not be specified when hostNetwork is true")
        }
        if name.utf8.count > 64 { errors.tooLong("hostnameOverride", bytesMax: 64) }
        errors.invalid("hostnameOverride", name, Syntax.dnsSubdomain(name))
    }

    @Sendable private static func schedulingGates(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        var names: Set<String> = []
        errors.each("schedulingGates", of: spec.schedulingGates) { errors, gate in
            errors.invalid(nil, gate.name, Syntax.qualifiedName(gate.name))
            if !names.insert(gate.name).inserted { errors.duplicate(nil, gate.name) }
        }
    }

    @Sendable private static func schedulingGroup(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        guard errors.context.optionalAPIs.hasPodGroups, let group = spec.schedulingGroup else { return }
        errors.at("schedulingGroup") { errors in
            guard let name = group.podGroupName else {
                return errors.invalid("podGroupName", JSONValue(nil as Value?), "must specify one of: `podGroupName`")
            }
            errors.invalid("podGroupName", name, Syntax.dnsSubdomain(name))
        }
    }

    /// Checks that variables from a file use a volume that containers can write.
    @Sendable private static func fileVolumes(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let volumes = spec.volumes.indexed(by: \.name)
        errors.eachContainer(of: spec, where: ContainerField.env) { errors, container in
            errors.each("env", of: container.env) { errors, variable in
                guard let name = variable.valueFrom?.fileKeyRef?.volumeName else { return }
                let path = "valueFrom.fileKeyRef.volumeName"
                guard let volume = volumes[name] else {
                    return errors.notFound(path, name)
                }
                if volume.volumeSource.emptyDir == nil {
                    errors.invalid(path, name, "referenced volume must be of type emptyDir")
                }
            }
        }
    }
}

extension ErrorCollector {
    private static let lists = [
        ("initContainers", PodField.initContainers), ("containers", PodField.containers),
        ("ephemeralContainers", PodField.ephemeralContainers),
    ]

    /// Runs `body` for each container of any type in which a field is set.
    mutating func eachContainer(
        of spec: CoreV1.PodSpec, where number: Int,
        _ body: (inout ErrorCollector, CoreV1.Container) -> Void
    ) {
        for (name, list) in Self.lists {
            guard case .list(let containers)? = spec.tree[list] else { continue }
            for (index, element) in containers.enumerated() {
                guard case .message(var container) = element else { continue }
                if list == PodField.ephemeralContainers {
                    // Ephemeral containers have the fields of other containers, with the same numbers.
                    container = CoreV1.EphemeralContainer(unchecked: container).ephemeralContainerCommon.tree
                }
                guard container[number] != nil else { continue }
                at(name) { errors in
                    errors.at(index) { body(&$0, CoreV1.Container(unchecked: container)) }
                }
            }
        }
    }
}

extension FieldCondition {
    /// A container of any type in a pod's spec meets a condition.
    static func container(_ condition: FieldCondition) -> FieldCondition {
        .any(
            ["containers", "initContainers", "ephemeralContainers.ephemeralContainerCommon"].map {
                .some($0, condition)
            })
    }
}
