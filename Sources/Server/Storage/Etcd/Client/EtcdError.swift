import GRPC
import Transport

/// Why an etcd did not do what it was asked; one case for each different reaction of a caller.
public enum EtcdError: Error, Equatable, Sendable, CustomStringConvertible {
    /// Nothing has happened: no endpoint can be reached, or none has a leader.
    case unavailable(String)
    /// The answer was lost: the request may have been executed, or may be yet.
    case outcomeUnknown(String)
    /// The revision is older than all that the store has.
    case compacted
    /// The store is not there yet.
    case future
    /// The store's quota is used up: it accepts deletions only.
    case noSpace
    case tooLarge
    /// Too many requests wait.
    case overloaded
    /// The user, the password or the certificate is not accepted.
    case refused(String)
    /// Nothing has happened: the token has expired, or etcd's users have changed since it was issued.
    case tokenRejected(String)
    /// Anything else, in the server's words.
    case other(String)

    init(_ status: GRPCStatus, wasSent: Bool) {
        let text = status.message
        func says(_ words: String) -> Bool { text.contains(words) }
        let isUnproposed: Bool = says("no leader") || says("not leader") || says("not capable")
        self =
            switch status.code {
            // The codes of these two differ between versions of etcd.
            case _ where Self.tokenRejections.contains(where: says): .tokenRejected(text)
            case _ where says("not supported for learner"): .unavailable(text)
            // etcd's gRPC proxy passes on the text of an error, but not its code.
            case .unknown where says(Self.compacted.description): .compacted
            case .unknown where says(Self.future.description): .future
            case .unknown where says(Self.noSpace.description): .noSpace
            case .unknown where says(Self.tooLarge.description) || says("too many operations"): .tooLarge
            case .unknown where says(Self.overloaded.description): .overloaded
            case .unavailable where status.isUnbegun: .unavailable(text)
            case .outOfRange where says("compacted"): .compacted
            case .outOfRange: .future
            case .resourceExhausted where says("space exceeded"): .noSpace
            // gRPC has a size limit of its own, above etcd's.
            case .resourceExhausted where says("larger than max"): .tooLarge
            case .resourceExhausted: .overloaded
            case .invalidArgument where says("too large") || says("too many operations"): .tooLarge
            // Said before the request is proposed.
            case .unavailable where isUnproposed, .failedPrecondition where isUnproposed: .unavailable(text)
            case .unavailable, .deadlineExceeded, .cancelled, .unknown, .internalError:
                wasSent ? .outcomeUnknown(text) : .unavailable(text)
            case .unauthenticated, .permissionDenied: .refused(text)
            case .invalidArgument where says("authentication failed"): .refused(text)
            default: .other(text)
            }
    }

    /// - Source: shouldRefreshToken in etcd's client/v3/retry_interceptor.go.
    private static let tokenRejections: [String] = [
        "invalid auth token", "revision of auth store is old", "revision in header is old", "user name is empty",
    ]

    public var description: String {
        switch self {
        case .unavailable(let text), .outcomeUnknown(let text), .refused(let text), .tokenRejected(let text),
            .other(let text):
            text
        case .compacted: "etcdserver: mvcc: required revision has been compacted"
        case .future: "etcdserver: mvcc: required revision is a future revision"
        case .noSpace: "etcdserver: mvcc: database space exceeded"
        case .tooLarge: "etcdserver: request is too large"
        case .overloaded: "etcdserver: too many requests"
        }
    }
}
