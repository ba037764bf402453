import APIErrors
public import Wire
internal import Kubernetes

/// Defaults, preparation and validation of objects.
///
/// A create calls ``applyDefaults(to:replacing:)``, ``prepareForCreate(_:_:)`` and ``validate(_:old:subresource:_:)`` in this
/// order. An update calls ``applyDefaults(to:replacing:)``, ``prepareForUpdate(_:old:subresource:_:)`` and
/// ``validate(_:old:subresource:_:)``. Mutating admission runs after the defaults. All functions are pure.
/// ``KindRules`` has the differences between kinds.
public enum ObjectRules {
    static let defaultPlans = Budget.suspended {
        DefaultPlan.plans(PodDefaults.tables + KindRules.all.flatMap(\.defaults))
    }

    static let checkPlans = CheckPlan.plans(
        shared.flatMap { $0 } + KindRules.all.flatMap(\.checks))

    /// Checks of types that several kinds use.
    private static let shared: [[TypeChecks]] = [
        PodChecks.tables, PodSecurityChecks.tables, OperatingSystemChecks.tables, ContainerChecks.tables,
        EnvironmentChecks.tables, HandlerChecks.tables, VolumeChecks.tables, ProjectedVolumeChecks.tables,
        VolumeSourceChecks.tables, PlacementChecks.tables, ResourceChecks.tables, ConditionChecks.tables,
    ]

    /// Runs the rules of a nested message, from within another rule.
    static func check(_ message: Message, replacing old: Message? = nil, _ errors: inout ErrorCollector) {
        checkPlans[message.type]?.run(message, replacing: old, &errors)
    }

    /// Sets the defaults of absent fields, in the object and in all nested messages.
    ///
    /// Idempotent. The cost is about that of reading the fields with defaults.
    ///
    /// - Parameter old: The stored object. Parts of a built-in kind that it has too are skipped.
    public static func applyDefaults(to tree: inout Message, replacing old: Message? = nil) {
        if let structure = tree.type.structure {
            structure.applyDefaults(to: &tree.content)
        } else {
            defaultPlans[tree.type]?.apply(to: &tree, replacing: old)
        }
    }

    /// Returns the errors in an object, in Kubernetes' order.
    ///
    /// - Parameter old: The stored object for an update, nil for a create.
    /// - Parameter subresource: `status`, `scale`, `resize`, ...; nil for the object itself.
    public static func validate(
        _ new: Message, old: Message?, subresource: String? = nil, _ context: ValidationContext
    ) -> [FieldError] {
        var ratcheted: [FieldError] = []
        return validate(new, old: old, subresource: subresource, context, ratcheted: &ratcheted)
    }

    /// The same, and sets `ratcheted` to the failures of CEL rules in unchanged values, which are only warnings.
    public static func validate(
        _ new: Message, old: Message?, subresource: String?, _ context: ValidationContext,
        ratcheted: inout [FieldError]
    ) -> [FieldError] {
        var errors = ErrorCollector(context)
        let rules = KindRules.of(new.type)
        guard let old else {
            if isStored(new.type) {
                errors.at("metadata") {
                    MetadataChecks.create(metadata(of: new), of: new.type, &$0)
                }
            }
            check(new, &errors)
            rules.checkCreate?(new, &errors)
            errors.custom(new, old: nil)
            return errors.all
        }
        // Kubernetes checks the metadata in the registry and again in the kind's own rules.
        for _ in 0..<2 {
            errors.at("metadata") {
                MetadataChecks.update(metadata(of: new), metadata(of: old), &$0)
            }
            if errors.all.isEmpty { break }
        }
        errors.at("metadata") {
            MetadataChecks.changed(metadata(of: new), metadata(of: old), of: new.type, &$0)
        }
        if isRelease(new, of: old) {
            return Budget.separate { adding(to: errors, new, old, subresource, &ratcheted) } ?? errors.all
        }
        let found = adding(to: errors, new, old, subresource, &ratcheted)
        // The rules compare quantities as text, but other units are no change.
        guard !found.isEmpty, case let same = old.inUnits(of: new), same != old else { return found }
        return adding(to: errors, new, same, subresource, &ratcheted)
    }

