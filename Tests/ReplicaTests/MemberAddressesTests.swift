import Raft
import Replica
import StoreCore
import Testing

@Suite("Where members are")
struct MemberAddressesTests {
    private static let (a, b, c) = (MemberID(1), MemberID(2), MemberID(3))

    private static func members(_ peers: [MemberID: String]) -> ClusterMembers {
        ClusterMembers(
            cluster: 1, membership: Membership(voters: Array(peers.keys)),
            addresses: Dictionary(uniqueKeysWithValues: peers.map { ($0, .init(name: "n\($0)", peer: $1)) }))
    }

    private let members = members([a: "a", b: "b", c: "c"])

    private func addresses(configured: [String: String] = [:]) -> MemberAddresses {
        MemberAddresses(initialMembers: members, configured: configured)
    }

    @Test func aMemberIsWhereItsLastMessageSaysUntilTheLogSaysSomethingNewer() {
        var known = addresses()
        #expect(known.address(of: Self.c, in: members) == "c")
        known.record(Self.c, at: "d", in: members)
        known.tick(members)
        #expect(known.address(of: Self.c, in: members) == "d")
        // Recorded, and moved once more, which this member learns from the log only.
        for logged in ["d", "e", "c"] {
            let later = Self.members([Self.a: "a", Self.b: "b", Self.c: logged])
            known.tick(later)
            #expect(known.address(of: Self.c, in: later) == logged)
        }
    }

    @Test func nothingIsSentToTheFormerAddressOfAMemberWhoseSuccessorIsThere() {
        var known = addresses()
        known.record(Self.c, at: "b", in: members)
        #expect(known.address(of: Self.c, in: members) == "b")
        #expect(known.address(of: Self.b, in: members) == nil)
        // Two members never have one address in the log.
        #expect(known.moved(in: members, Self.a, at: "a").isEmpty)
        known.record(Self.b, at: "c", in: members)
        #expect(known.moved(in: members, Self.a, at: "a").mapValues(\.peer) == [Self.b: "c", Self.c: "b"])
        known.record(Self.b, at: "a", in: members)
        #expect(known.moved(in: members, Self.a, at: "d").mapValues(\.peer) == [Self.a: "d", Self.b: "a", Self.c: "b"])
        #expect(known.moved(in: members, Self.a, at: "").isEmpty)
    }

    @Test func theSettingsAloneMoveNoMember() {
        let known = addresses(configured: ["n2": "new", "n3": "c"])
        #expect(known.address(of: Self.b, in: members) == "b")
        #expect(known.all(in: members) == ["a", "b", "c", "new"])
    }

    @Test func aRemovedMemberIsReachedWhileItMayNotKnow() {
        var known = addresses()
        known.recordLeaving(Self.c, of: members)
        let later = Self.members([Self.a: "a", Self.b: "b", MemberID(4): "c"])
        known.tick(later)
        #expect(known.address(of: Self.c, in: later) == "c")
        #expect(known.address(of: MemberID(4), in: later) == "c")
        // Removing it again, or hearing from it again, does not cut off its successor.
        known.recordLeaving(Self.c, of: later)
        #expect(known.address(of: MemberID(4), in: later) == "c")
        known.record(Self.c, at: "c", in: later)
        #expect(known.address(of: MemberID(4), in: later) == "c")
    }
}
