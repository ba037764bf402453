import Kubernetes
import Synchronization
import Validation
import Wire

/// What the one pass needs for the new objects of a kind.
final class OnePassKind: Sendable {
    let rules: OnePassRules
    let unowned: UnownedFields

    private static let known: Mutex<[MessageType: OnePassKind]> = Mutex([:])

    /// Returns nil for a kind that always takes the general path.
    static func of(_ type: MessageType) -> OnePassKind? {
        guard !type.isCustom else { return nil }
        return known.withLock { known in
            if let kind = known[type] { return kind }
            known[type] = OnePassRules(of: type).map { OnePassKind(type, $0) }
            return known[type]
        }
    }

    private init(_ type: MessageType, _ rules: OnePassRules) {
        self.rules = rules
        unowned = UnownedFields(of: type, ignoring: IgnoredFields.of(type, subresource: nil))
    }

    // MARK: Metadata, which all kinds have in the same field

    private static let object: MessageType = MetaV1.PartialObjectMetadata.messageType

    /// Holds for metadata that ``Registry/admitted(_:replacing:_:)`` has more steps for.
    static let hasUnusualMetadata: ConditionPlan = ConditionPlan(
        .some(
            "metadata",
            .has("managedFields", "deletionTimestamp", "deletionGracePeriodSeconds") || .several(["ownerReferences"])),
        of: object)
    static let hasLabels: ConditionPlan = ConditionPlan(.has("metadata.labels"), of: object)
    static let names: FieldPaths = FieldPaths(
        ["metadata.namespace", "metadata.name", "metadata.generateName"], in: object)
    static let namespace: EditPlan<String> = setting("namespace")
    static let name: EditPlan<String> = setting("name")

    private static func setting(_ field: String) -> EditPlan<String> {
        EditPlan([.within("metadata", [.set(field, .input(\.value))])], of: object)
    }
}
