internal import Kubernetes
internal import Wire

/// Checks of the common fields of all containers, including ephemeral ones.
enum ContainerChecks {
    static let protocols = ["SCTP", "TCP", "UDP"]

    static let tables: [TypeChecks] = [
        TypeChecks(type: CoreV1.Container.messageType, checks: common),
        TypeChecks(type: CoreV1.EphemeralContainerCommon.messageType, checks: common),
    ]

    private static let common: [Check] = [
        .form("name", Syntax.dnsLabel, isRequired: true),
        .required("image"),
        .oneOf("terminationMessagePolicy", "File", "FallbackToLogsOnError", isRequired: true),
        ports,
        EnvironmentChecks.environment,
        MountChecks.mounts,
        MountChecks.devices,
        .oneOf("imagePullPolicy", "Always", "IfNotPresent", "Never", isRequired: true),
        .each("resources"),
        resizePolicy,
        .each("securityContext"),
    ]

    // MARK: Ports

    private static let ports: Check = .when(
        .has("ports"), .message { _, errors in errors.pod.portNames.removeAll() },
        .inside(
            "ports", .form("name", Syntax.portName), .rule(portName), .required("containerPort"),
            .zeroOrWithin("containerPort", 1...65535), .zeroOrWithin("hostPort", 1...65535),
            .oneOf("protocol", protocols)))

    @Sendable private static func portName(_ port: CoreV1.ContainerPort, _ errors: inout ErrorCollector) {
        let name: String = port.name
        guard !name.isEmpty, Syntax.portName(name).isEmpty else { return }
        if !errors.pod.portNames.insert(name).inserted { errors.duplicate("name", name) }
    }

    // MARK: Resizing

    private static let resizePolicy = Check.field("resizePolicy") { policies, errors in
        errors.at("resizePolicy") { resize(policies, &$0) }
    }

    /// Checks resize policies. Kubernetes reports most errors at the list.
    private static func resize(_ policies: [CoreV1.ContainerResizePolicy], _ errors: inout ErrorCollector) {
        var names: Set<String> = []
        for (index, policy) in policies.enumerated() {
            if !names.insert(policy.resourceName).inserted {
                errors.at(index) { $0.duplicate(nil, policy.resourceName) }
            }
            for (text, supported) in [
                (policy.resourceName, ["cpu", "memory"]),
                (policy.restartPolicy, ["NotRequired", "RestartContainer"]),
            ] where !supported.contains(text) {
                if text.isEmpty { errors.required() } else { errors.notSupported(nil, text, supported) }
            }
            if errors.pod.restartPolicy == "Never", policy.restartPolicy != "NotRequired" {
                errors.invalid(
                    nil, policy.restartPolicy,
                    "must be 'NotRequired' when pod `restartPolicy` is 'Never'")
            }
        }
    }
}
