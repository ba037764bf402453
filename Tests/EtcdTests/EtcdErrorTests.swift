import GRPC
import Testing

@testable import Etcd

@Suite("Errors of etcd")
struct EtcdErrorTests {
    /// etcd 3.5 and 3.6 use different codes.
    @Test(arguments: [GRPCStatus.Code.unavailable, .failedPrecondition])
    func ofALearnerLetAWriteGoToAnotherMember(_ code: GRPCStatus.Code) {
        let text = "etcdserver: rpc not supported for learner"
        #expect(EtcdError(GRPCStatus(code, text), wasSent: true) == .unavailable(text))
    }

    @Test(arguments: [
        (GRPCStatus.Code.unauthenticated, "etcdserver: invalid auth token"),
        (.invalidArgument, "etcdserver: revision of auth store is old"),
        (.invalidArgument, "etcdserver: user name is empty"),
    ])
    func aboutATokenLeadToAnotherLogin(_ code: GRPCStatus.Code, _ text: String) {
        #expect(EtcdError(GRPCStatus(code, text), wasSent: true) == .tokenRejected(text))
    }

    @Test(arguments: [GRPCStatus.Code.unavailable, .failedPrecondition], ["not leader", "not capable"])
    func beforeAProposalLetAWriteGoToAnotherMember(_ code: GRPCStatus.Code, _ words: String) {
        let text = "etcdserver: \(words)"
        #expect(EtcdError(GRPCStatus(code, text), wasSent: true) == .unavailable(text))
    }

    @Test func aboutTheSizeOfAMessageAreNoOverload() {
        let status = GRPCStatus(.resourceExhausted, "grpc: received message larger than max (2500000 vs. 2097152)")
        #expect(EtcdError(status, wasSent: true) == .tooLarge)
    }
}
