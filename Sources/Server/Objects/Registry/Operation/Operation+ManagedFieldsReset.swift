import Wire

extension Operation {
    /// Whether the body sets `metadata.managedFields` to an empty list, which clears them. A decoded object does not
    /// distinguish an empty list from an absent one.
    var sendsEmptyManagedFields: Bool {
        guard case .encoded(let bytes, let mediaType) = body, MediaType(header: mediaType) != .protobuf,
            bytes.contains(text: "managedFields"), let document = try? Value(yaml: bytes)
        else { return false }
        guard case .list(let steps) = document else { return document.member("metadata").hasEmptyManagedFields }
        return steps.contains { step in
            switch step.member("path") {
            case .string("/metadata/managedFields"): step.member("value") == .list([])
            case .string("/metadata"): step.member("value").hasEmptyManagedFields
            default: false
            }
        }
    }
}

extension Value {
    fileprivate func member(_ name: String) -> Value {
        if case .map(let map) = self { map[name] ?? .null } else { .null }
    }

    fileprivate var hasEmptyManagedFields: Bool { member("managedFields") == .list([]) }
}
