internal import Kubernetes
internal import Wire

/// Checks of probes and lifecycle handlers.
enum HandlerChecks {
    private static let none = "must specify a handler type"
    private static let several = "may not specify more than 1 handler type"

    static let tables: [TypeChecks] = [
        checks(CoreV1.Lifecycle.self, .each("postStart", "preStop")),
        checks(
            CoreV1.LifecycleHandler.self,
            .union(["exec", "httpGet", "tcpSocket", "sleep"], none: none, several: several)),
        checks(
            CoreV1.ProbeHandler.self,
            .union(["exec", "httpGet", "tcpSocket", "grpc"], none: none, several: several)),
        checks(CoreV1.ExecAction.self, .required("command")),
        checks(
            CoreV1.HTTPGetAction.self,
            .required("path"),
            .rule { (action: CoreV1.HTTPGetAction, errors) in
                errors.port("port", action.port)
            },
            .oneOf("scheme", "HTTP", "HTTPS"),
            .rule { (action: CoreV1.HTTPGetAction, errors) in
                for header in action.httpHeaders {
                    errors.invalid("httpHeaders", header.name, Syntax.headerName(header.name))
                }
            }),
        checks(
            CoreV1.TCPSocketAction.self,
            .rule { (action: CoreV1.TCPSocketAction, errors) in
                errors.port("port", action.port)
            }),
        checks(CoreV1.GRPCAction.self, .within("port", 1...65535)),
        checks(CoreV1.SleepAction.self, .rule(sleep)),
        checks(
            CoreV1.Probe.self, .each("handler"),
            .atLeast(
                0, "initialDelaySeconds", "timeoutSeconds", "periodSeconds",
                "successThreshold", "failureThreshold"),
            .above(0, "terminationGracePeriodSeconds")),
    ]

    /// Checks that a handler does not sleep longer than the pod's grace period.
    @Sendable private static func sleep(_ action: CoreV1.SleepAction, _ errors: inout ErrorCollector) {
        guard let grace = errors.pod.graceSeconds, action.seconds < 0 || action.seconds > grace else { return }
        errors.invalid(
            nil, action.seconds,
            "must be non-negative and less than terminationGracePeriodSeconds (\(grace))")
    }

    /// Checks the lifecycle and the probes of a container.
    static let handlers: Check = .all(
        .each("lifecycle"), .inside("livenessProbe", .own, succeedsOnce),
        .inside(
            "readinessProbe", .own,
            .field("terminationGracePeriodSeconds") { (seconds: Int, errors) in
                errors.invalid("terminationGracePeriodSeconds", seconds, "must not be set for readinessProbes")
            }),
        .inside("startupProbe", .own, succeedsOnce))

    private static let succeedsOnce: Check = .when(
        !.isOneOf("successThreshold", [.int(1)]),
        .rule { (probe: CoreV1.Probe, errors) in errors.invalid("successThreshold", probe.successThreshold, "must be 1")
        })
}

extension ErrorCollector {
    /// Checks the number or name of a port.
    mutating func port(_ field: String, _ port: IntOrString?) {
        switch port ?? .int(0) {
        case .int(let number): within(1...65535, field, number)
        case .string(let name): invalid(field, name, Syntax.portName(name))
        }
    }
}
