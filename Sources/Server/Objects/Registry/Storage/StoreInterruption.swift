package import APIErrors
import ByteText
import StoreCore

/// A failure of the store that ends by itself, such as an election.
package enum StoreInterruption: Sendable {
    /// The store has not executed the write.
    case withoutEffect
    /// The store may have executed the write, or may still execute it.
    case outcomeUnknown

    /// Returns nil for all other errors. As with kube-apiserver, only the message distinguishes them.
    package init?(_ error: APIError) {
        if Self.unknownOutcomes.contains(error) {
            self = .outcomeUnknown
        } else if error == Self.overload || error.code == 500 && Self.outages.contains(where: error.message.hasPrefix) {
            self = .withoutEffect
        } else {
            return nil
        }
    }

    /// A store that closes also fails the proposals that it has sent to other members.
    private static let unknownOutcomes: [APIError] = [APIError(store: .outcomeUnknown), APIError(store: .closed)]
    private static let overload: APIError = APIError(store: .overloaded)
    /// The messages of reads and of writes that were not proposed, from the built-in store and from etcd.
    private static let outages: [String] = [
        "no leader", "not leader", "leader changed", "not capable", "rpc not supported for learner",
        "request timed out", "unavailable: ",
    ].map { "etcdserver: \($0)" }
}
