import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("The status of a quota")
struct QuotaCountTests {
    private func amounts(_ numbers: [String: Int]) -> [String: Quantity] { numbers.mapValues { Quantity($0) } }

    private func quota(spec: [String: Int], hard: [String: Int], used: [String: Int]) -> CoreV1.ResourceQuota {
        CoreV1.ResourceQuota {
            $0.spec.hard = amounts(spec)
            $0.status.hard = amounts(hard)
            $0.status.used = amounts(used)
        }
    }

    @Test("is corrected by its error at the time of the count, whatever has happened since")
    func difference() {
        let later = quota(spec: ["pods": 50], hard: ["pods": 50], used: ["pods": 12])
        func used(counted: Int, recorded: Int) -> [String: Quantity]? {
            QuotaCount(counted: amounts(["pods": counted]), recorded: amounts(["pods": recorded]))
                .repaired(later)?.status.used
        }
        #expect(used(counted: 7, recorded: 7) == nil)
        #expect(used(counted: 7, recorded: 9) == amounts(["pods": 10]))
        #expect(used(counted: 0, recorded: 20) == amounts(["pods": 0]))
    }

    @Test("gets changed and removed limits at once, and new ones with their count")
    func limits() throws {
        let old = quota(
            spec: ["pods": 9, "cpu": 4], hard: ["pods": 5, "secrets": 1], used: ["pods": 3, "secrets": 1])
        let changed = try #require(old.withChangedLimits)
        #expect(changed == quota(spec: ["pods": 9, "cpu": 4], hard: ["pods": 9], used: ["pods": 3]))
        #expect(changed.withChangedLimits == nil)
        let count = QuotaCount(counted: amounts(["pods": 3, "cpu": 2]), recorded: amounts(["pods": 3]))
        #expect(
            count.repaired(changed)
                == quota(spec: ["pods": 9, "cpu": 4], hard: ["pods": 9, "cpu": 4], used: ["pods": 3, "cpu": 2]))
    }
}
