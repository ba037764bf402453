internal import Kubernetes
internal import Wire

/// Checks of metav1.Condition, which newer kinds have in their status.
enum ConditionChecks {
    static let tables: [TypeChecks] = [
        checks(MetaV1.Condition.self, .form("type", Syntax.qualifiedName, isRequired: true), .rule(condition))
    ]

    private static let reasonBytesMax = 1024
    private static let messageBytesMax = 32 * 1024

    @Sendable private static func condition(_ condition: MetaV1.Condition, _ errors: inout ErrorCollector) {
        errors.oneOf(["False", "True", "Unknown"], "status", condition.status)
        if condition.observedGeneration < 0 {
            errors.invalid(
                "observedGeneration", condition.observedGeneration,
                "must be greater than or equal to zero")
        }
        if condition.lastTransitionTime == nil { errors.required("lastTransitionTime") }
        if condition.reason.isEmpty {
            errors.required("reason")
        } else if !isReason(condition.reason) {
            errors.invalid(
                "reason", condition.reason,
                "a condition reason must start with alphabetic character, optionally followed by a string of "
                    + "alphanumeric characters or '_,:', and must end with an alphanumeric character or '_' "
                    + "(e.g. 'my_name',  or 'MY_NAME',  or 'MyName',  or 'ReasonA,ReasonB',  or 'ReasonA:ReasonB', "
                    + "regex used for validation is '[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?')")
        }
        if condition.reason.utf8.count > reasonBytesMax { errors.tooLong("reason", bytesMax: reasonBytesMax) }
        if condition.message.wireCount > messageBytesMax { errors.tooLong("message", bytesMax: messageBytesMax) }
    }

    private static func isReason(_ text: String) -> Bool {
        let bytes = text.utf8
        guard let first = bytes.first, let last = bytes.last else { return false }
        return Syntax.isAlphanumeric(first) && !Syntax.isDigit(first) && !",:".utf8.contains(last)
            && bytes.allSatisfy { Syntax.isAlphanumeric($0) || "_,:".utf8.contains($0) }
    }
}
