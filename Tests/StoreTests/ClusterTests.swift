import Store
import StoreCore
import Testing
import Waiting

@Suite("A store of three members", .serialized)
struct ClusterTests {
    /// For writes that must take effect exactly once. If an election leaves the outcome of one unknown, there is nothing
    /// to check, and `body` gets a new cluster.
    private func withKnownOutcomes(_ body: (Cluster) async throws -> Void) async throws {
        try await patiently { try await body(try Cluster(3, adjusting: { $0.merge = addUpToTen })) }
    }

    @Test func takesWritesAtEachMemberAndReadsThemAtEach() async throws {
        let cluster = try Cluster(3)
        for (number, store) in cluster.stores.enumerated() {
            let revision = try await store.putPatiently("key-\(number)", "from \(number)")
            for other in cluster.stores {
                try await other.confirmPatiently()
                #expect(other.revision >= revision)
                #expect(try other.text("key-\(number)") == "from \(number)")
            }
        }
    }

    /// Before any other member joins, its own state is the newest.
    @Test func readsWhatItWroteWhileItIsAlone() async throws {
        let cluster = try Cluster(1)
        let store = cluster.stores[0]
        for number in 0..<100 {
            let revision = try await store.putPatiently("key", "\(number)")
            try await store.confirmPatiently()
            #expect(store.revision >= revision)
        }
    }

    @Test func mergesWhatAllMembersAddAtOnce() async throws {
        try await withKnownOutcomes { cluster in
            try await cluster.put("sum", "0")
            for store in cluster.stores { try await store.confirmPatiently() }
            let added = try await withThrowingTaskGroup(of: Bool.self) { group in
                for number in 0..<30 {
                    group.addTask {
                        try await cluster.stores[number % 3].propose(
                            Transaction(
                                then: [.put(key: .text("k\(number)"), value: .text("1"))],
                                merging: [Merge(.text("sum"), .text("1"))])
                        ).succeeded
                    }
                }
                return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
            }
            #expect(added == 10)
            for store in cluster.stores {
                try await store.confirmPatiently()
                #expect(try store.text("sum") == "10")
                #expect(try store.range(RangeQuery(.prefix(.text("k")), countOnly: true)).count == 10)
            }
        }
    }

    /// Whichever member is asked; the leader decides.
    @Test func letsNobodyInTwice() async throws {
        let cluster = try Cluster(3)
        try await cluster.put("a", "1")
        for store in cluster.stores {
            var refusal = ""
            // On a busy machine, leaders change.
            while refusal.isEmpty || refusal.hasSuffix("try again") || refusal.contains("has not answered") {
                do throws(MemberChangeRefusal) {
                    try await store.change(.addLearner(77, .init(name: "n1", peerAddress: "x:1")))
                    refusal = "none"
                } catch { refusal = "\(error)" }
            }
            #expect(refusal == "there is a member n1 at n1:1")
        }
    }

