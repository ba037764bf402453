internal import Kubernetes
internal import Wire

/// Checks of a pod's lists of containers: conflicts between containers, and fields that some lists do not allow.
enum ContainerLists {
    /// The checks of a pod's spec.
    static let all: Check = .all(
        .required("containers"),
        .inside(
            "containers", .own,
            .rule { (container: CoreV1.Container, errors) in
                if !errors.pod.containerNames.insert(container.name).inserted {
                    errors.duplicate("name", container.name)
                }
            }, HandlerChecks.handlers, restartRules),
        .message(if: "containers.ports.hostPort") { spec, errors in
            errors.at("containers") { hostPorts(of: list(spec[PodField.containers]), &$0) }
        }, initContainers, .rule(ephemeralContainers, if: "ephemeralContainers"))

    // MARK: Init containers

    private static let isSidecar: FieldCondition = .equals("restartPolicy", "Always")

    private static let initContainers: Check = .all(
        .inside(
            "initContainers", .own, restartRules,
            .rule { (container: CoreV1.Container, errors) in
                let name: String = container.name
                if !errors.pod.containerNames.insert(name).inserted, !name.isEmpty { errors.duplicate("name", name) }
            }, .when(isSidecar, HandlerChecks.handlers),
            .when(!isSidecar, .message(body: onlyForSidecars))),
        .message(if: "initContainers.ports.hostPort") { spec, errors in
            // Init containers run one after the other, so each is compared only with itself.
            for container in list(spec[PodField.initContainers]) {
                errors.at("initContainers") { hostPorts(of: [container], &$0) }
            }
        })

    private static let sidecarFields = [
        ("lifecycle", ContainerField.lifecycle), ("livenessProbe", ContainerField.livenessProbe),
        ("readinessProbe", ContainerField.readinessProbe), ("startupProbe", ContainerField.startupProbe),
    ]

    @Sendable private static func onlyForSidecars(_ container: Message, _ errors: inout ErrorCollector) {
        for (name, number) in sidecarFields where container[number] != nil {
            errors.forbidden(name, "may not be set for init containers without restartPolicy=Always")
        }
        guard container[ContainerField.resizePolicy] != nil else { return }
        errors.each("resizePolicy", of: CoreV1.Container(unchecked: container).resizePolicy) { errors, policy in
            guard policy.restartPolicy == "RestartContainer" else { return }
            errors.invalid(
                "restartPolicy", policy.restartPolicy,
                "must not be set to 'RestartContainer' for non-sidecar initContainers")
        }
    }

    // MARK: Ephemeral containers

    private static let notForEphemeral: Set<String> = [
        "ports", "resources", "resizePolicy", "restartPolicy", "restartPolicyRules",
        "livenessProbe", "readinessProbe", "startupProbe", "lifecycle",
    ]

    @Sendable private static func ephemeralContainers(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let others = Set(names(in: spec.tree[PodField.containers]) + names(in: spec.tree[PodField.initContainers]))
        var names = others
        let detail = "cannot be set for an Ephemeral Container"
        errors.each("ephemeralContainers", of: spec.ephemeralContainers) { errors, container in
            let common = container.ephemeralContainerCommon
            ObjectRules.check(common.tree, &errors)
            image(common.image, &errors)
            if !names.insert(common.name).inserted { errors.duplicate("name", common.name) }
            let target = container.targetContainerName
            if !target.isEmpty, !others.contains(target) { errors.notFound("targetContainerName", target) }
            for field in common.tree.type.fields where notForEphemeral.contains(field.name) {
                if let value = common.tree[field.number], !value.isZero || field.presence == .optional {
                    errors.forbidden(field.name, detail)
                }
            }
            errors.each("volumeMounts", of: common.volumeMounts) { errors, mount in
                if !mount.subPath.isEmpty { errors.forbidden("subPath", detail) }
                if !mount.subPathExpr.isEmpty { errors.forbidden("subPathExpr", detail) }
            }
        }
    }

    // MARK: Shared parts

    private static func list(_ value: Value?) -> [Value] { value?.asList ?? [] }

    private static func names(in containers: Value?) -> [String] {
        list(containers).compactMap { element in
            guard case .message(let container) = element else { return nil }
            return container.get(ContainerField.name)
        }
    }

    /// Checks that no host port is used twice.
    private static func hostPorts(of containers: [Value], _ errors: inout ErrorCollector) {
        var taken: Set<String> = []
        errors.messages(containers) { errors, container in
            guard case .list(let ports)? = container[ContainerField.ports],
                ports.contains(where: hasHostPort)
            else { return }
            errors.each("ports", of: CoreV1.Container(unchecked: container).ports) { errors, port in
                guard port.hostPort != 0 else { return }
                let key = "\(port.protocol)/\(port.hostIP)/\(port.hostPort)"
                if !taken.insert(key).inserted { errors.duplicate("hostPort", key) }
            }
        }
    }

    private static func hasHostPort(_ port: Value) -> Bool {
        guard case .message(let port) = port else { return false }
        return port[ContainerField.hostPort] != nil
    }

    /// Checks the restart policy and rules of a container that override the pod's policy.
    private static let restartRules: Check = .message(if: "restartPolicy", "restartPolicyRules") { container, errors in
        let policy: String? = container.optional(ContainerField.restartPolicy)
        if let policy {
            errors.oneOf(["Always", "Never", "OnFailure"], "restartPolicy", policy)
        } else if container["restartPolicyRules"] != nil {
            errors.required("restartPolicy", "must specify restartPolicy when restart rules are used")
        }
        let rules = CoreV1.Container(unchecked: container).restartPolicyRules
        if rules.isEmpty { return }
        if rules.count > 20 { errors.tooMany("restartPolicyRules", count: rules.count, countMax: 20) }
        let restartsAll = errors.context.optionalAPIs.features.has(.restartAllContainersOnContainerExits)
        errors.each("restartPolicyRules", of: rules) { errors, rule in
            errors.oneOf(["Restart"] + (restartsAll ? ["RestartAllContainers"] : []), "action", rule.action)
            guard let codes = rule.exitCodes else {
                return errors.required("exitCodes", "must be specified")
            }
            errors.oneOf(["In", "NotIn"], "exitCodes.operator", codes.operator)
            if codes.values.count > 255 {
                errors.tooMany("exitCodes.values", count: codes.values.count, countMax: 255)
            }
        }
    }

    /// Checks that images of a pod have no surrounding white space. Templates may have it, for compatibility.
    static let images: Check = .rule(paddedImages)

    @Sendable private static func paddedImages(_ pod: CoreV1.Pod, _ errors: inout ErrorCollector) {
        errors.at("spec") { errors in
            for (name, number) in [
                ("containers", PodField.containers), ("initContainers", PodField.initContainers),
            ] {
                guard case .list(let containers)? = pod.spec.tree[number] else { continue }
                errors.at(name) { errors in
                    errors.messages(containers) { image($1.get(ContainerField.image), &$0) }
                }
            }
        }
    }

    private static func image(_ image: String, _ errors: inout ErrorCollector) {
        if isPadded(image) { errors.invalid("image", image, "must not have leading or trailing whitespace") }
    }

    private static func isPadded(_ image: String) -> Bool {
        guard let first = image.utf8.first, let last = image.utf8.last,
            // Most images begin and end with a visible ASCII character.
            !(0x21...0x7E).contains(first) || !(0x21...0x7E).contains(last)
        else { return false }
        return image.first?.isWhitespace == true || image.last?.isWhitespace == true
    }
}
