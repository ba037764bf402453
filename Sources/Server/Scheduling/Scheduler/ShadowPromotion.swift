import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import StrategyHost
import Wire

/// A pod for which the shadow would have chosen another node.
struct ShadowDifference: Equatable, Sendable {
    var pod: PodName
    var node: String
    var shadowNode: String
}

/// A shadow that has worked long enough without a fault to become the strategy.
struct ShadowPromotion: Equatable, Sendable {
    static let conditionType = "Promoted"

    var strategy: String
    /// The strategy that it replaces.
    var previous: String
    /// spec.promoteAfter.
    var after: String

    var message: String {
        "strategy \(strategy), the shadow, has taken over from \(previous) after \(after) without a fault"
    }

    /// Returns how long the shadow must still work without a fault; zero if it may take over.
    ///
    /// - Returns: nil if it has not been compared yet, or if a call has failed. It would otherwise be promoted between
    ///   two of its failures.
    static func wait(
        _ shadow: PluginHost.Shadow, promoteAfter: Duration, nowSeconds: Int64
    ) -> Duration? {
        guard shadow.decisions > 0, shadow.failedCalls == 0 else { return nil }
        return max(promoteAfter - .seconds(nowSeconds - shadow.faultlessSinceSeconds), .zero)
    }

    /// Makes the shadow the strategy of a policy.
    ///
    /// - Returns: false if the policy has changed meanwhile.
    func apply(to policy: inout MartletSchedulingV1.SchedulingPolicy) -> Bool {
        guard policy.spec.shadow == strategy, policy.spec.promoteAfter == after else { return false }
        policy.spec.strategy = strategy
        policy.spec.shadow = ""
        policy.spec.promoteAfter = nil
        policy.spec.config = policy.spec.shadowConfig
        policy.spec.shadowConfig = nil
        return true
    }
}

extension SchedulingWriter {
    /// Writes the promotion to the policy's spec, so that it holds for all members and after a restart.
    func write(_ promotion: ShadowPromotion) async {
        let address = ResourceAddress(
            MartletSchedulingV1.SchedulingPolicy.messageType, name: PolicyStatus.policyName)
        do throws(APIError) {
            guard var policy = MartletSchedulingV1.SchedulingPolicy(try await client.get(address)),
                promotion.apply(to: &policy)
            else { return }
            _ = try await client.update(policy.tree, at: address, WriteOptions())
            events.record(
                EventNote(
                    .normal, about: CoreV1.ObjectReference(to: policy.tree), "StrategyPromoted", promotion.message))
        } catch {
            // The engine driver repeats it.
            logger.info("a shadow strategy could not take over yet", metadata: ["error": "\(error.message)"])
        }
    }
}
