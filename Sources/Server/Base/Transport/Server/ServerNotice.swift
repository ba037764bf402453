import Synchronization

/// An event on a server's connections, for operators. Its text is one sentence.
public enum ServerNotice: Hashable, Sendable, CustomStringConvertible {
    /// The number of open connections is at its limit; further ones are closed immediately.
    case connectionsRefused(connectionsMax: Int)
    /// Accepting a connection failed; the server will try again shortly.
    case acceptFailed(reason: String)
    /// A connection was closed because its socket could not be set up.
    case connectionDropped(reason: String)

    public var description: String {
        switch self {
        case .connectionsRefused(let connectionsMax):
            "new connections are refused, as \(connectionsMax) are open and no more are allowed: close "
                + "some, or start again with a higher limit of open files (ulimit -n)"
        case .acceptFailed(let reason):
            "connections cannot be accepted at the moment: \(reason)"
        case .connectionDropped(let reason):
            "a connection was dropped because its socket could not be set up: \(reason)"
        }
    }
}

/// Forwards notices, each at most once in ten seconds. May be called from any thread.
package final class ServerNotices: Sendable {
    private static let interval = Duration.seconds(10)
    private let report: @Sendable (ServerNotice) -> Void
    private let lastTimes = Mutex<[ServerNotice: ContinuousClock.Instant]>([:])

    package init(_ report: @escaping @Sendable (ServerNotice) -> Void) { self.report = report }

    package func post(_ notice: ServerNotice) {
        let isDue = lastTimes.withLock { times in
            let now = ContinuousClock.now
            if let last = times[notice], now - last < Self.interval { return false }
            times[notice] = now
            return true
        }
        if isDue { report(notice) }
    }
}
