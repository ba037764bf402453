internal import Raft

extension Store {
    @TaskLocal private static var fenceOfTask: Term?

    /// The only term in which the current task may write; nil for any.
    var fence: Term? { isClustered ? Self.fenceOfTask : nil }

    /// Runs work whose writes are valid only as long as this member leads the current term.
    ///
    /// Puts, deletes and transactions of this task, and of the tasks that it creates, are never forwarded or kept for
    /// another leader. They fail with ``StoreError/noLeader`` instead. Each write that commits therefore precedes the
    /// first entry of the next leader, whose linearizable reads include it. A store without members has no terms.
    package func fenced(_ work: @Sendable () async -> Void) async {
        await Self.$fenceOfTask.withValue(memberStatus.map { Term($0.term) }) { await work() }
    }
}
