import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("The room that a finished Job leaves in a quota")
struct QuotaOffersTests {
    private typealias Waiter = (owner: QuotaBackoffs.Owner, pod: Message)

    private static let gpu: String = "example.com/gpu"
    private static let late: Duration = .seconds(1_000_000_000)

    /// Four GPUs are free, but none for the priority class `high`.
    private let backoffs: QuotaBackoffs

    init() {
        func quota(_ name: String, used: Int, class className: String?) -> CoreV1.ResourceQuota {
            var quota = CoreV1.ResourceQuota { $0.metadata.name = name }
            quota.status.hard = ["requests.\(Self.gpu)": Quantity(10)]
            quota.status.used = ["requests.\(Self.gpu)": Quantity(used)]
            guard let className else { return quota }
            let scope = CoreV1.ScopedResourceSelectorRequirement {
                $0.scopeName = "PriorityClass"
                $0.operator = "In"
                $0.values = [className]
            }
            quota.spec.scopeSelector = CoreV1.ScopeSelector { $0.matchExpressions = [scope] }
            return quota
        }
        let quotas: [CoreV1.ResourceQuota] = [
            quota("all", used: 6, class: nil), quota("high", used: 10, class: "high"),
        ]
        let time = ManualTime()
        let informers = InformerSet(client: FakeAPI(time: time), time: time, logger: Logger(label: "test"))
        backoffs = QuotaBackoffs(informers, time: time) { _ in quotas }
    }

    private func waiters(_ demands: [(gpus: Int, className: String)]) -> [Waiter] {
        demands.enumerated().map { (number, demand) -> Waiter in
            let container = CoreV1.Container { $0.resources.limits = [Self.gpu: Quantity(demand.gpus)] }
            let pod = CoreV1.Pod {
                $0.spec.containers = [container]
                $0.spec.priorityClassName = demand.className
            }
            let owner = QuotaBackoffs.Owner(
                key: ObjectKey(namespace: "team", name: "\(number)"), workers: Workers(time: ManualTime()))
            _ = backoffs.delay(of: owner, .job, creating: pod.tree, since: .seconds(number), now: .seconds(number))
            return (owner, pod.tree)
        }
    }

    private func woken(_ waiters: [Waiter]) -> [Int] {
        waiters.indices.filter { waiters[$0].owner.workers.keyCount > 0 }
    }

    private func reject(_ waiter: Waiter) {
        _ = backoffs.delay(of: waiter.owner, .job, creating: waiter.pod, since: Self.late, now: Self.late)
    }

    @Test func goesToTheLongestWaiterThatFitsIntoAllItsQuotas() {
        let large: [(gpus: Int, className: String)] = (5..<55).reversed().map { (gpus: Int) in (gpus, "") }
        let all: [Waiter] = waiters(large + [(1, "high"), (4, "low"), (1, "")])
        backoffs.offerRoom(in: "team")
        #expect(woken(all) == [51])
        backoffs.forget(all[51].owner)
        #expect(woken(all) == [51, 52])
    }

    @Test func costsOneRejectionIfNobodyFits() {
        let all: [Waiter] = waiters([(6, ""), (5, ""), (1, "high")])
        backoffs.offerRoom(in: "team")
        reject(all[0])
        // After a rejection, a success may be due to the room of a rollout.
        backoffs.forget(all[0].owner)
        #expect(woken(all) == [0])
    }

    @Test func passesTheWaitersThatAdmissionEnlarges() {
        let all: [Waiter] = waiters([(0, ""), (0, ""), (0, ""), (1, ""), (2, ""), (3, ""), (4, "")])
        backoffs.offerRoom(in: "team")
        for place in [0, 3, 4, 5] { reject(all[place]) }
        #expect(woken(all) == [0, 3, 4, 5] && QuotaBackoffs.rejectionsMax == 4)
    }
}
