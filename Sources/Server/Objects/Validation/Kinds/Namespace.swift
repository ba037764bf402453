internal import Kubernetes
internal import Wire

enum NamespaceRules {
    static let kinds = [
        KindRules(CoreV1.Namespace.self) { namespace in
            namespace.traits = .deletionReturnsObject
            namespace.names = Syntax.dnsLabel
            namespace.defaults = [
                defaults(CoreV1.Namespace.self) { namespace in
                    if !namespace.metadata.name.isEmpty {
                        namespace.metadata.labels["kubernetes.io/metadata.name"] = namespace.metadata.name
                    }
                },
                defaults(CoreV1.NamespaceStatus.self, ["phase": "Active"]),
            ]
            namespace.prepareForCreate = create
            namespace.prepareForUpdate = update
            namespace.checkCreate = { namespace, errors in
                for name in namespace.spec.finalizers { finalizer("spec.finalizers", name, &errors) }
            }
            namespace.checkUpdate = { new, _, subresource, errors in
                guard subresource == "finalize" else { return }
                errors.each("spec.finalizers", of: new.spec.finalizers) { finalizer(nil, $1, &$0) }
            }
            namespace.checkStatus = { new, _, errors in
                let phase = new.status.phase
                if !new.metadata.isBeingDeleted, phase != "Active" {
                    errors.invalid("status.Phase", phase, "may only be 'Active' if `deletionTimestamp` is empty")
                } else if new.metadata.isBeingDeleted, phase != "Terminating" {
                    errors.invalid(
                        "status.Phase", phase,
                        "may only be 'Terminating' if `deletionTimestamp` is not empty")
                }
            }
        }
    ]

    private static func finalizer(_ field: String?, _ name: String, _ errors: inout ErrorCollector) {
        errors.invalid(field, name, Syntax.qualifiedName(name))
        if !name.contains("/"), !MetadataChecks.kubernetesFinalizers.contains(name) {
            errors.invalid(
                field, name,
                "name is neither a standard finalizer name nor is it fully qualified")
        }
    }

    @Sendable private static func create(
        _ namespace: inout CoreV1.Namespace, _ context: ValidationContext
    ) {
        namespace.status.phase = "Active"
        if !namespace.spec.finalizers.contains("kubernetes") {
            namespace.spec.finalizers.append("kubernetes")
        }
        namespace.metadata.labels["kubernetes.io/metadata.name"] = namespace.metadata.name
    }

    @Sendable private static func update(
        _ new: inout CoreV1.Namespace, _ old: CoreV1.Namespace, _ subresource: String?,
        _ context: ValidationContext
    ) {
        if subresource != "finalize" { new.spec.finalizers = old.spec.finalizers }
        new.metadata.labels["kubernetes.io/metadata.name"] = new.metadata.name
    }
}
