internal import Kubernetes
internal import Wire

/// Validates the spec of a definition.
///
/// Kubernetes stores common properties of all versions at the top of the spec, and reports errors there. The schema of
/// a definition with one version is `spec.validation.openAPIV3Schema`.
struct DefinitionChecks {
    private let spec: ApiextensionsV1.CustomResourceDefinitionSpec
    private let versions: [DefinitionVersion]
    private let options: DefinitionOptions
    private let sharesSchema: Bool
    private let sharesSubresources: Bool
    private let sharesColumns: Bool
    private let sharesSelectableFields: Bool

    init(_ spec: ApiextensionsV1.CustomResourceDefinitionSpec, old: Definition?) {
        self.spec = spec
        versions = spec.versions
        options = DefinitionOptions(old: old)
        let all = spec.versions
        func share(_ name: String) -> Bool {
            guard let first = all.first else { return false }
            return all.allSatisfy { $0.tree[name] == first.tree[name] }
        }
        sharesSchema = share("schema")
        sharesSubresources = share("subresources")
        sharesColumns = share("additionalPrinterColumns")
        sharesSelectableFields = share("selectableFields")
    }

    func run(_ errors: inout ErrorCollector) {
        checkGroup(&errors)
        if spec.scope.isEmpty {
            errors.required("scope")
        } else {
            errors.oneOf(["Cluster", "Namespaced"], "scope", spec.scope)
        }
        checkSchemasAreThere(&errors)
        for (index, version) in versions.enumerated() where Budget.spend(steps: 100) {
            let problems = Syntax.dns1035Label(version.name)
            if !problems.isEmpty {
                errors.invalid("versions[\(index)].name", version.name, problems.joined(separator: ","))
            }
            errors.at("versions") { errors in errors.at(index) { check(version, &$0) } }
        }
        if Set(versions.map(\.name)).count < versions.count {
            errors.invalid("versions", shownVersions, "must contain unique version names")
        }
        if versions.count(where: \.storage) != 1 {
            errors.invalid("versions", shownVersions, "must have exactly one version marked as storage version")
        }
        let names = spec.names
        for (field, name) in [
            ("plural", names.plural), ("singular", names.singular), ("kind", names.kind),
            ("listKind", names.listKind),
        ] where name.isEmpty {
            errors.required("names.\(field)")
        }
        errors.at("names") { DefinitionNames.check(names, &$0) }
        checkShared(&errors)
        if let conversion = spec.conversion {
            errors.at("conversion") { DefinitionConversion.check(conversion, options, &$0) }
        }
    }

    private var shownVersions: Verbatim {
        Verbatim(rendered: "[\(versions.map { InternalValue($0).rendered }.joined(separator: ","))]")
    }

    private func checkGroup(_ errors: inout ErrorCollector) {
        let problems = Syntax.dnsSubdomain(spec.group)
        if spec.group.isEmpty {
            errors.required("group")
        } else if !problems.isEmpty {
            errors.invalid("group", spec.group, problems.joined(separator: ","))
        } else if !spec.group.contains(".") {
            errors.invalid("group", spec.group, "should be a domain with at least one dot")
        }
    }

    private func checkSchemasAreThere(_ errors: inout ErrorCollector) {
        for (index, version) in versions.enumerated() where version.schema?.openAPIV3Schema == nil {
            let field = "versions[\(index)].schema.openAPIV3Schema"
            if options.requiresSchema {
                errors.required(field)
            } else if !spec.preserveUnknownFields, version.served {
                errors.required(field, "because otherwise all fields are pruned")
            }
        }
    }

    // MARK: Properties of one version, and common ones

    private func check(_ version: DefinitionVersion, _ errors: inout ErrorCollector) {
        checkWarning(version, &errors)
        let schema = version.schema?.openAPIV3Schema
        if !sharesSchema, let schema {
            errors.at("schema") { check(schema, version, hasStatus: version.subresources?.status != nil, &$0) }
        }
        if !sharesSubresources { errors.at("subresources") { DefinitionPaths.check(version.subresources, &$0) } }
        if !sharesColumns { DefinitionPaths.check(version.additionalPrinterColumns, &errors) }
        if !sharesSelectableFields, !version.selectableFields.isEmpty {
            if sharesSchema || schema == nil {
                errors.invalid(
                    "selectableFields", "",
                    "may only be set when `version.schema.openAPIV3Schema` is not included")
            } else {
                checkSelectable(version.selectableFields, schema, version.name, &errors)
            }
        }
    }

    private func checkShared(_ errors: inout ErrorCollector) {
        guard let first = versions.first else { return }
        if sharesSchema, let schema = first.schema?.openAPIV3Schema {
            let hasStatus = versions.contains { $0.subresources?.status != nil }
            errors.at("validation") { check(schema, first, hasStatus: hasStatus, &$0) }
        }
        if sharesSubresources { errors.at("subresources") { DefinitionPaths.check(first.subresources, &$0) } }
        if sharesColumns { DefinitionPaths.check(first.additionalPrinterColumns, &errors) }
        if sharesSelectableFields, !first.selectableFields.isEmpty {
            if sharesSchema, first.schema != nil {
                checkSelectable(first.selectableFields, first.schema?.openAPIV3Schema, first.name, &errors)
            } else {
                errors.invalid("selectableFields", "", "may only be set when validations.schema is included")
            }
        }
    }

