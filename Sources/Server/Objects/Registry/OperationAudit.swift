import Wire

/// Receives what only the execution of an operation knows, for the audit log.
package protocol OperationAudit: AnyObject, Sendable {
    /// Whether the log has what the client sent.
    var hasRequestObject: Bool { get }

    /// Adds an annotation, unless there is one with this key.
    func annotate(_ key: String, _ value: String)

    /// Records an object of the request. The first is the client's; others are made of it.
    func record(request object: Message)

    /// Records the JSON of a patch in YAML, so that the log need not convert it again.
    func record(convertedPatch json: [UInt8])
}

extension Value {
    /// JSON, or the text of what is none.
    init(loggedJSON bytes: [UInt8]) {
        do throws(JSONError) { self = try Value(json: bytes) } catch {
            self = .string(String(decoding: bytes, as: UTF8.self))
        }
    }
}
