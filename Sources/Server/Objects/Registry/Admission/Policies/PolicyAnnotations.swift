import APIErrors
import Wire

/// The audit annotations of the policies that apply to one request.
struct PolicyAnnotations {
    /// Longer values are cut.
    ///
    /// - Source: maxAuditAnnotationValueLength in apiserver/pkg/admission/plugin/policy/validating/dispatcher.go.
    private static let valueBytesMax = 10 * 1024

    /// The different values of a key, which a policy with several bindings can have.
    private var values: [String: [String]] = [:]

    mutating func add(_ annotations: [(key: String, value: String)], of policy: String) {
        for (key, value) in annotations {
            let value = String(decoding: value.utf8.prefix(Self.valueBytesMax), as: UTF8.self)
            if values["\(policy)/\(key)"]?.contains(value) != true {
                values["\(policy)/\(key)", default: []].append(value)
            }
        }
    }

    func write(to audit: (any OperationAudit)?) {
        for (key, values) in values { audit?.annotate(key, values.joined(separator: ", ")) }
    }
}

extension ValidatingPolicy.Denial {
    /// The value of the annotation for a binding with the action Audit: JSON, a list of one failure.
    func auditText(policy: String, binding: String, _ actions: [String]) -> String {
        var fields = ValueMap()
        fields["message"] = .string(message)
        fields["policy"] = .string(policy)
        fields["binding"] = .string(binding)
        fields["expressionIndex"] = .int(Int64(index))
        fields["validationActions"] = .list(actions.map { .string($0) })
        return Value.list([.map(fields)]).jsonText
    }
}
