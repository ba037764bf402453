import APIErrors
internal import CEL
import Encodings
internal import Kubernetes
internal import Wire

typealias Definition = ApiextensionsV1.CustomResourceDefinition
typealias DefinitionVersion = ApiextensionsV1.CustomResourceDefinitionVersion
typealias SchemaProps = ApiextensionsV1.JSONSchemaProps

/// Defaults, preparation and validation of CustomResourceDefinitions.
enum DefinitionRules {
    static let defaults: [TypeDefaults] = [
        Validation.defaults(Definition.self) { definition in
            fillNames(&definition.spec.names)
            if definition.spec.conversion == nil {
                definition.spec.conversion = ApiextensionsV1.CustomResourceConversion { $0.strategy = "None" }
            }
            if definition.status.storedVersions.isEmpty { addStoredVersion(to: &definition) }
        },
        Validation.defaults(ApiextensionsV1.ServiceReference.self, ["port": 443]),
    ]

    private static func fillNames(_ names: inout ApiextensionsV1.CustomResourceDefinitionNames) {
        if names.singular.isEmpty { names.singular = names.kind.lowercased() }
        if names.listKind.isEmpty, !names.kind.isEmpty { names.listKind = names.kind + "List" }
    }

    /// Adds the storage version to status.storedVersions, which lists every version that stored objects may have.
    private static func addStoredVersion(to definition: inout Definition) {
        guard let version = definition.spec.versions.first(where: \.storage),
            !definition.status.storedVersions.contains(version.name)
        else { return }
        definition.status.storedVersions.append(version.name)
    }

    @Sendable static func prepareForCreate(_ definition: inout Definition, _ context: ValidationContext) {
        definition.status = ApiextensionsV1.CustomResourceDefinitionStatus()
        addStoredVersion(to: &definition)
    }

    @Sendable static func prepareForUpdate(
        _ definition: inout Definition, _ old: Definition, _ subresource: String?, _ context: ValidationContext
    ) {
        if subresource == nil { addStoredVersion(to: &definition) }
    }

    // MARK: Checks

