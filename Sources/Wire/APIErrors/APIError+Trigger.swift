extension APIError {
    /// What has led to an error, for code that reacts to it. The code and the reason do not always tell.
    public enum Trigger: Sendable {
        /// The store has not executed the request, for a reason that ends by itself, such as an election.
        case storeUnavailable
        /// The store may have executed the write, or may still execute it.
        case storeOutcomeUnknown
        case storeFull
        /// The store does not take a value of this size.
        case storeLimit
        /// A stored object cannot be decrypted or decoded.
        case unreadableObject
        /// Another write has come between the read and the write of an object.
        case concurrentWrite
        /// This member may lack the cluster's newest changes.
        case cutOff
        /// Priority and fairness, or the limit on requests in flight.
        case flowControl
        case authorization
        /// An admission webhook has denied the request, with a code of its choice.
        case webhook
        case quota
        /// No served resource has the object's kind.
        case unknownKind
        /// The request has not begun, because it cannot be part of a transaction.
        case transaction
    }

    public func triggered(by trigger: Trigger) -> APIError {
        var error: APIError = self
        error.trigger = trigger
        return error
    }

    /// Whether the store has failed for a reason that ends by itself.
    public var isStoreInterruption: Bool { trigger == .storeUnavailable || trigger == .storeOutcomeUnknown }
}

extension APIError.Trigger {
    /// Returns the trigger of an error from another server, which only Kubernetes' message tells.
    public init?(code: Int, message: String) {
        let bytes: [UInt8] = Array(message.utf8)
        func begins(_ text: String) -> Bool { bytes.starts(with: text.utf8) }
        func has(_ text: String) -> Bool { bytes.indices.contains { bytes[$0...].starts(with: text.utf8) } }
        func says(_ text: String) -> Bool { begins("etcdserver: \(text)") }
        switch code {
        case _ where begins("admission webhook "): self = .webhook
        case 403 where has("exceeded quota"): self = .quota
        case 404 where begins("no matches for kind"): self = .unknownKind
        case 413 where says("request is too large"), 500 where says("request is too large"): self = .storeLimit
        case 500 where says("mvcc: database space exceeded"): self = .storeFull
        case 500
        where ["no leader", "leader changed", "request timed out", "server stopped", "unavailable"].contains(
            where: says):
            self = .storeOutcomeUnknown
        case 500 where has("unable to transform key") || has("StorageError: corrupt object"):
            self = .unreadableObject
        default: return nil
        }
    }
}
