import Kubernetes
import StoreCore
import Testing
import Wire

@testable import Registry

@Suite("A write of a quota that is applied as a merge")
struct QuotaUpdateTests {
    private func quota(hard: Int, used: Int) -> [UInt8] {
        let quota = CoreV1.ResourceQuota {
            $0.metadata.name = "q"
            $0.status.hard = ["pods": Quantity(hard)]
            $0.status.used = ["pods": Quantity(used)]
        }
        return ObjectCodec.storedBytes(quota.tree).bytes
    }

    private func change() throws -> [UInt8] {
        try QuotaUpdate(old: quota(hard: 10, used: 5), new: quota(hard: 20, used: 2)).change()
    }

    @Test("keeps the changes of the usage that have overtaken it", arguments: [(5, 2), (8, 5), (4, 1), (1, 0)])
    func usage(stored: Int, merged: Int) throws {
        #expect(Registry.merged(quota(hard: 10, used: stored), [try change()]) == .put(quota(hard: 20, used: merged)))
    }

    @Test("is refused after any other change")
    func conflict() throws {
        #expect(Registry.merged(quota(hard: 11, used: 5), [try change()]) == .refused)
    }

    @Test("is refused by a leader that knows only changes of the usage")
    func earlierLeader() throws {
        guard case .exceeded = try QuotaChange.apply(try change(), to: quota(hard: 10, used: 6)) else {
            Issue.record("the leader accepts it")
            return
        }
    }
}
