/// Why a patch was not applied; one case for each response of Kubernetes.
public enum PatchError: Error, Equatable {
    /// The patch is malformed: 400, with this message.
    case malformed(String)
    /// The patch is valid, but does not apply to this object: 422 without a reason. The text is for logs.
    case inapplicable(String)
    /// More operations than ``JSONPatch/operationsMax``: 413.
    case tooManyOperations(Int)
    /// A directive or list is invalid: 500, with this message.
    case failed(String)
    /// The result is not a valid object of the kind: 422 about the field `patch`, whose value is `shown`.
    case unreadable(shown: String, reason: String)
}

extension PatchError {
    /// The message of Kubernetes' response. Some responses omit it.
    public var message: String {
        switch self {
        case .malformed(let text), .inapplicable(let text), .failed(let text): text
        case .tooManyOperations(let count):
            "The allowed maximum operations in a JSON patch is \(JSONPatch.operationsMax), "
                + "got \(count)"
        case .unreadable(_, let reason): reason
        }
    }
}

extension PatchError {
    /// Spends from the current ``Budget``, and fails the patch if it is exceeded.
    static func charge(steps: Int) throws(PatchError) {
        do { try Budget.charge(steps: steps) } catch { throw PatchError(error) }
    }

    init(_ exceeded: Budget.Exceeded) { self = .inapplicable("the patch \(exceeded)") }
}
