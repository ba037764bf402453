/// Work that only the leader of a cluster does, while it leads.
struct LeaderTask: Sendable {
    /// Whether this member is the leader. Has an element for each change.
    let leads: AsyncStream<Bool>
    let work: @Sendable () async -> Void

    /// Runs until cancelled. Returns after the work has ended.
    func run() async {
        var running: Task<Void, Never>?
        for await leads in leads {
            running?.cancel()
            await running?.value
            running = leads ? Task { await work() } : nil
        }
        running?.cancel()
        await running?.value
    }
}
