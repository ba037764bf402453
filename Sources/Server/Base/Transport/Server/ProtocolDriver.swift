import NIOCore

/// One version of HTTP on one connection. Converts bytes to bytes, without sockets and TLS.
protocol ProtocolDriver: AnyObject {
    /// Receives plaintext from the client.
    func receive(_ bytes: Span<UInt8>)
    /// Appends the next bytes to send, about `bytesMax` at most, or nothing.
    func fill(_ output: inout [UInt8], bytesMax: Int)
    /// Whether the connection should end once all appended bytes are sent.
    var isFinished: Bool { get }
    /// Whether the client may still send bytes that will not be read.
    var hasUnreadInput: Bool { get }
    var phase: ConnectionPhase { get }
    /// Ends requests that have exceeded their time limit. Returns the latest time for the next call.
    func endOverdue(now: NIODeadline) -> NIODeadline?
    /// Whether a request is in flight that a shutdown waits for.
    var hasAwaitedRequest: Bool { get }
    /// Has the client send its next requests over a new connection. Those in flight continue.
    func askToReconnect()
    /// Refuses new requests, and finishes when those in flight have ended.
    func shutDown()
    /// The connection has ended.
    func abandon()
}

/// What a connection waits for, which determines its timeout. The request count distinguishes consecutive
/// phases of the same kind.
enum ConnectionPhase: Equatable {
    /// No request is in flight.
    case idle(requestCount: Int)
    /// The rest of a request's head, or of a body that is discarded.
    case reading(requestCount: Int)
    /// Requests are in flight.
    case answering
    /// The last bytes are being sent.
    case finishing
}

/// The driver's interface to its connection.
protocol DriverHost: AnyObject {
    var executor: EventLoopExecutor { get }
    /// The connection and the client's current identity.
    var info: ConnectionInfo { get }
    /// There are bytes to send, or `isFinished` changed.
    func outputIsReady()
    /// Pauses or resumes reading from the socket.
    func setReading(_ isReading: Bool)
    /// Schedules a call of ``ProtocolDriver/endOverdue(now:)`` soon after `deadline`.
    func checkDeadlines(by deadline: NIODeadline)
    /// The current value of the `Date` field: `Sun, 06 Nov 1994 08:49:37 GMT`.
    var date: [UInt8] { get }
    /// Monotonic time, for rates.
    var secondsUp: Int64 { get }
}

/// Shared by all requests of a connection.
struct ConnectionScope {
    let limits: ServerLimits
    let handler: any RequestHandler
}
