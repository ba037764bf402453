import Store
import Testing
import Waiting

@Suite("The work of a leader")
struct FencingTests {
    /// Returns when the store leads.
    private func makeLeader(_ store: Store, in cluster: Cluster) async throws {
        try await wait(while: {
            let leader = try await cluster.leader()
            guard leader !== store else { return false }
            // A refused or failed transfer is repeated.
            do throws(MemberChangeRefusal) { try await leader.transferLeadership(to: store.memberStatus?.me) } catch {}
            return true
        })
    }

    @Test func writesNeitherThroughTheNextLeaderNorInALaterTerm() async throws {
        let cluster = try Cluster(3)
        try await cluster.becomeWhole()
        let first = try await cluster.leader()
        let second = try #require(cluster.stores.first { $0 !== first })
        await first.fenced {
            do {
                for leader in [second, first] {
                    // A detached task is outside the fence.
                    try await Task.detached { try await makeLeader(leader, in: cluster) }.value
                    await #expect(throws: StoreError.noLeader) { try await first.put("late", "x") }
                    await #expect(throws: StoreError.noLeader) {
                        try await Task { try await first.put("late", "x") }.value
                    }
                }
            } catch { Issue.record(error) }
        }
        try await first.confirmPatiently()
        #expect(try first.text("late") == nil)
    }

    @Test func writesInItsOwnTerm() async throws {
        let cluster = try Cluster(1)
        let store = try await cluster.leader()
        // A pause of the process begins another term.
        try await wait(while: {
            await store.fenced { _ = try? await store.put("timely", "x") }
            return try store.text("timely") == nil
        })
        #expect(try store.text("timely") == "x")
    }
}