    private func check(
        _ schema: SchemaProps, _ version: DefinitionVersion, hasStatus: Bool, _ errors: inout ErrorCollector
    ) {
        DefinitionSchema(options).check(
            schema, hasStatus: hasStatus, isUnchanged: options.hasSameSchema(version), &errors)
    }

    private func checkSelectable(
        _ fields: [ApiextensionsV1.SelectableField], _ schema: SchemaProps?, _ version: String,
        _ errors: inout ErrorCollector
    ) {
        guard let schema else { return }
        let isTooManyAllowed = options.hasTooManySelectableFields(version, fields)
        errors.at("selectableFields") {
            DefinitionPaths.checkSelectable(fields, schema, isTooManyAllowed: isTooManyAllowed, &$0)
        }
    }

    private func checkWarning(_ version: DefinitionVersion, _ errors: inout ErrorCollector) {
        guard let warning = version.deprecationWarning else { return }
        var problems: [String] = []
        if !version.deprecated {
            problems = ["can only be set for deprecated versions"]
        } else {
            if warning.utf8.count > 256 { problems.append("must be <= 256 characters long") }
            if warning.isEmpty { problems.append("must not be an empty string") }
            let index = warning.unicodeScalars.firstIndex { $0 != " " && !$0.isPrinted }
            if let index {
                let offset = warning.utf8.distance(from: warning.startIndex, to: index)
                problems.append(
                    "must only contain printable UTF-8 characters; "
                        + "non-printable character found at index \(offset)")
            }
        }
        errors.invalid("deprecationWarning", warning, problems)
    }
}

extension Unicode.Scalar {
    /// Whether Go's `unicode.IsPrint` accepts the character, except for spaces.
    fileprivate var isPrinted: Bool {
        switch properties.generalCategory {
        case .control, .format, .surrogate, .privateUse, .unassigned, .spaceSeparator, .lineSeparator,
            .paragraphSeparator:
            false
        default: true
        }
    }
}

/// The checks of new definitions that an update may skip, because the old definition already fails them.
struct DefinitionOptions {
    private let old: Definition?
    private let oldVersions: [String: DefinitionVersion]
    /// Whether each version must have a schema.
    let requiresSchema: Bool
    let requiresKnownTypes: Bool
    let requiresAtomicSets: Bool
    let requiresMapKeys: Bool
    let requiresPrunedDefaults: Bool

    init(old: Definition?) {
        self.old = old
        oldVersions = old?.spec.versions.indexed(by: \.name) ?? [:]
        let schemas = old?.spec.versions.map { $0.schema?.openAPIV3Schema } ?? []
        requiresSchema = schemas.allSatisfy { $0 != nil }
        let present = schemas.compactMap { $0 }
        func allLack(_ isWrong: (SchemaProps) -> Bool) -> Bool { !present.contains { $0.contains(isWrong) } }
        requiresKnownTypes = allLack { !$0.type.isEmpty && !SchemaProps.types.contains($0.type) }
        requiresAtomicSets = allLack(\.isSetOfOthers)
        requiresMapKeys = allLack { schema in
            var errors = ErrorCollector(ValidationContext(now: Timestamp(seconds: 0)))
            DefinitionSchema.checkKeys(schema, &errors)
            return !errors.all.isEmpty
        }
        requiresPrunedDefaults = !present.contains { schema in
            guard let structure = try? StructuralSchema(schema.tree, prunesDefaults: false) else { return false }
            return DefinitionDefaults.hasUnknownFields(structure)
        }
    }

    /// Whether invalid certificates are allowed: before the definition is established, or if the old one is invalid.
    var allowsUnreadableCertificates: Bool {
        guard let old, old.status.conditions.isTrue("Established")
        else { return true }
        return old.spec.conversion?.webhook?.clientConfig?.hasUnreadableCertificates == true
    }

    var requiresKnownReviewVersion: Bool {
        let versions = old?.spec.conversion?.webhook?.conversionReviewVersions ?? []
        return versions.isEmpty || versions.contains(where: DefinitionConversion.reviewVersions.contains)
    }

    /// Whether an update leaves the schema of a version as it is. Then each of its rules may cost more than the limit.
    func hasSameSchema(_ version: DefinitionVersion) -> Bool {
        oldVersions[version.name].map { $0.schema == version.schema } ?? false
    }

    func hasTooManySelectableFields(_ version: String, _ fields: [ApiextensionsV1.SelectableField]) -> Bool {
        oldVersions[version]?.selectableFields == fields
    }
}
