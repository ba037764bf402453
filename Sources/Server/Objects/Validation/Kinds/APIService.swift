import APIErrors
internal import Kubernetes
internal import Wire

/// Versions of groups that are served, by this server or another one.
enum APIServiceRules {
    static let kinds = [
        KindRules(ApiregistrationV1.APIService.self) { service in
            service.traits = .updateNamesVersion
            service.names = Syntax.pathSegment
            service.defaults = [
                defaults(ApiregistrationV1.ServiceReference.self, ["port": 443])
            ]
            service.checks = [
                checks(ApiregistrationV1.APIService.self, .rule(name), .each("spec")),
                checks(ApiregistrationV1.APIServiceSpec.self, .rule(version), .rule(target)),
            ]
            service.prepareForCreate = { service, context in
                guard service.spec.service == nil else { return }
                service.status.conditions.set(
                    "Available", "True", reason: "Local", "Local APIServices are always available", now: context.now)
            }
            service.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            service.checkStatus = { new, _, errors in
                errors.each("status.conditions", of: new.status.conditions) { errors, condition in
                    errors.oneOf(["True", "False", "Unknown"], "status", condition.status)
                }
            }
        }
    ]

    @Sendable private static func name(_ service: ApiregistrationV1.APIService, _ errors: inout ErrorCollector) {
        let (name, expected) = (service.metadata.name, "\(service.spec.version).\(service.spec.group)")
        if name != expected, Syntax.pathSegment(name).isEmpty {
            errors.invalid(
                "metadata.name", name,
                #"must be `spec.version+"."+spec.group`: \#(expected.goQuoted)"#)
        }
    }

    @Sendable private static func version(
        _ spec: ApiregistrationV1.APIServiceSpec, _ errors: inout ErrorCollector
    ) {
        if spec.group.isEmpty {
            if spec.version != "v1" {
                errors.required("group", "only v1 may have an empty group and it better be legacy kube")
            }
        } else {
            errors.invalid("group", spec.group, Syntax.dnsSubdomain(spec.group))
        }
        errors.invalid("version", spec.version, Syntax.dns1035Label(spec.version))
        for (name, priority, most) in [
            ("groupPriorityMinimum", spec.groupPriorityMinimum, 20_000),
            ("versionPriority", spec.versionPriority, 1000),
        ]
        where !(1...most).contains(priority) {
            errors.invalid(name, priority, "must be positive and less than \(most)")
        }
    }

    @Sendable private static func target(
        _ spec: ApiregistrationV1.APIServiceSpec, _ errors: inout ErrorCollector
    ) {
        let byteCount = spec.caBundle.count
        guard let service = spec.service else {
            if byteCount > 0 {
                errors.invalid("caBundle", "\(byteCount) bytes", "local APIServices may not have a caBundle")
            }
            if spec.insecureSkipTLSVerify {
                errors.invalid(
                    "insecureSkipTLSVerify", true,
                    "local APIServices may not have insecureSkipTLSVerify")
            }
            return
        }
        if service.namespace.isEmpty { errors.required("service.namespace") }
        if service.name.isEmpty { errors.required("service.name") }
        errors.servicePort("service.port", service.port ?? 0)
        if spec.insecureSkipTLSVerify, byteCount > 0 {
            errors.invalid("insecureSkipTLSVerify", true, "may not be true if caBundle is present")
        }
    }
}
