internal import Kubernetes
internal import Wire

/// Checks of a container's environment variables and their sources.
enum EnvironmentChecks {
    static let tables: [TypeChecks] = [
        checks(
            CoreV1.EnvVar.self,
            .form("name", Syntax.environmentName, isRequired: true), .rule(valueFrom, if: "valueFrom")),
        checks(
            CoreV1.EnvVarSource.self,
            .each("fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef")),
        checks(
            CoreV1.ObjectFieldSelector.self,
            .rule { (selector: CoreV1.ObjectFieldSelector, errors) in
                fieldSelector(selector, environmentFields, &errors)
            }),
        checks(
            CoreV1.ResourceFieldSelector.self,
            .rule { (selector: CoreV1.ResourceFieldSelector, errors) in
                resourceSelector(selector, ofVolume: false, &errors)
            }),
        checks(
            CoreV1.ConfigMapKeySelector.self,
            .rule { (selector: CoreV1.ConfigMapKeySelector, errors) in
                let name = selector.localObjectReference.name
                errors.invalid("name", name, Syntax.dnsSubdomain(name))
            }, .form("key", Syntax.configKey, isRequired: true)),
        checks(
            CoreV1.SecretKeySelector.self,
            .rule { (selector: CoreV1.SecretKeySelector, errors) in
                let name = selector.localObjectReference.name
                errors.invalid("name", name, Syntax.dnsSubdomain(name))
            }, .form("key", Syntax.configKey, isRequired: true)),
        checks(
            CoreV1.FileKeySelector.self,
            .form("key", Syntax.environmentName, isRequired: true),
            .form("volumeName", Syntax.dnsLabel, isRequired: true),
            .required("path"),
            .text("path") { path, errors in
                errors.descending("path", path, isRelative: false)
            }),
    ]

    @Sendable private static func valueFrom(_ variable: CoreV1.EnvVar, _ errors: inout ErrorCollector) {
        guard let source = variable.valueFrom else { return }
        errors.at("valueFrom") { errors in
            ObjectRules.check(source.tree, &errors)
            let count = source.tree.contents.reduce(0) { count, _ in count + 1 }
            if count == 0 {
                errors.invalid(
                    nil, "",
                    "must specify one of: `fieldRef`, `resourceFieldRef`, "
                        + "`configMapKeyRef`, `secretKeyRef` or `fileKeyRef`")
            } else if !variable.value.isEmpty {
                errors.invalid(nil, "", "may not be specified when `value` is not empty")
            } else if count > 1 {
                errors.invalid(nil, "", "may not have more than one field specified at a time")
            }
        }
    }

    /// Checks `env` and `envFrom`.
    static let environment = Check.all(.each("env"), .field("envFrom", sources))

    @Sendable private static func sources(_ sources: [CoreV1.EnvFromSource], _ errors: inout ErrorCollector) {
        errors.at("envFrom") { errors in
            for (index, source) in sources.enumerated() {
                errors.at(index) { names(of: source, &$0) }
                // Kubernetes reports these at the list.
                switch (source.configMapRef != nil, source.secretRef != nil) {
                case (false, false): errors.invalid(nil, "", "must specify one of: `configMapRef` or `secretRef`")
                case (true, true): errors.invalid(nil, "", "may not have more than one field specified at a time")
                default: break
                }
            }
        }
    }

    private static func names(of source: CoreV1.EnvFromSource, _ errors: inout ErrorCollector) {
        if !source.prefix.isEmpty {
            errors.invalid("prefix", source.prefix, Syntax.environmentName(source.prefix))
        }
        for (field, name) in [
            ("configMapRef", source.configMapRef?.localObjectReference.name),
            ("secretRef", source.secretRef?.localObjectReference.name),
        ] {
            guard let name else { continue }
            if name.isEmpty {
                errors.required("\(field).name")
            } else {
                // Kubernetes checks these names as prefixes.
                errors.invalid("\(field).name", name, Syntax.dnsSubdomain(MetadataChecks.masked(name)))
            }
        }
    }

    // MARK: Fields of the pod

    private static let environmentFields = [
        "metadata.name", "metadata.namespace", "metadata.uid", "spec.nodeName",
        "spec.serviceAccountName", "status.hostIP", "status.hostIPs", "status.podIP",
        "status.podIPs",
    ]
    private static let podFields: Set<String> = Set(environmentFields).union([
        "metadata.annotations", "metadata.labels", "spec.restartPolicy", "spec.schedulerName",
        "status.phase", "spec.host",
    ])

    /// Checks the path of a pod's field. It must be one of `supported`, or a label or annotation.
    static func fieldSelector(
        _ selector: CoreV1.ObjectFieldSelector, _ supported: [String], _ errors: inout ErrorCollector
    ) {
        let path = selector.fieldPath
        if path.isEmpty { return errors.required("fieldPath") }
        guard ["", "v1"].contains(selector.apiVersion) else {
            return errors.invalid(
                "fieldPath", path, "error converting fieldPath: unsupported pod version: \(selector.apiVersion)")
        }
        if supported.contains(path) { return }
        if let bracket = path.firstIndex(of: "["), path.hasSuffix("']") {
            let key = path[bracket...].dropFirst(2).dropLast(2)
            switch path[..<bracket] {
            case "metadata.annotations":
                errors.invalid(nil, String(key), Syntax.qualifiedName(key.lowercased()))
            case "metadata.labels":
                errors.invalid(nil, String(key), Syntax.qualifiedName(String(key)))
            default:
                errors.invalid(nil, String(path[..<bracket]), "does not support subscript")
            }
        } else if !podFields.contains(path) {
            errors.invalid(
                "fieldPath", path,
                "error converting fieldPath: field label not supported: \(path)")
        } else {
            errors.oneOf(supported, "fieldPath", path)
        }
    }

    private static let amounts = [
        "limits.cpu", "limits.ephemeral-storage", "limits.memory", "requests.cpu",
        "requests.ephemeral-storage", "requests.memory",
    ]
    private static let byteDivisors = [
        "1", "1k", "1M", "1G", "1T", "1P", "1E", "1Ki", "1Mi", "1Gi", "1Ti", "1Pi", "1Ei",
    ]

    /// Checks a reference to a container's request or limit.
    static func resourceSelector(
        _ selector: CoreV1.ResourceFieldSelector, ofVolume: Bool, _ errors: inout ErrorCollector
    ) {
        let name = selector.resource
        let isHugePages = name.hasPrefix("limits.hugepages-") || name.hasPrefix("requests.hugepages-")
        if ofVolume, selector.containerName.isEmpty {
            errors.required("containerName")
        } else if name.isEmpty {
            errors.required("resource")
        } else if !isHugePages {
            errors.oneOf(amounts, "resource", name)
        }
        guard let divisor = selector.divisor, !divisor.isZero else { return }
        let kind: String
        switch name {
        case "limits.cpu", "requests.cpu":
            if !["1m", "1"].contains(divisor.text) {
                errors.invalid(
                    "divisor", name,
                    "only divisor's values 1m and 1 are supported with the cpu resource")
            }
            return
        case "limits.memory", "requests.memory": kind = "memory"
        case "limits.ephemeral-storage", "requests.ephemeral-storage": kind = "local ephemeral storage"
        default:
            guard isHugePages else { return }
            kind = "hugepages"
        }
        if !byteDivisors.contains(divisor.text) {
            errors.invalid(
                "divisor", name,
                "only divisor's values \(byteDivisors.joined(separator: ", ")) "
                    + "are supported with the \(kind) resource")
        }
    }
}
