import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of the metadata of every object.
enum MetadataChecks {
    private static let annotationBytesMax = 256 * 1024

    static let kubernetesFinalizers: Set<String> = [
        "kubernetes", "orphan", "foregroundDeletion",
    ]

    private static let immutableFields = [
        "name", "namespace", "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds",
    ]

    /// Checks the metadata of a new object.
    static func create(_ meta: MetaV1.ObjectMeta, of type: MessageType, _ errors: inout ErrorCollector) {
        let syntax = KindRules.of(type).names
        if !meta.generateName.isEmpty {
            errors.invalid("generateName", meta.generateName, syntax(masked(meta.generateName)))
        }
        if meta.name.isEmpty {
            errors.required("name", "name or generateName is required")
        } else {
            errors.invalid("name", meta.name, syntax(meta.name))
        }
        namespace(meta.namespace, isNamespaced: type.resource?.isNamespaced ?? false, &errors)
        errors.atLeast(0, "generation", meta.generation)
        labelsAndOwners(meta, &errors)
        finalizers(meta.finalizers, &errors)
        if !takesAnyFinalizer(type) { qualified(meta.finalizers, &errors) }
    }

    /// Checks the metadata of an update against the stored one.
    static func update(
        _ new: MetaV1.ObjectMeta, _ old: MetaV1.ObjectMeta, _ errors: inout ErrorCollector
    ) {
        if old.isBeingDeleted { noNewFinalizers(new.finalizers, old.finalizers, &errors) }
        if new.resourceVersion.isEmpty {
            errors.invalid("resourceVersion", "", "must be specified for an update")
        }
        if new.generation < old.generation {
            errors.invalid("generation", new.generation, "must not be decremented")
        }
        for name in immutableFields where !new.tree.hasSame(name, as: old.tree) {
            errors.invalid(name, JSONValue(new.tree[name]), "field is immutable")
        }
        labelsAndOwners(new, replacing: old, &errors)
    }

    private static func namespace(_ name: String, isNamespaced: Bool, _ errors: inout ErrorCollector) {
        switch (isNamespaced, name.isEmpty) {
        case (true, true): errors.required("namespace")
        case (true, false): errors.invalid("namespace", name, Syntax.dnsLabel(name))
        case (false, false): errors.forbidden("namespace", "not allowed on this type")
        case (false, true): break
        }
    }

    private static func finalizers(
        _ finalizers: [String], except known: Set<String> = [], _ errors: inout ErrorCollector
    ) {
        guard !finalizers.isEmpty else { return }
        for finalizer in finalizers where !known.contains(finalizer) {
            errors.invalid("finalizers", finalizer, Syntax.qualifiedName(finalizer))
        }
        if finalizers.contains("orphan"), finalizers.contains("foregroundDeletion") {
            errors.invalid(
                "finalizers", JSONValue(finalizers.value),
                "finalizer orphan and foregroundDeletion cannot be both set")
        }
    }

    /// Whether finalizers of a kind need no slash. These are the kinds whose validation Kubernetes has outside of
    /// pkg/apis/core/validation.
    private static func takesAnyFinalizer(_ type: MessageType) -> Bool {
        type.isCustom
            || [
                "admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io", "coordination.k8s.io",
            ].contains(type.group)
    }

    /// Checks the finalizers and the `generateName` of an update if it changes them.
    static func changed(
        _ new: MetaV1.ObjectMeta, _ old: MetaV1.ObjectMeta, of type: MessageType, _ errors: inout ErrorCollector
    ) {
        if !new.tree.hasSame("generateName", as: old.tree), !new.generateName.isEmpty {
            errors.invalid("generateName", new.generateName, KindRules.of(type).names(masked(new.generateName)))
        }
        guard !new.tree.hasSame("finalizers", as: old.tree) else { return }
        let known = Set(old.finalizers)
        finalizers(new.finalizers, except: known, &errors)
        if !takesAnyFinalizer(type) { qualified(new.finalizers, except: known, &errors) }
    }

    private static func qualified(
        _ finalizers: [String], except known: Set<String> = [], _ errors: inout ErrorCollector
    ) {
        errors.each("finalizers", of: finalizers) { errors, finalizer in
            if !finalizer.contains("/"), !kubernetesFinalizers.contains(finalizer), !known.contains(finalizer) {
                errors.invalid(
                    nil, finalizer,
                    "name is neither a standard finalizer name nor is it fully qualified")
            }
        }
    }

