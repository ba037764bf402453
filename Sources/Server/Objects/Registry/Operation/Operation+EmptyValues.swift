import Wire

/// A decoded object does not distinguish an empty list or map from an absent one, and has times in whole seconds, so
/// these read the body.
extension Operation {
    /// Whether the body of a pod has `spec.overhead` without amounts.
    var sendsEmptyOverhead: Bool {
        guard !write.hasEmptyOverhead else { return true }
        return document(containing: "overhead")?.member("spec").member("overhead") == .map(ValueMap())
    }

    /// Whether the body sets `metadata.managedFields` to an empty list, which clears them.
    var sendsEmptyManagedFields: Bool {
        guard let document = document(containing: "managedFields") else { return false }
        guard case .list(let steps) = document else { return document.member("metadata").hasEmptyManagedFields }
        return steps.contains { step in
            switch step.member("path") {
            case .string("/metadata/managedFields"): step.member("value") == .list([])
            case .string("/metadata"): step.member("value").hasEmptyManagedFields
            default: false
            }
        }
    }

    /// Whether the body has a `timeAdded` with a fraction of a second.
    var sendsFractions: Bool { document(containing: "timeAdded")?.hasFractionalTaint ?? false }

    /// Returns nil for protobuf, and for a body without the text.
    func document(containing text: String) -> Value? {
        guard case .encoded(let bytes, let mediaType) = body, MediaType(header: mediaType) != .protobuf,
            bytes.contains(text: text)
        else { return nil }
        return (try? Value(json: bytes)) ?? (try? Value(yaml: bytes))
    }
}

extension Value {
    fileprivate func member(_ name: String) -> Value {
        if case .map(let map) = self { map[name] ?? .null } else { .null }
    }

    fileprivate var hasFractionalTaint: Bool {
        if case .string(let time) = member("timeAdded") { return (try? Timestamp(parsing: time))?.nanoseconds ?? 0 > 0 }
        return switch self {
        case .list(let list): list.contains(where: \.hasFractionalTaint)
        case .map(let map): map.entries.contains(where: \.value.hasFractionalTaint)
        default: false
        }
    }

    fileprivate var hasEmptyManagedFields: Bool { member("managedFields") == .list([]) }
}
