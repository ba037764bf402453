import Raft
import Replica
import StoreCore
import Testing

@Suite("What an operator wants of the leader")
struct MembershipRequestTests {
    static let requests: [MembershipRequest] = [
        .addLearner(MemberID(9), .init(name: "n4", peer: "h4:1")), .promote(MemberID(9)),
        .remove(MemberID(.max)), .transfer(to: MemberID(2)), .transfer(to: nil),
        .progress,
    ]
    private static let envelope = MemberFrame.Envelope(
        cluster: 5, from: MemberID(1), to: MemberID(2))

    @Test(arguments: requests)
    func arrivesAsItWasSaid(request: MembershipRequest) throws {
        let frame = MemberFrame.membershipRequest(Self.envelope, number: 7, request)
        let bytes = frame.encoded()
        let read = try MemberFrame(bytes.raw)
        #expect(read == frame)
    }

    private static let answers: [MembershipResponse] = [
        .granted, .notNow("try again"), .refused("n9 is no member"),
        .progress([
            MemberProgress(member: MemberID(1), entriesBehind: 0, isHeard: true),
            MemberProgress(member: MemberID(.max), entriesBehind: 300, isHeard: false),
        ]),
    ]

    @Test(arguments: answers)
    func isAnsweredInTheLeadersWords(answer: MembershipResponse) throws {
        let frame = MemberFrame.membershipResponse(Self.envelope, number: 7, answer)
        let bytes = frame.encoded()
        let read = try MemberFrame(bytes.raw)
        #expect(read == frame)
    }

    /// A learner that nobody finds, a member without a number, and what a later version may want.
    @Test(
        arguments: [
            .addLearner(MemberID(9), .init(name: "n4", peer: "")), .promote(MemberID(0)),
        ] as [MembershipRequest])
    func isRefusedIfItCannotBeMeant(request: MembershipRequest) {
        let bytes = MemberFrame.membershipRequest(Self.envelope, number: 7, request).encoded()
        #expect(throws: PeerFrameError.self) { try MemberFrame(bytes.raw) }
    }
}
