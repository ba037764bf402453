public import Etcd

/// What each Martlet server on an etcd publishes about itself. kube-apiserver ignores these keys.
public struct ServerRecords: Sendable {
    /// A record outlives a restart of its server, and does not stay after a migration back.
    private static let leaseSeconds: Int = 60
    private static let folder: [UInt8] = Array("martlet/members/".utf8)
    /// The prefix of the records in the local copy.
    public static let copiedPrefix: [UInt8] = Array("/etcd/".utf8) + folder

    private let follower: EtcdFollower

    public init(of follower: EtcdFollower) { self.follower = follower }

    /// Records are written every few seconds, so they also show whether etcd is full.
    public func write(_ record: [UInt8], id: String) async throws(EtcdError) {
        do throws(EtcdError) { try await put(record, id: id) } catch {
            if error == .noSpace { follower.record(isFull: true) }
            throw error
        }
        follower.record(isFull: false)
    }

    private func put(_ record: [UInt8], id: String) async throws(EtcdError) {
        let key: [UInt8] = follower.objects.keys.prefix + Self.folder + Array(id.utf8)
        let lease = try await follower.client.grantLease(seconds: Self.leaseSeconds)
        var transaction = EtcdTransaction()
        transaction.operations = [.put(key: key, value: record, lease: lease)]
        _ = try await follower.client.execute(transaction)
    }
}
