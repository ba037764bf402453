import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// The strategy with which a cluster's scheduler places pods, as far as a program on another machine can run it.
package enum ClusterStrategy: Sendable {
    /// Kubernetes' default scores. A cluster without a SchedulingPolicy is assumed to have them.
    case standard
    case known(PlanStrategy)
    case unknown(reason: String)

    /// - Parameter pluginDirectory: May have the library of a strategy that did not come with Martlet.
    package init(of client: any APIClient, pluginDirectory: String) async throws(APIError) {
        let type = MartletSchedulingV1.SchedulingPolicy.self
        do throws(APIError) {
            self.init(of: try await client.get(type, name: PolicyStatus.policyName), pluginDirectory: pluginDirectory)
        } catch {
            guard error.isNotFound || error.code == 403 else { throw error }
            // A cluster without that kind responds with 403 before it looks.
            let isServed =
                try await error.isNotFound ? false : client.apiVersions().contains(type.messageType.apiVersion)
            self = isServed ? .unknown(reason: "you may not read the SchedulingPolicy; grant get for it") : .standard
        }
    }

    package init(of policy: MartletSchedulingV1.SchedulingPolicy?, pluginDirectory: String) {
        let inUse = RequestedStrategies(inUseBy: policy)
        guard inUse.strategy != PluginHost.builtInID,
            inUse.strategy != PolicyStatus.defaultStrategy || inUse.config != nil
        else {
            self = .standard
            return
        }
        let isIncluded = !PluginLoader.needsTrial(inUse.strategy)
        let remedy = "for a better forecast, put the library of the scheduler in --plugin-dir"
        do throws(PluginRefusal) {
            let loaded = try PluginLoader.martlet(directory: pluginDirectory)
                .loadContained(inUse.strategy, config: inUse.config)
            self =
                isIncluded || loaded.sha256 == policy?.status.active?.sha256
                ? .known(PlanStrategy(inUse.strategy, config: inUse.config))
                : .unknown(
                    reason: "\(pluginDirectory) has another version of the strategy \(inUse.strategy); \(remedy)")
        } catch {
            // If its new settings were rejected, the earlier ones are still in use, and cannot be read.
            self = .unknown(reason: "\(error.reason); \(isIncluded ? "correct the SchedulingPolicy" : remedy)")
        }
    }

    /// Nil unless a plan should use it instead of its usual one.
    package var planStrategy: PlanStrategy? { if case .known(let strategy) = self { strategy } else { nil } }

    /// What a forecast cannot know; nil if it can use the cluster's strategy.
    package var doubt: String? {
        guard case .unknown(let reason) = self else { return nil }
        return "which nodes the cluster's strategy accepts: \(reason)"
    }
}

/// A strategy with which a plan forecasts its targets.
package struct PlanStrategy: Equatable, Sendable {
    /// For a cluster with the standard scores: what predicts them, what frees nodes, and what balances them.
    package static let builtIn = PlanStrategy(PluginHost.builtInID)
    package static let packing = PlanStrategy("bin-packing")
    package static let balancing = PlanStrategy("spread", config: Array(#"{"byUsage":true}"#.utf8))

    package var id: String
    package var config: [UInt8]?

    package init(_ id: String, config: [UInt8]? = nil) {
        self.id = id
        self.config = config
    }
}
