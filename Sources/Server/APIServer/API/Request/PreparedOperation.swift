import Authorization
import ByteText
import Registry
import Synchronization

/// The route and the parsed parameters of a stream's latest write, for the following ones that differ only in the name
/// and the body.
///
/// Like a ``PreparedRequest``, it has no decision about the client.
public final class PreparedOperation: Sendable {
    /// The result of routing a request and parsing its parameters.
    struct Routed: Sendable {
        let handler: OperationHandler
        let counted: RequestClass
        var operation: Operation
    }

    private final class Write: Sendable {
        let generation: UInt64
        let target: RequestTarget
        let parameters: QueryParameters
        let userAgent: String
        let mediaType: String
        let routed: Routed

        init(_ request: ObjectRequest, _ routed: Routed, generation: UInt64) {
            self.generation = generation
            self.routed = routed
            target = request.target
            parameters = request.parameters
            userAgent = request.userAgent
            mediaType = request.mediaType
        }

        func matches(_ request: ObjectRequest) -> Bool {
            let other: RequestTarget = request.target
            return other.verb == target.verb && other.resource == target.resource && other.group == target.group
                && other.version == target.version && other.namespace == target.namespace
                && other.subresource == target.subresource && (other.name == nil) == (target.name == nil)
                && request.mediaType == mediaType && request.userAgent == userAgent && request.parameters == parameters
        }
    }

    private let latest: Mutex<Write?> = Mutex(nil)

    public init() {}

    /// Returns nil unless the request is like the latest one.
    func routed(_ request: ObjectRequest, generation: UInt64) -> Routed? {
        guard let write = latest.withLock({ $0 }), write.generation == generation, write.matches(request) else {
            return nil
        }
        var routed: Routed = write.routed
        routed.operation.reuse(by: request.caller, name: request.target.name, body: request.body)
        return routed
    }

    /// - Parameter generation: From before the request was routed.
    func keep(_ routed: Routed, of request: ObjectRequest, generation: UInt64) {
        guard routed.operation.isReusable else { return }
        var kept: Routed = routed
        kept.operation.reuse(by: request.caller, name: nil, body: [])
        let write: Write = Write(request, kept, generation: generation)
        latest.withLock { $0 = write }
    }
}
