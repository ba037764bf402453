public import APIErrors

// Conditions that clients react to. A webhook chooses its code and reason freely, so its denial is none of them.
extension APIError {
    public var isNotFound: Bool { code == 404 && trigger != .webhook }
    /// Whether another client changed the object in between, or a precondition failed.
    public var isConflict: Bool { reason == .conflict && trigger != .webhook }
    public var isAlreadyExists: Bool { reason == .alreadyExists && trigger != .webhook }
    /// Whether a write failed because the namespace is being deleted. The objects in it will be deleted too.
    public var isNamespaceTerminating: Bool {
        details?.causes.contains { $0.reason == "NamespaceTerminating" } ?? false
    }
    /// Whether the requested revision was compacted, so that the client must list again.
    public var isExpired: Bool { code == 410 }

    /// An error with code 0, for a missing or invalid response.
    public static func noResponse(_ message: String) -> APIError {
        APIError(code: 0, reason: .unknown, message: message)
    }
}
