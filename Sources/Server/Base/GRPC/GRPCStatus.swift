import Encodings
public import Transport

/// The result of a call, which follows the last message as trailer fields.
public struct GRPCStatus: Error, Equatable, Sendable {
    /// gRPC's codes, with its numbers.
    public enum Code: Int, Sendable {
        case ok = 0
        case cancelled, unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists, permissionDenied
        case resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented, internalError
        case unavailable, dataLoss, unauthenticated
    }

    public var code: Code
    /// For people; empty for a success.
    public var message: String
    /// For a client: whether the server has certainly not begun the call.
    public var isUnbegun: Bool = false
    /// For a server: whether the call may succeed later, although its code is RESOURCE_EXHAUSTED.
    public var asksForRetry: Bool = false

    public init(_ code: Code, _ message: String = "") { (self.code, self.message) = (code, message) }

    public static let ok = GRPCStatus(.ok)

    /// The fields that tell the client the result.
    public var trailers: HTTPHeaders {
        var fields: HTTPHeaders = ["grpc-status": "\(code.rawValue)"]
        if asksForRetry { fields.add("retry-after", "1") }
        guard !message.isEmpty else { return fields }
        let start = String(decoding: message.utf8.prefix(Self.messageBytesMax), as: UTF8.self)
        fields.add("grpc-message", Self.escaped(start) + (message.utf8.count > Self.messageBytesMax ? "..." : ""))
        return fields
    }

    /// Clients reject trailers above 8 KB, and lose the code with them. An escaped byte takes three.
    private static let messageBytesMax: Int = 2048

    /// Escapes `%` and everything that is not printable ASCII, as `%E2`.
    static func escaped(_ message: String) -> String {
        PercentEncoding.encode(message) { $0 >= 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "%") }
    }
}
