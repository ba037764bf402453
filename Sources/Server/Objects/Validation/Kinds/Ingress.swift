import APIErrors
internal import Kubernetes
internal import Wire

/// Ingresses and their classes.
enum IngressRules {
    static let kinds = [
        KindRules(NetworkingV1.Ingress.self) { ingress in
            ingress.generation = .changes()
            ingress.checks = [
                checks(NetworkingV1.Ingress.self, .each("spec")),
                checks(
                    NetworkingV1.IngressSpec.self, .rule(checkSpec), .each("defaultBackend", "rules"),
                    .rule(certificates), .form("ingressClassName", Syntax.dnsSubdomain)),
                checks(NetworkingV1.IngressRule.self, .rule(host), .each("ingressRuleValue")),
                checks(NetworkingV1.IngressRuleValue.self, .each("http")),
                checks(NetworkingV1.HTTPIngressRuleValue.self, .required("paths"), .each("paths")),
                checks(NetworkingV1.HTTPIngressPath.self, .rule(path)),
                checks(NetworkingV1.IngressBackend.self, .rule(backend)),
            ]
            ingress.checkCreate = checkClassName
            ingress.checkStatus = { new, old, errors in
                let known = Set(old.status.loadBalancer.ingress.map(\.ip))
                errors.each("status.loadBalancer.ingress", of: new.status.loadBalancer.ingress) {
                    $0.entryPoint(address: $1.ip, hostname: $1.hostname, known: known)
                }
            }
            ingress.warnings = NetworkWarnings.ingress
            ingress.statusWarnings = NetworkWarnings.ingressStatus
        },
        KindRules(NetworkingV1.IngressClass.self) { ingress in
            ingress.generation = .changes()
            ingress.defaults = [
                defaults(NetworkingV1.IngressClassParametersReference.self, ["scope": "Cluster"])
            ]
            ingress.checks = [
                checks(NetworkingV1.IngressClass.self, .each("spec")),
                checks(NetworkingV1.IngressClassSpec.self, .rule(controller)),
            ]
            ingress.immutableFields = ["spec.controller"]
        },
    ]

    @Sendable private static func checkSpec(
        _ spec: NetworkingV1.IngressSpec, _ errors: inout ErrorCollector
    ) {
        if spec.rules.isEmpty, spec.defaultBackend == nil {
            errors.invalid(
                nil, JSONValue(nil as Value?),
                "either `defaultBackend` or `rules` must be specified")
        }
    }

    /// The annotation that came before the field for the class says the same.
    @Sendable private static func checkClassName(
        _ ingress: NetworkingV1.Ingress, _ errors: inout ErrorCollector
    ) {
        let name = "kubernetes.io/ingress.class"
        if let field = ingress.spec.ingressClassName,
            let annotation = ingress.metadata.annotations[name], annotation != field
        {
            errors.invalid(
                "annotations.\(name)", annotation,
                "must match `ingressClassName` when both are specified")
        }
    }

    @Sendable private static func host(_ rule: NetworkingV1.IngressRule, _ errors: inout ErrorCollector) {
        if rule.host.isEmpty { return }
        if rule.host.resemblesIPAddress {
            errors.invalid("host", rule.host, "must be a DNS name, not an IP address")
        }
        errors.invalid("host", rule.host, hostProblems(rule.host))
    }

    private static func hostProblems(_ host: String) -> [String] {
        host.contains("*") ? Syntax.wildcardSubdomain(host) : Syntax.dnsSubdomain(host)
    }

    private static let sequences = ["//", "/./", "/../", "%2f", "%2F"]
    private static let endings = ["/..", "/."]

    @Sendable private static func path(
        _ path: NetworkingV1.HTTPIngressPath, _ errors: inout ErrorCollector
    ) {
        switch path.pathType {
        case nil: return errors.required("pathType", "pathType must be specified")
        case "Exact"?, "Prefix"?:
            if !path.path.hasPrefix("/") {
                errors.invalid("path", path.path, "must be an absolute path")
            }
            for part in sequences where path.path.contains(part) {
                errors.invalid("path", path.path, "must not contain '\(part)'")
            }
            for part in endings where path.path.hasSuffix(part) {
                errors.invalid("path", path.path, "cannot end with '\(part)'")
            }
        case "ImplementationSpecific"?:
            if !path.path.isEmpty, !path.path.hasPrefix("/") {
                errors.invalid("path", path.path, "must be an absolute path")
            }
        case let other?:
            errors.notSupported("pathType", other, ["Exact", "ImplementationSpecific", "Prefix"])
        }
        errors.at("backend") { backend(path.backend, &$0) }
    }

