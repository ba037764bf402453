internal import Kubernetes
internal import Wire

/// Classes of storage, and of what volumes of one driver can do.
enum StorageClassRules {
    static let kinds = [
        KindRules(StorageV1.StorageClass.self) { storage in
            storage.traits = .deletionReturnsObject
            storage.defaults = [
                defaults(
                    StorageV1.StorageClass.self,
                    [
                        "reclaimPolicy": "Delete", "volumeBindingMode": "Immediate",
                    ])
            ]
            storage.checks = [
                checks(
                    StorageV1.StorageClass.self,
                    .form("provisioner", { Syntax.qualifiedName($0.lowercased()) }, isRequired: true),
                    .rule { (storage: StorageV1.StorageClass, errors) in
                        parameters(storage.parameters, &errors)
                    },
                    .rule { (storage: StorageV1.StorageClass, errors) in
                        guard let policy = storage.reclaimPolicy, !policy.isEmpty else { return }
                        errors.oneOf(["Delete", "Retain"], "reclaimPolicy", policy)
                    },
                    .oneOf("volumeBindingMode", "Immediate", "WaitForFirstConsumer", isRequired: true),
                    .rule(topologies))
            ]
            storage.immutableFields = ["parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"]
            storage.warnings = { new, _ in NodeLabelWarnings.storageClass(new) }
        },
        KindRules(StorageV1.VolumeAttributesClass.self) { attributes in
            attributes.traits = .deletionReturnsObject
            attributes.checks = [
                checks(
                    StorageV1.VolumeAttributesClass.self,
                    .form("driverName", { Syntax.qualifiedName($0.lowercased()) }, isRequired: true),
                    .rule { (attributes: StorageV1.VolumeAttributesClass, errors) in
                        parameters(attributes.parameters, &errors)
                        if attributes.parameters.isEmpty {
                            errors.required("parameters", "must contain at least one key/value pair")
                        }
                    })
            ]
            attributes.checkUpdate = { new, old, _, errors in
                for name in ["driverName", "parameters"] where new.tree[name] != old.tree[name] {
                    errors.forbidden(name, "updates to \(name) are forbidden.")
                }
            }
        },
    ]

    private static let (parametersMax, parameterBytesMax) = (512, 256 * 1024)

    private static func parameters(_ parameters: [String: String], _ errors: inout ErrorCollector) {
        if parameters.count > parametersMax { errors.tooLong("parameters", bytesMax: parametersMax) }
        if parameters[""] != nil { errors.invalid("parameters", "", "field can not be empty.") }
        let byteCount = parameters.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        if byteCount > parameterBytesMax { errors.tooLong("parameters", bytesMax: parameterBytesMax) }
    }

    /// Where volumes of the class may be: terms that differ, each with its labels once.
    @Sendable private static func topologies(_ storage: StorageV1.StorageClass, _ errors: inout ErrorCollector) {
        // Kubernetes reports a term without labels as a duplicate.
        var seen: Set<[String: Set<String>]> = [[:]]
        errors.each("allowedTopologies", of: storage.allowedTopologies) { errors, term in
            var labels: [String: Set<String>] = [:]
            errors.each("matchLabelExpressions", of: term.matchLabelExpressions) { errors, requirement in
                if requirement.values.isEmpty { errors.required("values") }
                var values: Set<String> = []
                errors.each("values", of: requirement.values) { errors, value in
                    if !values.insert(value).inserted { errors.duplicate(nil, value) }
                }
                errors.invalid("key", requirement.key, Syntax.qualifiedName(requirement.key))
                if labels[requirement.key] != nil { errors.duplicate("key", requirement.key) }
                labels[requirement.key] = values
            }
            if !seen.insert(labels).inserted { errors.duplicate("matchLabelExpressions", "") }
        }
    }
}
