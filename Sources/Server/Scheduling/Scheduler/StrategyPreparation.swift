import APIClient
import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// The strategies in a policy's spec.
package struct RequestedStrategies: Equatable, Sendable {
    var strategy: String
    var config: [UInt8]?
    var shadow: String
    var shadowConfig: [UInt8]?
    /// For the strategy in use: whether the policy's status says that it has a filter.
    var hasFilter: Bool = false

    init(_ policy: MartletSchedulingV1.SchedulingPolicy?) {
        let spec = policy?.spec ?? MartletSchedulingV1.SchedulingPolicySpec()
        strategy = spec.strategy.isEmpty ? PolicyStatus.defaultStrategy : spec.strategy
        config = spec.config?.bytes
        shadow = spec.shadow
        shadowConfig = spec.shadowConfig?.bytes
    }
}

/// The strategies of a policy, ready to decide, or why they are not.
struct PreparedStrategies: Sendable {
    var requested: RequestedStrategies
    /// The other role keeps what it has.
    var roles: Set<StrategyCalls.Role>
    /// Has no entry for a known library, nor for a shadow that the policy does not name.
    var results: [StrategyCalls.Role: Result<any PluginStrategy, PluginRefusal>] = [:]
}

/// Loads, checks and tests strategies on threads of their own, so that decisions go on meanwhile.
struct StrategyPreparation: Sendable {
    /// The strategies of a policy, to be loaded.
    struct Request: Sendable {
        var requested: RequestedStrategies
        /// Those whose selection has changed. The file of the other may have been replaced by a version that nobody chose.
        var roles: Set<StrategyCalls.Role>
        /// The cluster on which the strategies are tried; nil if they need no trial.
        var cluster: ClusterContents?
        /// SHA-256 of libraries that are not loaded again, because they are in use or have failed their trial.
        var knownDigests: [StrategyCalls.Role: String] = [:]
    }

    let plugins: PluginLoader
    let time: any TimeSource
    /// A strategy that did not return in an earlier session.
    let hung: EngineDriver.HungStrategy?

    func prepare(_ request: Request) async -> PreparedStrategies {
        let requested = request.requested
        var prepared: PreparedStrategies = PreparedStrategies(requested: requested, roles: request.roles)
        if request.roles.contains(.active) {
            prepared.results[.active] = await load(requested.strategy, requested.config, .active, request)
        }
        if request.roles.contains(.shadow), !requested.shadow.isEmpty {
            prepared.results[.shadow] = await load(requested.shadow, requested.shadowConfig, .shadow, request)
        }
        return prepared
    }

    private func load(
        _ id: String, _ config: [UInt8]?, _ role: StrategyCalls.Role, _ request: Request
    ) async -> Result<any PluginStrategy, PluginRefusal>? {
        if let hung, hung.role == role, hung.requested == request.requested { return .failure(.hung(id, role)) }
        guard HungThreads.count < HungThreads.countMax else { return .failure(.tooManySilent(id)) }
        let calls = StrategyCalls()
        let thread = WatchedThread { [plugins] in plugins }
        defer { thread.end() }
        let result = await thread.perform { [time] plugins -> Result<any PluginStrategy, PluginRefusal>? in
            defer { calls.end() }
            do throws(PluginRefusal) {
                if let known = request.knownDigests[role], try plugins.digest(of: id) == known { return nil }
                if let cluster = request.cluster {
                    try plugins.tryContained(id, config: config, on: cluster) { time.uptime }
                }
                return .success(try plugins.loadContained(id, config: config) { _ in calls.begin(role) })
            } catch { return .failure(error) }
        } unless: { [time] in
            await HangDetector.detects(calls, time)
        }
        if let result { return result }
        HungThreads.add()
        return .failure(.stuck(id))
    }
}
