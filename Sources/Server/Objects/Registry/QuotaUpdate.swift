import Kubernetes
import Store
import StoreCore
import Wire

/// A write of a quota that only changes of its usage have overtaken.
///
/// In a busy namespace, such a change is always on its way, and a compare-and-set would never succeed. The store's leader
/// therefore applies the write as a merge, and adds those changes to it as if they had come afterwards.
struct QuotaUpdate {
    /// The stored bytes that the writer has read.
    let old: [UInt8]
    let new: [UInt8]

    /// Larger quotas are only written by compare-and-set, because the merge has both versions.
    static let bytesMax: Int = 256 << 10
    private static let oldNumber: Int = 14
    private static let newNumber: Int = 15
    /// A limited ``QuotaChange`` whose first field is ``oldNumber``.
    private static let start: [UInt8] = [1, UInt8(oldNumber << 3 | 2)]

    /// The change of the merge. Leaders of earlier versions refuse it, as a ``QuotaChange`` that exceeds every limit.
    func change() throws(ProtobufError) -> [UInt8] {
        let limits: [String: Quantity] = try Self.quota(old).status.hard
        let excess: QuotaChange = QuotaChange(limits.mapValues { _ in Quantity(Int.max) }, isLimited: true)
        let first: [UInt8] = try ObjectCodec.replacing(Self.oldNumber, in: [], with: old)
        let both: [UInt8] = try ObjectCodec.replacing(Self.newNumber, in: first, with: new)
        return [1] + both + Array(excess.bytes.dropFirst())
    }

    /// Is refused if more than the usage has changed since ``old``.
    func applied(to stored: [UInt8]) throws(ProtobufError) -> Merge.Result {
        let read: CoreV1.ResourceQuota = try Self.quota(old)
        var current: CoreV1.ResourceQuota = try Self.quota(stored)
        let before: [String: Quantity] = read.status.used
        let after: [String: Quantity] = current.status.used
        current.status.used = before
        guard current == read, Set(before.keys) == Set(after.keys) else { return .refused }
        var written: CoreV1.ResourceQuota = try Self.quota(new)
        for (name, amount) in written.status.used {
            guard let from = before[name], let to = after[name] else { continue }
            let sum: Quantity = amount + to - from
            written.status.used[name] = sum.sign < 0 ? .zero : sum
        }
        return .put(ObjectCodec.storedBytes(written.tree).bytes)
    }

    private static func quota(_ bytes: [UInt8]) throws(ProtobufError) -> CoreV1.ResourceQuota {
        CoreV1.ResourceQuota(unchecked: try ObjectCodec.message(bytes, as: CoreV1.ResourceQuota.messageType))
    }
}

extension QuotaUpdate {
    /// Nil for the bytes of a ``QuotaChange``.
    init?(change: [UInt8]) throws(ProtobufError) {
        guard change.starts(with: Self.start) else { return nil }
        let fields: [UInt8] = Array(change.dropFirst())
        old = try ObjectCodec.parts(at: [Self.oldNumber], of: fields).flatMap { fields[$0] }
        new = try ObjectCodec.parts(at: [Self.newNumber], of: fields).flatMap { fields[$0] }
    }
}

extension Store {
    /// Returns the quota as it was written; nil if it has changed in another way than its usage, or is gone.
    func merge(_ update: QuotaUpdate, at key: [UInt8]) async throws(StoreError) -> EncodedObject? {
        let change: [UInt8]
        do throws(ProtobufError) { change = try update.change() } catch { throw .unsupported }
        let result: TransactionResult = try await propose(Transaction(then: [], merging: [Merge(key, change)]))
        guard result.succeeded else { return nil }
        if revision < result.revision { try await confirmNewest() }
        guard let entry = try get(key, at: min(result.revision, revision)) else { return nil }
        return EncodedObject(type: CoreV1.ResourceQuota.messageType, bytes: entry.value, revision: entry.modRevision)
    }
}
