import Raft
import Replica
import StoreCore
import Testing

/// One incarnation of an initial member.
private struct InitialMember {
    let id: MemberID
    var bootstrap: ClusterBootstrap

    init(
        _ number: UInt64, of count: Int = 3, incarnation: UInt64? = nil, hasBegun: Bool = false, needsAll: Bool = false
    ) {
        id = MemberID(number)
        let all = (1...UInt64(count)).map { MemberID($0) }
        bootstrap = ClusterBootstrap(
            of: id, in: Membership(voters: all), incarnation: incarnation ?? 100 + number, hasBegun: hasBegun,
            needsAll: needsAll)
    }

    var hasBegun: Bool { bootstrap.hasBegun }

    /// It ends, and is started again with its disk.
    mutating func restart(of count: Int = 3) {
        let all = (1...UInt64(count)).map { MemberID($0) }
        bootstrap = ClusterBootstrap(
            of: id, in: Membership(voters: all), incarnation: bootstrap.incarnation,
            incarnations: hasBegun ? bootstrap.incarnations : [:], hasBegun: hasBegun)
    }

    /// Hears where `other` stands, who may know its number.
    mutating func hear(
        _ other: InitialMember, isFresh: Bool = false, number: MemberID? = nil
    ) -> ClusterBootstrap.Verdict {
        bootstrap.receive(
            other.bootstrap.statement(
                to: id, address: "-", number: number ?? (other.hasBegun ? id : nil)),
            from: other.id, isFresh: isFresh
        ).verdict
    }

    /// Waits as long as all are waited for.
    mutating func wait() -> ClusterBootstrap.Verdict {
        var verdict = ClusterBootstrap.Verdict.wait
        for _ in 0...ClusterBootstrap.waitTicksMax where !hasBegun { verdict = bootstrap.tick() }
        return verdict
    }
}

@Suite("The first members of a cluster")
struct ClusterBootstrapTests {
    @Test func beginAsSoonAsAllKnowOfEachOther() {
        var (a, b, c) = (InitialMember(1), InitialMember(2), InitialMember(3))
        #expect(a.bootstrap.tick() == .ask)
        #expect(a.hear(b) == .wait, "b has not heard of a: it might be of an earlier life")
        #expect(b.hear(a) == .wait && c.hear(a) == .wait)
        #expect(a.hear(b) == .wait && a.hear(c) == .begin)
        // Who began with them is no proof that they are late.
        #expect(b.hear(a) == .wait && b.hear(c) == .wait && c.hear(b) == .wait)
        #expect(b.hear(c) == .begin && c.hear(a) == .begin)
    }

    @Test func aMajorityWaitsForTheOthersAWhile() {
        var (a, b) = (InitialMember(1), InitialMember(2))
        _ = (a.hear(b), b.hear(a), a.hear(b), b.hear(a))
        #expect(!a.hasBegun && !b.hasBegun)
        #expect(a.wait() == .begin)
        #expect(b.hear(a) == .wait, "it waits as long itself")
        #expect(b.wait() == .begin)
    }

    @Test func aMajorityIsNotEnoughIfOneOfItWasGivenKeys() {
        var a = InitialMember(1, needsAll: true)
        var b = InitialMember(2)
        var c = InitialMember(3)
        for _ in 0..<2 { _ = (a.hear(b), b.hear(a)) }
        #expect(a.wait() != .begin && b.wait() != .begin)
        _ = c.hear(b)
        #expect(b.hear(c) == .begin)
        #expect(a.hear(b) == .begin, "the cluster is founded, and counts on it")
    }

    @Test func noMajorityNeverBegins() {
        var a = InitialMember(1)
        #expect(a.wait() != .begin && !a.hasBegun)
        #expect(a.wait() != .begin && !a.hasBegun)
    }

    @Test func anInitialMemberWithoutItsDiskIsLost() {
        var old = InitialMember(3)
        var (a, b) = (InitialMember(1), InitialMember(2))
        for _ in 0..<2 { _ = (a.hear(b), a.hear(old), b.hear(a), b.hear(old), old.hear(a), old.hear(b)) }
        #expect(a.hasBegun && b.hasBegun && old.hasBegun)
        var new = InitialMember(3, incarnation: 7)
        #expect(a.hear(new) == .wait)
        #expect(new.hear(a) == .lost(number: new.id))
    }

    @Test func whoComesAfterTheOthersHaveBegunRejoins() {
        var (a, b) = (InitialMember(1), InitialMember(2))
        for _ in 0..<2 { _ = (a.hear(b), b.hear(a)) }
        #expect(a.wait() == .begin && b.wait() == .begin)
        var c = InitialMember(3)
        #expect(c.hear(b) == .lost(number: c.id))
    }

