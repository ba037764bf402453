internal import Kubernetes
internal import Wire

enum StorageVersionMigrationRules {
    private typealias Migration = StoragemigrationV1beta1.StorageVersionMigration

    static let kinds = [
        KindRules(Migration.self) { migration in
            migration.traits = [.updateNamesVersion]
            migration.checks = [
                checks(Migration.self, .each("spec")),
                checks(StoragemigrationV1beta1.StorageVersionMigrationSpec.self, .each("resource")),
                checks(
                    MetaV1.GroupResource.self, .rule(resource), .form("group", Syntax.dnsSubdomain)),
                checks(StoragemigrationV1beta1.StorageVersionMigrationStatus.self, .each("conditions")),
            ]
            migration.immutableFields = ["spec"]
            migration.checksStatus = true
            migration.checkUpdate = { new, old, subresource, errors in
                if subresource == "status" { errors.at("status") { progress(new.status, old.status, &$0) } }
            }
        }
    ]

    @Sendable private static func resource(_ resource: MetaV1.GroupResource, _ errors: inout ErrorCollector) {
        if resource.resource.isEmpty { return errors.required("resource", "resource is required to be set") }
        errors.invalid("resource", resource.resource, Syntax.dns1035Label(resource.resource))
    }

    /// What has ended stays as it is.
    private static func progress(
        _ new: StoragemigrationV1beta1.StorageVersionMigrationStatus,
        _ old: StoragemigrationV1beta1.StorageVersionMigrationStatus, _ errors: inout ErrorCollector
    ) {
        if !old.resourceVersion.isEmpty, old.resourceVersion != new.resourceVersion {
            errors.invalid("resourceVersion", new.resourceVersion, "field is immutable")
        }
        let (isNew, wasOld) = (ended(new), ended(old))
        if isNew.count == 2 {
            errors.invalid(
                "conditions", JSONValue(new.tree["conditions"]),
                "Both success and failed conditions cannot be true at the same time")
        }
        for (name, type) in [("Success", "Succeeded"), ("Failed", "Failed")] where wasOld.contains(type) {
            guard !isNew.contains(type) else { continue }
            errors.invalid(
                "conditions", JSONValue(new.tree["conditions"]),
                "\(name) condition cannot be set to false once it is true")
        }
    }

    private static func ended(_ status: StoragemigrationV1beta1.StorageVersionMigrationStatus) -> Set<String> {
        Set(status.conditions.filter { ["Succeeded", "Failed"].contains($0.type) && $0.isTrue }.map(\.type))
    }
}
