package import StoreCore

extension MemberLoop {
    /// The identity file for a stop, after which nothing more is written to the log. Nil if the log's end is not
    /// durable, if the log is about to be replaced, or if the member has promised nothing yet.
    package func stoppedIdentity(_ replica: borrowing Replica) -> IdentityFile? {
        guard !isEnding, identity.log == .begun, replica.isAtRest else { return nil }
        var stopped = identity
        stopped.logEnd = LogEnd(replica.writtenEnd)
        return stopped
    }
}
