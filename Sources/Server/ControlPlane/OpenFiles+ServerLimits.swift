import Posix
import Transport

extension OpenFiles {
    /// Reserved for the log, snapshots and other members.
    private static let reservedCount: Int = 256

    /// Raises the process' limit as far as possible, and limits clients' connections to the unreserved part.
    static func serverLimits() -> ServerLimits {
        let limit = raiseLimit()
        var limits = ServerLimits()
        limits.connectionsMax = min(limits.connectionsMax, max(limit - reservedCount, limit / 2))
        return limits
    }
}
