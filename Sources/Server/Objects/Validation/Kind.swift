import APIErrors
internal import Wire

/// The declaration of a kind. A nil subresource is the object itself.
struct Kind<View: MessageView> {
    var traits: KindRules.Traits = []
    /// The syntax of names.
    var names: Syntax.Check = Syntax.dnsSubdomain
    var generation = Generation.none

    /// Defaults and checks of the kind and of types that only this kind, or others in the same file, use.
    var defaults: [TypeDefaults] = []
    var checks: [TypeChecks] = []

    /// Paths of immutable fields, such as `spec.selector`, in the order of errors.
    var immutableFields: [String] = []
    /// Whether an update must pass all of `checks` before it is compared with the stored object.
    var checksWholeUpdate = true

    /// Sets the fields that the server controls.
    var prepareForCreate: (@Sendable (inout View, ValidationContext) -> Void)?
    /// Edits that do the same. They run first.
    var preparation: [FieldEdit<ValidationContext>] = []
    /// Restores the fields that this update may not change: new object, old one, subresource.
    var prepareForUpdate: (@Sendable (inout View, View, String?, ValidationContext) -> Void)?
    /// Checks only new objects.
    var checkCreate: (@Sendable (View, inout ErrorCollector) -> Void)?
    /// Holds for all objects in which `checkCreate` can find an error. Debug builds verify that.
    var checksCreateIf: FieldCondition = .always
    /// Compares the new object with the old one.
    var checkUpdate: (@Sendable (View, View, String?, inout ErrorCollector) -> Void)?

    /// Fields of the metadata that an update of the status can't change.
    var metadataKeptByStatus: [String] = []
    /// Whether an updated status must pass the checks of its type.
    var checksStatus = false
    /// Compares an updated status with the old one.
    var checkStatus: (@Sendable (View, View, inout ErrorCollector) -> Void)?

    /// Warnings about a valid object; the old one is nil for a create.
    var warnings: (@Sendable (View, View?) -> [Diagnostic])?
    /// Holds for all objects that can have `warnings`. Debug builds verify that.
    var warnsIf: FieldCondition = .always
    /// Warnings about an updated status.
    var statusWarnings: (@Sendable (View) -> [Diagnostic])?
}

/// The same functions for untyped messages.
extension Kind {
    var editsForCreate: [FieldEdit<ValidationContext>] { preparation + (prepareForCreate.map { [.view($0)] } ?? []) }

    var erasedPrepareForUpdate: KindRules.UpdateStep? {
        guard let prepareForUpdate else { return nil }
        return { tree, old, subresource, context in
            View.modify(&tree) { view in
                prepareForUpdate(&view, View(unchecked: old), subresource, context)
            }
        }
    }

    var erasedCheckCreate: KindRules.CreateCheck? {
        guard let checkCreate else { return nil }
        let condition: ConditionPlan = ConditionPlan(checksCreateIf, of: View.messageType)
        return { tree, errors in
            guard tree.meets(condition) else { return errors.skip(for: View(unchecked: tree), checkCreate) }
            checkCreate(View(unchecked: tree), &errors)
        }
    }

    var erasedCheckUpdate: KindRules.UpdateCheck? {
        guard let checkUpdate else { return nil }
        return { new, old, subresource, errors in
            checkUpdate(View(unchecked: new), View(unchecked: old), subresource, &errors)
        }
    }

    var erasedCheckStatus: KindRules.StatusCheck? {
        guard let checkStatus else { return nil }
        return { new, old, errors in
            checkStatus(View(unchecked: new), View(unchecked: old), &errors)
        }
    }

    var erasedWarnings: KindRules.Warnings? {
        guard let warnings else { return nil }
        return { new, old in warnings(View(unchecked: new), old.map(View.init(unchecked:))) }
    }

    var erasedStatusWarnings: KindRules.Warnings? {
        guard let statusWarnings else { return nil }
        return { new, _ in statusWarnings(View(unchecked: new)) }
    }
}
