import Etcd

/// A bbolt file with etcd's keys. All entries of one that opens can be read, in order.
func feedSnapshot(_ input: [UInt8]) {
    let snapshot: EtcdSnapshot
    do throws(SnapshotError) { snapshot = try EtcdSnapshot(bytes: input) } catch { return }
    var keys: [[UInt8]] = []
    do { try snapshot.forEachEntry { keys.append($0.key) } } catch {
        return promise(false, "a snapshot opens, and an entry cannot be read: \(error)")
    }
    promise(keys.count == snapshot.count && snapshot.byteCount <= input.count, "a snapshot has more than its file")
    promise(zip(keys, keys.dropFirst()).allSatisfy { $0.lexicographicallyPrecedes($1) }, "keys are out of order")
}
