import Kubernetes
import Wire

/// Amounts of the resources that the quotas of a namespace limit.
struct QuotaAmounts: Equatable, Sendable {
    /// By the name of the quota, a slash, and the resource.
    private var amounts: [String: Quantity] = [:]

    init() {}

    /// What a new object needs. Admission may add to that.
    init(of sent: Message, in quotas: [CoreV1.ResourceQuota], now: Timestamp) {
        let object: Message = CoreV1.Pod(sent)?.withDefaultRequests.tree ?? sent
        let usage: [String: Quantity] = QuotaUsage.of(object, now: now)
        for quota in quotas where quota.includes(object) {
            for resource in quota.status.hard.keys {
                guard let amount = usage[resource], !amount.isZero else { continue }
                amounts["\(quota.metadata.name)/\(resource)"] = amount
            }
        }
    }

    init(freeIn quotas: [CoreV1.ResourceQuota]) {
        for quota in quotas {
            let used: [String: Quantity] = quota.status.used
            for (resource, limit) in quota.status.hard {
                amounts["\(quota.metadata.name)/\(resource)"] = limit - (used[resource] ?? Quantity.zero)
            }
        }
    }

    func fits(into free: QuotaAmounts) -> Bool {
        amounts.allSatisfy { name, amount in free.amounts[name].map { amount.compare($0) <= 0 } ?? true }
    }
}

extension CoreV1.Pod {
    /// The API server requests the limit of a resource that has no request, such as a GPU.
    fileprivate var withDefaultRequests: CoreV1.Pod {
        func completed(_ given: CoreV1.Container) -> CoreV1.Container {
            var container: CoreV1.Container = given
            container.resources.requests = given.resources.requests.merging(given.resources.limits) { own, _ in own }
            return container
        }
        var pod: CoreV1.Pod = self
        pod.spec.containers = spec.containers.map(completed)
        pod.spec.initContainers = spec.initContainers.map(completed)
        return pod
    }
}