    /// What it has would stand still, and somebody might take it for the cluster's.
    @Test(arguments: [true, false])
    func endsAMemberThatIsRemovedForGood(isLeader: Bool) async throws {
        let cluster = try Cluster(3)
        let leader = try await cluster.leader()
        let removed = try #require(cluster.stores.first { ($0 === leader) == isLeader })
        try await cluster.remove(try #require(removed.memberStatus?.me))
        let place = try await cluster.placeOfTheRemoved()
        let store = try #require(cluster.store(place))
        #expect(store === removed)
        // Nobody waits for it.
        await #expect(throws: StoreError.closed) { try await store.putPatiently("late", "1") }
        cluster.stop(store)
        #expect(throws: StoreError.removed) { try cluster.start(place) }
        try await cluster.put("a", "1")
        for other in cluster.stores {
            try await other.confirmPatiently()
            #expect(try other.text("a") == "1" && other.memberStatus?.members.count == 2)
        }
    }

    @Test func tellsTheMemberThatAskedWhatWasThereBefore() async throws {
        try await withKnownOutcomes { cluster in
            let leader = try await cluster.leader()
            let other = try #require(cluster.stores.first { $0 !== leader })
            try await other.put("a", "1")
            let result = try await other.propose(
                Transaction(
                    if: [Compare(.text("a"), .equal, .value(.text("1")))],
                    then: [
                        .put(key: .text("a"), value: .text("2"), previous: true),
                        .range(RangeQuery(.key(.text("a")))),
                    ]))
            #expect(result.succeeded)
            guard case .put(let previous) = result.results[0], case .range(let now) = result.results[1]
            else { return #expect(Bool(false), "other results: \(result.results)") }
            #expect(previous?.text == "1")
            #expect(now.entries.map(\.text) == ["2"])
            await #expect(throws: StoreError.conflict(current: result.revision)) {
                try await patiently { try await other.put("a", "3", expecting: .start) }
            }
            let deleted = try await other.delete("a", expecting: result.revision)
            #expect(deleted > result.revision)
        }
    }

    @Test func tellsTheMemberThatAskedTheRevisionOfEachChange() async throws {
        try await withKnownOutcomes { cluster in
            let leader = try await cluster.leader()
            let other = try #require(cluster.stores.first { $0 !== leader })
            let start = try await other.put("sum", "1").number
            var transaction = Transaction(
                then: [
                    .put(key: .text("a"), value: .text("1")), .delete(.key(.text("none"))),
                    .put(key: .text("a"), value: .text("2"), previous: true), .delete(.key(.text("a"))),
                ],
                merging: [Merge(.text("sum"), .text("2"))])
            transaction.separatesRevisions = true
            let result = try await other.propose(transaction)
            #expect(result.revisions.map { $0.number - start } == [1, 1, 2, 3])
            #expect(result.revision.number == start + 4 && result.results.count == 4)
            guard case .put(let previous) = result.results[2], case .deleted(let count, _) = result.results[3]
            else { return #expect(Bool(false), "other results: \(result.results)") }
            #expect(previous?.text == "1" && count == 1)
            #expect(try other.contents() == "leader= sum=3")
            #expect(try other.events(in: .all, after: Revision(start)).events.count == 4)
        }
    }

    @Test func electsAnotherLeaderAndLosesNothingWhenItsLeaderIsCutOff() async throws {
        let cluster = try Cluster(3)
        let first = try await cluster.leader()
        for number in 0..<100 { try await first.putPatiently("k\(number)", "1") }
        let firstNumber = try #require(first.memberStatus?.me)
        cluster.cutOff([firstNumber])
        // It does not know yet that it is cut off: what it decides now is void later.
        let lost = Task { try await first.put("void", "1") }
        let second = try await cluster.leader()
        #expect(second !== first)
        for number in 0..<100 { #expect(try second.text("k\(number)") == "1") }
        let revision = try await second.putPatiently("k0", "2")
        await #expect(throws: StoreError.self) { try await lost.value }
        cluster.cutOff([])
        try await first.confirmPatiently()
        #expect(first.revision >= revision)
        #expect(try first.text("k0") == "2")
        #expect(try first.text("void") == nil)
        #expect(try first.contents() == second.contents())
    }

    @Test func refusesWritesWithoutAMajorityWithinFiveSeconds() async throws {
        let cluster = try Cluster(3)
        let leader = try await cluster.leader()
        try await leader.putPatiently("a", "1")
        let others = cluster.stores.filter { $0 !== leader }
        cluster.cutOff(others.compactMap { $0.memberStatus?.me })
        await #expect(throws: StoreError.self) { try await leader.put("b", "1") }
        await #expect(throws: StoreError.noLeader) { try await leader.put("b", "1") }
        await #expect(throws: StoreError.noLeader) { try await leader.confirmNewest() }
        #expect(try leader.text("a") == "1")
        cluster.cutOff([])
        let revision = try await cluster.put("c", "1")
        try await leader.confirmPatiently()
        #expect(leader.revision >= revision)
    }

    @Test func refusesWhatWouldBeTooMuchUncommittedAndGoesOn() async throws {
        let cluster = try Cluster(3)
        let leader = try await cluster.leader()
        let others = cluster.stores.filter { $0 !== leader }
        cluster.cutOff(others.compactMap { $0.memberStatus?.me })
        // More than may be uncommitted, before the leader knows that it is alone.
        let value = [UInt8](repeating: 1, count: 4 << 20)
        let results = await withTaskGroup(of: Bool.self) { group in
            for number in 0..<24 {
                group.addTask { (try? await leader.put(.text("big-\(number)"), value)) != nil }
            }
            return await group.reduce(into: [Bool]()) { $0.append($1) }
        }
        #expect(!results.contains(true))
        cluster.cutOff([])
        let revision = try await cluster.put("small", "x")
        try await leader.confirmPatiently()
        #expect(leader.revision >= revision)
    }

    @Test func givesAMemberThatIsFarBehindItsSegments() async throws {
        let cluster = try Cluster(3)
        _ = try await cluster.leader()
        let late = try #require(cluster.store(2))
        try await late.confirmPatiently()
        cluster.stop(late)
        let leader = try await cluster.leader()
        let value = String(repeating: "v", count: 1000)
        for number in 0..<600 { try await cluster.put("k\(number % 7)", "\(number) \(value)") }
        for store in cluster.stores { try await store.confirmPatiently() }
        let full = cluster.stores.map { (store: $0, bytes: $0.logBytes) }
        try await cluster.write { store throws(StoreError) in try await store.compact(at: store.revision) }
        // Segments are given back in the background, and the entries in them are gone then. Either member may lead.
        for (store, bytes) in full { try await wait(while: { store.logBytes >= bytes }) }
        try await leader.confirmPatiently()
        try cluster.start(2)
        let restarted = try await cluster.reopenWithSnapshot(2)
        try await restarted.confirmPatiently()
        #expect(try restarted.contents() == leader.contents())
        #expect(restarted.compactedRevision == leader.compactedRevision)
        let revision = try await restarted.putPatiently("after", "x")
        try await leader.confirmPatiently()
        #expect(leader.revision >= revision)
    }

    @Test func goesOnFromItsLogAfterARestartOfEachMember() async throws {
        let cluster = try Cluster(3)
        var expected = try await cluster.put("n", "0")
        for round in 1...3 {
            for place in 0..<3 {
                cluster.stop(try #require(cluster.store(place)))
                let restarted = try cluster.start(place)
                let revision = try await restarted.putPatiently("n", "\(round)-\(place)")
                #expect(revision > expected)
                expected = revision
            }
        }
        for store in cluster.stores {
            try await store.confirmPatiently()
            #expect(try store.text("n") == "3-2")
        }
    }
}