    static func labelsAndOwners(
        _ meta: MetaV1.ObjectMeta, replacing old: MetaV1.ObjectMeta? = nil, _ errors: inout ErrorCollector
    ) {
        contents.run(meta.tree, replacing: old?.tree, &errors)
    }

    private static let contents: CheckPlan = CheckPlan(
        .all(
            .labels("labels").reading("labels"),
            .message { if case .map(let map)? = $0["annotations"] { annotations(map, &$1) } }.reading("annotations"),
            .field("ownerReferences") { owners($0, &$1) }.reading("ownerReferences")),
        of: MetaV1.ObjectMeta.messageType, [:])

    static func annotations(_ annotations: ValueMap, _ errors: inout ErrorCollector) {
        var byteCount = 0
        for entry in annotations.entries {
            // A key that is valid as it is needs no conversion.
            if !Syntax.qualifiedName(entry.key).isEmpty {
                errors.invalid("annotations", entry.key, Syntax.qualifiedName(entry.key.lowercased()))
            }
            byteCount += entry.key.utf8.count
            if case .string(let text) = entry.value { byteCount += text.wireCount }
        }
        if byteCount > annotationBytesMax {
            errors.tooLong("annotations", bytesMax: annotationBytesMax)
        }
    }

    private static func owners(_ owners: [MetaV1.OwnerReference], _ errors: inout ErrorCollector) {
        var controller: MetaV1.OwnerReference?
        errors.at("ownerReferences") { errors in
            for owner in owners where Budget.spend(steps: 5) {
                self.owner(owner, &errors)
                guard owner.isController else { continue }
                if let controller {
                    errors.invalid(
                        nil, JSONValue(owners.value),
                        "Only one reference can have Controller set to true. Found \"true\" in "
                            + "references for \(controller.kind)/\(controller.name) and \(owner.kind)/\(owner.name)")
                } else {
                    controller = owner
                }
            }
        }
    }

    private static func owner(_ owner: MetaV1.OwnerReference, _ errors: inout ErrorCollector) {
        if owner.apiVersion.isEmpty || owner.apiVersion.hasSuffix("/") {
            errors.invalid("apiVersion", owner.apiVersion, "version must not be empty")
        }
        for (name, text) in [("kind", owner.kind), ("name", owner.name), ("uid", owner.uid)]
        where text.isEmpty {
            errors.invalid(name, text, "must not be empty")
        }
        if owner.apiVersion == "v1", owner.kind == "Event" {
            errors.invalid(
                nil, JSONValue(owner.value),
                "/v1, Kind=Event is disallowed from being an owner")
        }
    }

    /// Checks the labels and annotations of a template, which are its only metadata in use.
    @Sendable static func template(_ meta: MetaV1.ObjectMeta, _ errors: inout ErrorCollector) {
        if case .map(let labels)? = meta.tree["labels"] { errors.labels("labels", labels) }
        if case .map(let map)? = meta.tree["annotations"] { annotations(map, &errors) }
    }

    /// The same for the template of a claim, which must not have other metadata.
    static func claimTemplate(_ meta: MetaV1.ObjectMeta, _ errors: inout ErrorCollector) {
        template(meta, &errors)
        for field in meta.tree.type.fields
        where meta.tree[field.number] != nil && !["labels", "annotations"].contains(field.name) {
            errors.forbidden(field.name, "cannot be set")
        }
    }

    private static func noNewFinalizers(
        _ new: [String], _ old: [String], _ errors: inout ErrorCollector
    ) {
        let extra = Set(new).subtracting(old).sorted { $0.precedes($1) }
        if extra.isEmpty { return }
        errors.forbidden(
            "finalizers",
            "no new finalizers can be added if the object is being deleted, found new finalizers "
                + "[]string{\(extra.map(\.goQuoted).joined(separator: ", "))}")
    }

    /// Returns the text without a trailing dash, which is valid in a prefix.
    static func masked(_ name: String) -> String {
        name.utf8.count > 1 && name.hasSuffix("-") ? String(name.dropLast(2)) + "a" : name
    }
}