    @Sendable private static func backend(
        _ backend: NetworkingV1.IngressBackend, _ errors: inout ErrorCollector
    ) {
        switch (backend.service, backend.resource) {
        case (.some, .some):
            errors.invalid(nil, "", "cannot set both resource and service backends")
        case (nil, nil): errors.invalid(nil, "", "resource or service backend is required")
        case (nil, let resource?):
            errors.at("resource") { errors in
                reference(resource.apiGroup, resource.kind, resource.name, &errors)
            }
        case (let service?, nil): self.service(service, &errors)
        }
    }

    private static func service(
        _ service: NetworkingV1.IngressServiceBackend, _ errors: inout ErrorCollector
    ) {
        if service.name.isEmpty {
            errors.required("service.name")
        } else {
            errors.invalid("service.name", service.name, Syntax.dnsLabel(service.name))
            ServiceChecks.leadingDigit("service.name", service.name, &errors)
        }
        switch (service.port.name.isEmpty, service.port.number == 0) {
        case (false, false): errors.invalid(nil, "", "cannot set both port name & port number")
        case (true, true): errors.required(nil, "port name or number is required")
        case (false, true):
            errors.invalid(
                "service.port.name", service.port.name,
                Syntax.portName(service.port.name))
        case (true, false): errors.within(1...65535, "service.port.number", service.port.number)
        }
    }

    /// An object of any kind.
    private static func reference(
        _ group: String?, _ kind: String, _ name: String, _ errors: inout ErrorCollector
    ) {
        if let group { errors.invalid("apiGroup", group, Syntax.dnsSubdomain(group)) }
        for (field, text) in [("kind", kind), ("name", name)] {
            if text.isEmpty {
                errors.required(field)
            } else {
                errors.invalid(field, text, Syntax.pathSegment(text))
            }
        }
    }

    @Sendable private static func certificates(
        _ spec: NetworkingV1.IngressSpec, _ errors: inout ErrorCollector
    ) {
        errors.each("tls", of: spec.tls) { errors, tls in
            errors.each("hosts", of: tls.hosts) { errors, host in
                errors.invalid(nil, host, hostProblems(host))
            }
            if !tls.secretName.isEmpty {
                errors.invalid("secretName", tls.secretName, Syntax.dnsSubdomain(tls.secretName))
            }
        }
    }

    // MARK: Classes

    @Sendable private static func controller(
        _ spec: NetworkingV1.IngressClassSpec, _ errors: inout ErrorCollector
    ) {
        if spec.controller.utf8.count > 250 { errors.tooLong("controller", bytesMax: 250) }
        errors.domainPath("controller", spec.controller)
        guard let parameters = spec.parameters else { return }
        errors.at("parameters") { errors in
            reference(parameters.apiGroup, parameters.kind, parameters.name, &errors)
            switch (parameters.scope, parameters.namespace) {
            case ("Namespace"?, nil):
                errors.required("namespace", "`parameters.scope` is set to 'Namespace'")
            case ("Namespace"?, let namespace?): errors.invalid("namespace", namespace, Syntax.dnsLabel(namespace))
            case ("Cluster"?, .some): errors.forbidden("namespace", "`parameters.scope` is set to 'Cluster'")
            case ("Cluster"?, nil): break
            case (let scope, _):
                if scope == nil { errors.required("scope") }
                errors.notSupported("scope", scope ?? "", ["Cluster", "Namespace"])
            }
        }
    }
}

extension ErrorCollector {
    /// `example.com/a/path`.
    mutating func domainPath(_ field: String, _ text: String) {
        for error in FieldError.problems(ofDomainPath: text, at: path(field)) { add(error) }
    }
}