    /// Whether an update changes nothing but finalizers and owners. A deletion needs such updates, so they succeed even if
    /// the stored object is too expensive to validate again.
    private static func isRelease(_ new: Message, of old: Message) -> Bool {
        let now = metadata(of: new).tree
        let before = metadata(of: old).tree
        guard !now.hasSame("finalizers", as: before) || !now.hasSame("ownerReferences", as: before) else {
            return false
        }
        var restored = new
        restored.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            for name in ["finalizers", "ownerReferences", "managedFields"] { metadata.tree[name] = before[name] }
        }
        return restored == old
    }

    /// Adds the errors of an update that the rules of its kind find.
    private static func adding(
        to errors: ErrorCollector, _ new: Message, _ old: Message, _ subresource: String?,
        _ ratcheted: inout [FieldError]
    ) -> [FieldError] {
        var errors = errors
        let rules = KindRules.of(new.type)
        errors.custom(new, old: old, subresource: subresource)
        ratcheted = errors.ratcheted
        if subresource == "status" {
            if rules.checksStatus, case .message(let status)? = new["status"] {
                errors.at("status") { check(status, &$0) }
            }
            rules.checkStatus?(new, old, &errors)
            return errors.all
        }
        // A ban of privileged containers also applies to those that the stored object has.
        let isBanned: Bool = !errors.context.optionalAPIs.allowsPrivileged && !rules.traits.contains(.keepsPrivileged)
        if rules.checksWholeUpdate { check(new, replacing: isBanned ? nil : old, &errors) }
        for field in rules.immutableFields { field.check(new, old, &errors) }
        rules.checkUpdate?(new, old, subresource, &errors)
        if errors.all.isEmpty { return [] }
        // Errors that the stored object already has are ignored: an earlier version had fewer checks.
        var earlier: ValidationContext = errors.context
        if isBanned { earlier.optionalAPIs.allowsPrivileged = true }
        var known = ErrorCollector(earlier)
        check(old, &known)
        let before = Set(known.all)
        return errors.all.filter { !before.contains($0) }
    }

    /// Returns the errors in the body of a `scale` subresource.
    public static func errors(inScale scale: Message, _ context: ValidationContext) -> [FieldError] {
        var errors = ErrorCollector(context)
        errors.at("metadata") { MetadataChecks.labelsAndOwners(metadata(of: scale), &$0) }
        errors.atLeast(0, "spec.replicas", AutoscalingV1.Scale(unchecked: scale).spec.replicas)
        return errors.all
    }

    /// Returns warnings about a valid object that may not work as its author expects, with Kubernetes' messages.
    ///
    /// - Parameters:
    ///   - new: A valid object, with its defaults.
    ///   - old: The stored object for an update, nil for a create.
    ///   - subresource: `status`, `scale`, `resize`, ...; nil for the object itself.
    public static func warnings(
        for new: Message, old: Message?, subresource: String? = nil
    ) -> [Diagnostic] {
        let rules = KindRules.of(new.type)
        if subresource == "status" { return rules.statusWarnings?(new, old) ?? [] }
        guard let warnings = rules.warnings else { return [] }
        // For an unchanged spec, the warnings return sooner than their guard.
        guard old.map(metadata)?.generation == metadata(of: new).generation || new.meets(rules.warnsIf) else {
            assert(Budget.separate { warnings(new, old) }?.isEmpty != false, "warnsIf hides \(warnings(new, old))")
            return []
        }
        if let old, isRelease(new, of: old) { return Budget.separate { warnings(new, old) } ?? [] }
        return warnings(new, old)
    }

    /// Whether objects of a type are stored. Reviews and scales are not.
    static func isStored(_ type: MessageType) -> Bool {
        !["authorization.k8s.io", "authentication.k8s.io"].contains(type.group)
            && type !== AutoscalingV1.Scale.messageType
    }

    /// Returns the message of the Status for an invalid object: `Deployment.apps "web" is invalid: ...`.
    public static func invalidMessage(for tree: Message, _ errors: [FieldError]) -> String {
        let (kind, group) = qualifiedKind(of: tree.type)
        return FieldError.invalidMessage(
            kind: kind, group: group, name: metadata(of: tree).name, errors)
    }

    /// Returns Kubernetes' name of a kind in errors, which differs from the usual one for some kinds.
    public static func qualifiedKind(of type: MessageType) -> (kind: String, group: String) {
        switch type {
        case EventsV1.Event.messageType: ("Event", "")
        case let type where type.group == "authorization.k8s.io": ("", type.group)
        default: (type.kind, type.group)
        }
    }

    static func metadata(of tree: Message) -> MetaV1.ObjectMeta {
        guard let field = tree.type.field("metadata") else { return MetaV1.ObjectMeta() }
        return tree.view(field.number)
    }
}
