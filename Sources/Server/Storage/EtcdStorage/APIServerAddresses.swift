public import Etcd
import Kubernetes
import Store
import StoreCore
import Wire

/// Where a cluster's API servers are, kube-apiservers too. Each keeps its own address in etcd, with a short lease.
///
/// - Source: storageLeases in pkg/controlplane/reconcilers/lease.go.
public struct APIServerAddresses: Sendable {
    /// Renewals are due more often than this.
    private static let leaseSeconds = 15
    private static let folder = Array("masterleases/".utf8)

    private let follower: EtcdFollower

    public init(of follower: EtcdFollower) { self.follower = follower }

    private func key(_ address: String) -> [UInt8] {
        follower.objects.keys.prefix + Self.folder + Array(address.utf8)
    }

    private static func value(_ address: String) -> [UInt8] {
        let endpoints = CoreV1.Endpoints {
            $0.subsets = [.init { $0.addresses = [.init { $0.ip = address }] }]
        }
        return ObjectCodec.encodeForEtcd(endpoints.tree)
    }

    /// Says for 15 seconds that there is an API server at an address.
    public func renew(_ address: String) async throws(EtcdError) {
        var transaction = EtcdTransaction()
        let lease = try await follower.client.grantLease(seconds: Self.leaseSeconds)
        transaction.operations = [
            .put(key: key(address), value: Self.value(address), lease: lease)
        ]
        _ = try await follower.client.execute(transaction)
    }

    /// Says that the API server at an address has ended.
    public func remove(_ address: String) async throws(EtcdError) {
        var transaction = EtcdTransaction()
        transaction.operations = [.delete(key(address))]
        _ = try await follower.client.execute(transaction)
    }

    /// The addresses of all API servers that have renewed theirs.
    public func current() throws(StoreError) -> [String] {
        let folder = Array("/etcd/".utf8) + Self.folder
        var addresses: [String] = []
        try follower.copy.withRange(.prefix(folder)) { key, _, _ in
            addresses.append(String(decoding: [UInt8](key).dropFirst(folder.count), as: UTF8.self))
        }
        return addresses
    }
}