    @Test func whoEndsBeforeItHasBegunIsNotLateIfItHasItsDisk() {
        var (a, b, c) = (InitialMember(1), InitialMember(2), InitialMember(3))
        _ = (a.hear(b), b.hear(a), c.hear(a), a.hear(b), a.hear(c))
        #expect(a.hasBegun && !b.hasBegun && !c.hasBegun)
        // Were both late, one that has begun would never have a majority to let them in.
        b.restart()
        c.restart()
        #expect(b.hear(a) == .wait && c.hear(a) == .wait)
        a.restart()
        #expect(b.hear(a) == .wait && c.hear(a) == .wait)
        #expect(b.wait() == .begin && c.wait() == .begin)
    }

    @Test func whoComesBeforeAnythingHasComeOfItIsCounted() {
        var (a, b) = (InitialMember(1, of: 5, hasBegun: true), InitialMember(2, of: 5))
        _ = a.hear(b, isFresh: true)
        #expect(b.hear(a) == .wait)
        var c = InitialMember(3, of: 5)
        _ = a.hear(c, isFresh: false)
        #expect(c.hear(a) == .lost(number: c.id))
        // It may have lost what it had: the first life counts.
        var another = InitialMember(2, of: 5, incarnation: 7)
        _ = a.hear(another, isFresh: true)
        #expect(another.hear(a) == .lost(number: another.id))
    }

    @Test func whoIsLateWaitsForOneThatKnowsItsNumber() {
        var (b, c) = (InitialMember(2), InitialMember(3))
        // Let in just now, the other knows of no members yet.
        let joiner = InitialMember(9, of: 9, hasBegun: true).bootstrap.statement(to: c.id, address: "-")
        #expect(c.bootstrap.receive(joiner, from: MemberID(9), isFresh: true).verdict == .wait)
        for _ in 0..<2 { _ = (b.hear(c), c.hear(b)) }
        #expect(c.wait() != .begin, "others have begun, whoever else has not")
        #expect(c.hear(InitialMember(1, hasBegun: true), number: MemberID(7)) == .lost(number: MemberID(7)))
    }

    @Test func oneThatHasBegunWithoutSomebodyTellsThemSo() {
        var c = InitialMember(3)
        #expect(c.hear(InitialMember(1, hasBegun: true)) == .lost(number: c.id))
    }

    @Test func aStrangerHasNoSayButThatTheClusterHasBegun() {
        var a = InitialMember(1)
        var stranger = InitialMember(9, of: 9)
        _ = stranger.hear(a)
        for _ in 0..<3 { #expect(a.hear(stranger) == .wait) }
        #expect(a.wait() != .begin)
        #expect(a.hear(InitialMember(9, of: 9, hasBegun: true)) == .lost(number: a.id))
    }

    /// All initial members may have left, and taken their addresses with them.
    @Test func askWhoeverTakesThemForAMemberToo() {
        var initialMember = InitialMember(1)
        initialMember.bootstrap.recordContact(of: MemberID(2), at: "h2:1")
        initialMember.bootstrap.recordContact(of: MemberID(9), at: "")
        #expect(initialMember.bootstrap.contacts.isEmpty)
        for number: UInt64 in 10...30 { initialMember.bootstrap.recordContact(of: MemberID(number), at: "h:1") }
        #expect(initialMember.bootstrap.contacts.count == 8)
        #expect(initialMember.bootstrap.contacts[MemberID(10)]?.peer == "h:1")
    }

    @Test func answersAreGivenOnce() {
        var (a, b) = (InitialMember(1), InitialMember(2))
        let first = b.bootstrap.statement(to: a.id, address: "-")
        #expect(a.bootstrap.receive(first, from: b.id, isFresh: true).answers)
        #expect(!a.bootstrap.receive(first, from: b.id, isFresh: true).answers)
        var begun = InitialMember(2, hasBegun: true)
        let asked = a.bootstrap.statement(to: b.id, address: "-")
        #expect(begun.bootstrap.receive(asked, from: a.id, isFresh: true).answers)
        let told = InitialMember(3, hasBegun: true).bootstrap.statement(to: b.id, address: "-")
        #expect(!begun.bootstrap.receive(told, from: MemberID(3), isFresh: true).answers)
        _ = b.hear(a)
    }

    @Test func aStatementIsReadAsItWasWritten() throws {
        let envelope = MemberFrame.Envelope(cluster: 5, from: MemberID(1), to: .anyMember)
        let statement = BootstrapStatement(
            incarnation: 3, hasBegun: true, counted: 4, address: "n1:1", number: MemberID(6), needsAll: true)
        let frame = MemberFrame.bootstrap(envelope, statement)
        let bytes = frame.encoded()
        #expect(try MemberFrame(bytes.raw) == frame)
    }
}
