public import Etcd

/// Gives up etcd's history regularly, as kube-apiserver does. Of all API servers of a cluster, the first one does it in
/// each interval: they agree through a key.
///
/// - Source: compactor in staging/src/k8s.io/apiserver/pkg/storage/etcd3/compact.go.
public struct EtcdCompaction: Sendable {
    private let client: EtcdClient
    /// The key's revision when it was last seen. Who finds another one leaves the interval to others.
    private var known: Int64 = 0
    /// etcd's revision at the end of the last interval.
    private var mark: Int64 = 0

    private static let key = Array("compact_rev_key".utf8)

    public init(of follower: EtcdFollower) { client = follower.client }

    public mutating func intervalPassed() async throws(EtcdError) {
        var agreement = EtcdTransaction()
        agreement.revisions = [(Self.key, known)]
        agreement.operations = [.put(key: Self.key, value: Array("\(mark)".utf8))]
        agreement.readOtherwise = [Self.key]
        let result = try await client.execute(agreement)
        let old = mark
        mark = result.revision
        guard result.succeeded else {
            known = result.read.first??.modRevision ?? 0
            return
        }
        known = result.revision
        guard old > 0 else { return }
        do throws(EtcdError) { try await client.compact(at: old) } catch .compacted { return }
    }
}