    /// Runs all checks except for those of the metadata.
    static func check(_ new: Definition, old: Definition?, _ errors: inout ErrorCollector) {
        if old == nil {
            let (prefix, expected) = (new.metadata.generateName, "\(new.spec.names.plural).\(new.spec.group)")
            for (field, name) in [("generateName", prefix.isEmpty ? expected : prefix), ("name", new.metadata.name)]
            where name != expected {
                errors.invalid("metadata.\(field)", name, #"must be spec.names.plural+"."+spec.group"#)
            }
        }
        guard spendForServing(new) else { return }
        // A stored spec has passed these checks, or is exempt from them: see `DefinitionOptions`.
        if new.spec != old?.spec { errors.at("spec") { DefinitionChecks(new.spec, old: old).run(&$0) } }
        if let old { checkImmutable(new, old, &errors) }
        errors.at("status.acceptedNames") { DefinitionNames.check(new.status.acceptedNames, &$0) }
        checkStoredVersions(new, &errors)
        checkApproval(new, old: old, &errors)
        if new.spec.preserveUnknownFields, old?.spec.preserveUnknownFields != true {
            errors.invalid(
                "spec.preserveUnknownFields", true,
                "cannot set to true, set "
                    + "x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead")
        }
    }

    /// Spends from the budget for what the server derives from a stored definition: each version has its own copy of the
    /// names, and each deprecated one looks for its successor among the others.
    static func spendForServing(_ definition: Definition) -> Bool {
        let versions = definition.spec.versions
        let (wanted, accepted) = (definition.spec.names, definition.status.acceptedNames)
        let names = max(wanted.shortNames.count, accepted.shortNames.count)
        let categories = max(wanted.categories.count, accepted.categories.count)
        return Budget.spend(steps: 100 * versions.count * (names + categories + versions.count(where: \.deprecated)))
    }

    private static func checkImmutable(_ new: Definition, _ old: Definition, _ errors: inout ErrorCollector) {
        func compare(_ field: String, _ new: String, _ old: String) {
            if new != old { errors.invalid("spec.\(field)", new, "field is immutable") }
        }
        if old.status.conditions.isTrue("Established") {
            compare("scope", new.spec.scope, old.spec.scope)
            compare("names.kind", new.spec.names.kind, old.spec.names.kind)
        }
        compare("group", new.spec.group, old.spec.group)
        compare("names.plural", new.spec.names.plural, old.spec.names.plural)
    }

    private static func checkStoredVersions(_ new: Definition, _ errors: inout ErrorCollector) {
        let stored = new.status.storedVersions
        guard !stored.isEmpty else {
            return errors.invalid("status.storedVersions", JSONValue(nil), "must have at least one stored version")
        }
        let names = Set(new.spec.versions.map(\.name))
        for version in new.spec.versions
        where version.storage && Budget.spend(steps: stored.count) && !stored.contains(version.name) {
            errors.invalid(
                "status.storedVersions", JSONValue(stored.value),
                "must have the storage version \(version.name)")
        }
        for (index, name) in stored.enumerated() where !names.contains(name) {
            errors.invalid(
                "status.storedVersions[\(index)]", name,
                "missing from spec.versions; \(name) was previously a storage version, and must remain in "
                    + "spec.versions until a storage migration ensures no data remains persisted in \(name) and "
                    + "removes \(name) from status.storedVersions")
        }
    }

    // MARK: Kubernetes' own groups

    private static let approval = "api-approved.kubernetes.io"

    private enum Approval {
        case missing, invalid, approved, bypassed

        init(_ definition: Definition) {
            let text = definition.metadata.annotations[approval] ?? ""
            if text.isEmpty {
                self = .missing
            } else if text.hasPrefix("unapproved") {
                self = .bypassed
            } else {
                let address = WebURL(request: text)
                self = address?.host.isEmpty == false && address?.scheme.isEmpty == false ? .approved : .invalid
            }
        }
    }

    private static func checkApproval(_ new: Definition, old: Definition?, _ errors: inout ErrorCollector) {
        let group = new.spec.group
        guard ["k8s.io", "kubernetes.io"].contains(where: { group == $0 || group.hasSuffix(".\($0)") })
        else { return }
        let state = Approval(new)
        if let old, Approval(old) == state { return }
        let words = "protected groups must have approval annotation \(approval.goQuoted)"
        let link = "see https://github.com/kubernetes/enhancements/pull/1111"
        let field = "metadata.annotations[\(approval)]"
        switch state {
        case .missing: errors.required(field, "\(words), \(link)")
        case .invalid:
            errors.invalid(
                field, new.metadata.annotations[approval] ?? "",
                "\(words) with either a URL or a reason starting with \"unapproved\", \(link)")
        case .approved, .bypassed: break
        }
    }
}

/// The requested and the accepted names of a custom kind.
enum DefinitionNames {
    static func check(_ names: ApiextensionsV1.CustomResourceDefinitionNames, _ errors: inout ErrorCollector) {
        label("plural", names.plural, &errors)
        label("singular", names.singular, &errors)
        label("kind", names.kind, mixedCase: true, &errors)
        label("listKind", names.listKind, mixedCase: true, &errors)
        for (index, name) in names.shortNames.enumerated() { label("shortNames[\(index)]", name, &errors) }
        if !names.kind.isEmpty, names.kind == names.listKind {
            errors.invalid("listKind", names.listKind, "kind and listKind may not be the same")
        }
        for (index, name) in names.categories.enumerated() { label("categories[\(index)]", name, &errors) }
    }

    private static func label(
        _ field: String, _ text: String, mixedCase: Bool = false, _ errors: inout ErrorCollector
    ) {
        guard !text.isEmpty || field.hasSuffix("]") else { return }
        let problems = Syntax.dns1035Label(mixedCase ? text.lowercased() : text)
        if problems.isEmpty { return }
        let head = mixedCase ? "may have mixed case, but should otherwise match: " : ""
        errors.invalid(field, text, head + problems.joined(separator: ","))
    }
}
