import Kubernetes
import Wire

/// What the objects of a namespace used of a quota, and what the quota said at the same revision.
///
/// The difference stays right while objects come and go, because the API server adds their changes to the quota.
struct QuotaCount: Sendable {
    /// Has no resources whose kinds are not served.
    var counted: [String: Quantity] = [:]
    /// Has no resources that were new in the quota.
    var recorded: [String: Quantity] = [:]

    /// Returns a later state of the quota with its limits and its corrected usage; nil if it has those.
    func repaired(_ quota: CoreV1.ResourceQuota) -> CoreV1.ResourceQuota? {
        let hard: [String: Quantity] = quota.spec.hard
        let known: [String: Quantity] = quota.status.used
        var used: [String: Quantity] = known.filter { hard[$0.key] != nil }
        for (name, amount) in counted where hard[name] != nil {
            guard let then = recorded[name], let now = known[name] else {
                used[name] = amount
                continue
            }
            guard amount.compare(then) != 0 else { continue }
            let sum: Quantity = amount + now - then
            used[name] = sum.sign < 0 ? .zero : sum
        }
        let isCurrent: Bool =
            quota.status.hard == hard && used.count == known.count
            && used.allSatisfy { known[$0.key]?.compare($0.value) == 0 }
        guard !isCurrent else { return nil }
        var repaired: CoreV1.ResourceQuota = quota
        repaired.status.hard = hard
        repaired.status.used = used
        return repaired
    }
}

extension CoreV1.ResourceQuota {
    /// Returns the quota with the changed and removed limits of its spec in its status; nil if there are none. A new
    /// limit has to wait for its count.
    var withChangedLimits: CoreV1.ResourceQuota? {
        let applied: [String: Quantity] = status.hard
        let hard: [String: Quantity] = spec.hard.filter { applied[$0.key] != nil }
        guard hard != applied else { return nil }
        var changed: CoreV1.ResourceQuota = self
        changed.status.hard = hard
        changed.status.used = status.used.filter { hard[$0.key] != nil }
        return changed
    }
}
