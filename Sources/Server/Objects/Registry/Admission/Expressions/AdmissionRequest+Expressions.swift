import APIErrors
import CEL
import Kubernetes
import Wire

extension AdmissionRequest {
    /// Returns the variables of CEL expressions.
    ///
    /// - Parameter type: The resource's kind in the matched version.
    /// - Throws: If the objects cannot be converted to that version.
    func variables(as type: MessageType) async throws(APIError) -> [String: CELValue] {
        var new: Message?
        var before: Message?
        if verb != .delete { new = try await converted(object, to: type) }
        if let old { before = try await converted(old, to: type) }
        let kind = (new ?? before)?.type ?? operation.bodyType
        var values: [String: CELValue] = Dictionary(minimumCapacity: 8)
        values["object"] = Self.value(new)
        values["oldObject"] = Self.value(before)
        values["namespaceObject"] = .null
        values["request"] = CELValue(reading: { description(of: kind, as: type).tree })
        addAuthorizers(to: &values)
        return values
    }

    /// Returns an object as a CEL value; null for nil.
    static func value(_ tree: Message?) -> CELValue {
        guard let tree else { return .null }
        return CELValue(reading: { tree })
    }

    /// Whether to call a webhook: none of its matchConditions is false.
    ///
    /// - Throws: 403 if a condition fails and the webhook's failurePolicy is Fail.
    func meetsConditions(of match: WebhookTable.Match) async throws(APIError) -> Bool {
        let webhook = match.webhook
        guard try webhook.selector.selects(self) else { return false }
        if webhook.conditions.isEmpty { return true }
        let values: [String: CELValue] = try await variables(as: match.type)
        switch webhook.conditions.verdict(ExpressionInput(values)) {
        case .matches: return true
        case .doesNotMatch: return false
        case .failed(let why):
            if webhook.ignoresFailures { return false }
            throw .forbidden(operation.qualified, operation.name ?? object.metadata.name, because: why.message)
        }
    }
}
