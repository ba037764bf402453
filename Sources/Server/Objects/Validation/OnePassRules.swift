import APIErrors
internal import Kubernetes
public import Wire

/// The rules of a kind for a new object that is a `Draft`.
///
/// They are derived from the tables that ``ObjectRules`` interprets, and have no knowledge of their own. They only
/// accept: ``ObjectRules`` reports the errors.
public final class OnePassRules: Sendable {
    /// The kinds that are created in large numbers. None has a recursive type.
    static let kinds: [MessageType] = [
        CoreV1.Pod.messageType, CoreV1.ConfigMap.messageType, CoreV1.Event.messageType, EventsV1.Event.messageType,
        CoordinationV1.Lease.messageType, AppsV1.Deployment.messageType, AppsV1.ReplicaSet.messageType,
        AppsV1.StatefulSet.messageType, AppsV1.DaemonSet.messageType, BatchV1.Job.messageType,
    ]

    private let rules: KindRules
    private let defaults: EditPlan<Void>
    private let statusRemoval: EditPlan<Void>
    private let faults: ConditionPlan

    /// Returns nil for a kind without a one pass.
    public init?(of type: MessageType) {
        guard Self.kinds.contains(type) else { return nil }
        let rules: KindRules = KindRules.of(type)
        let metadata: FieldCondition = .test("metadata") { value in
            ErrorCollector.findsFault { MetadataChecks.create(MetaV1.ObjectMeta(value) ?? .zero, of: type, &$0) }
        }
        let creation: FieldCondition? = rules.checkCreate.map { check in
            rules.checksCreateIf
                && .test("") { value in
                    guard case .message(let object) = value else { return true }
                    return ErrorCollector.findsFault { check(object, &$0) }
                }
        }
        self.rules = rules
        defaults = EditPlan(ObjectRules.defaultPlans[type]?.edits(of: type) ?? [], of: type)
        statusRemoval = EditPlan(ObjectRules.dropsStatus(of: type) ? [.set("status", .value(nil))] : [], of: type)
        faults = ConditionPlan(
            .any([metadata, ObjectRules.checkPlans[type]?.faults, creation].compactMap { $0 }), of: type)
    }

    /// As ``ObjectRules/applyDefaults(to:)``.
    public func applyDefaults(to draft: inout Draft) { draft.apply(defaults) }

    /// As ``ObjectRules/prepareForCreate(_:_:)`` and ``ObjectRules/validate(_:old:subresource:_:)``.
    ///
    /// - Returns: false if the object may be invalid, or has a field of a feature that is off.
    public func complete(_ draft: inout Draft, _ context: ValidationContext) -> Bool {
        draft.apply(ObjectRules.newMetadata, ObjectRules.NewMetadata(context, rules))
        draft.apply(statusRemoval)
        guard !context.disabledFields.mayBeUsed(by: draft) else { return false }
        draft.apply(rules.preparation, context)
        return !draft.meets(faults)
    }

    /// As ``ObjectRules/warnings(for:old:subresource:)``.
    public func warnings(about draft: Draft) -> [Diagnostic] {
        guard let warnings = rules.warnings, draft.meets(rules.warnsIf) else { return [] }
        return warnings(draft.message, nil)
    }
}
