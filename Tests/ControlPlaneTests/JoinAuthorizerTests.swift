import Joining
import Testing

@testable import Store
@testable import ControlPlane

@Suite("Who is admitted to a cluster")
struct JoinAuthorizerTests {
    private static let issued = IssuedToken(text: "0102030405060708090a0b0c0d0e0f1011121314 4600 n2")

    private func plan() throws -> ClusterPlan {
        var flags = ClusterPlan.Flags(name: "n1")
        flags.initialCluster = "n1=https://10.0.0.1:1,n2=https://10.0.0.2:1,n3=https://10.0.0.3:1"
        return try ClusterPlan(flags)
    }

    private func member(_ name: String, isVoter: Bool = true) -> MemberStatus.Member {
        MemberStatus.Member(
            number: UInt64(name.dropFirst())!, name: name, peerAddress: "10.0.0.\(name.dropFirst()):1",
            isVoter: isVoter, isEstablishedVoter: isVoter)
    }

    private func decide(
        _ name: String, at address: String, by token: IssuedToken? = nil, _ members: [MemberStatus.Member]?
    ) throws -> JoinAuthorizer.Decision {
        try JoinAuthorizer.decide(
            on: JoinRequest(name: name, address: address), by: token, plan: plan(), members: members)
    }

    @Test("One of the first members gets the secrets, before the cluster has begun and whenever it lost them")
    func founder() throws {
        #expect(try decide("n2", at: "10.0.0.2:1", nil) == .secrets)
        let members = [member("n1"), member("n2"), member("n3")]
        #expect(try decide("n2", at: "10.0.0.2:1", members) == .secrets)
        #expect(throws: JoinRefusal.never("n2 is at 10.0.0.2:1, not at 10.0.0.9:1")) {
            try decide("n2", at: "10.0.0.9:1", members)
        }
    }

    @Test("The first members' token admits nobody else, and no member that was removed")
    func others() throws {
        let members = [member("n1"), member("n3"), member("n4")]
        for name in ["n2", "n4", "n5"] {
            let address = "10.0.0.\(name.dropFirst()):1"
            let error = #expect(throws: JoinRefusal.self) { try decide(name, at: address, members) }
            #expect(error?.description.hasSuffix("(martlet store member add \(name))") == true)
        }
        #expect(try decide("n2", at: "10.0.0.2:1", by: Self.issued, members) == .newLearner)
    }

    @Test("A member that may have voted does not come back under its number without its log")
    func voter() throws {
        let token = Self.issued
        let learner = [member("n1"), member("n4", isVoter: false)]
        #expect(try decide("n4", at: "10.0.0.4:1", by: token, learner) == .learner(4))
        #expect(try decide("n2", at: "10.0.0.2:1", by: token, [member("n2", isVoter: false)]) == .learner(2))
        let error = #expect(throws: JoinRefusal.self) {
            try decide("n4", at: "10.0.0.4:1", by: token, [member("n1"), member("n4")])
        }
        #expect(error?.description.contains("martlet store member remove n4") == true)
    }
}
