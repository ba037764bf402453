import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import StrategyHost
import Wire

/// A copy of the scheduler's view of the cluster that answers questions and places no pods. Used on one thread only.
final class AdvisorEngine {
    var engine: SchedulerEngine
    private let host: PluginHost
    private let plugins: PluginLoader
    private let calls: StrategyCalls
    private let time: any TimeSource
    private let mayLoad: Bool
    private let selectors = DeviceSelectors()
    private var volumes = VolumeBindings()
    private var owners: OwnerFeeds?
    private var namespaces: [String: Labels] = [:]
    private var services: [PodName: Labels] = [:]
    /// What claims ask for that are made from templates, by namespace and name of the template.
    private var claimTemplates: [PodName: DeviceClaimSpec] = [:]
    private var strategy = RequestedStrategies(nil)
    /// The digest of the scheduler's library; nil until there is a policy.
    private var digest: String?
    private var needsLoading = false
    /// Whether ``needsUsage(for:)`` has just tried to load the strategy.
    private var hasTriedLoading: Bool = false
    private var usage: UsageSampling = UsageSampling()

    /// - Parameters:
    ///   - calls: Shows other threads whether a strategy does not return.
    ///   - mayLoad: Whether strategies other than the built-in one may be used.
    init(time: any TimeSource, plugins: PluginLoader, calls: StrategyCalls, mayLoad: Bool) {
        (self.time, self.plugins, self.calls, self.mayLoad) = (time, plugins, calls, mayLoad)
        host = PluginHost(calls: calls, clock: { time.uptime }, wallSeconds: { time.now.seconds })
        engine = SchedulerEngine(.init(deviceSelectors: selectors), strategy: host)
    }

    /// For a cluster whose policy is not followed.
    func use(_ strategy: any PluginStrategy) { host.activate(strategy) }

    /// Applies the changes since the last call.
    func applyUpdates(from feeds: ClusterFeeds) { apply(from: feeds) { _ in } }

    /// - Parameter prepare: Sees the changes first.
    func apply(from feeds: ClusterFeeds, prepare: (inout EngineDriver.Input) -> Void) {
        var input = feeds.drain(&volumes)
        prepare(&input)
        owners = feeds.owners
        for namespace in input.namespaces { namespaces[namespace.name] = namespace.description }
        for service in input.services { services[service.name] = service.description }
        for template in input.devices.templates { claimTemplates[template.name] = template.description }
        engine.apply(input, now: time.uptime)
        if let policy = input.policy { followStrategy(of: policy.description) }
    }

    /// Uses the strategy that decides according to the policy's status.
    private func followStrategy(of policy: MartletSchedulingV1.SchedulingPolicy?) {
        let wanted = RequestedStrategies(inUseBy: policy)
        let wantedDigest: String = policy?.status.active?.sha256 ?? ""
        guard wanted != strategy || wantedDigest != digest else { return }
        strategy = wanted
        digest = wantedDigest
        needsLoading = wanted.strategy != PluginHost.builtInID
        hasTriedLoading = false
        host.fallBack(hasFilter: wanted.hasFilter)
    }

    /// A strategy that could not be loaded is tried again for the next explanation.
    private func activateStrategy() {
        guard needsLoading || host.isOutOfService && strategy.strategy != PluginHost.builtInID else { return }
        do throws(PluginRefusal) {
            host.activate(try load(strategy.strategy, strategy.config))
            needsLoading = false
        } catch {
            // The explanation names the built-in strategy, and the policy's status has the reason.
            needsLoading = true
        }
    }

    private func load(_ id: String, _ config: [UInt8]?) throws(PluginRefusal) -> any PluginStrategy {
        guard mayLoad else { throw .tooManySilent(id) }
        defer { calls.end() }
        return try plugins.loadContained(id, config: config) { _ throws(PluginRefusal) in calls.begin(.active) }
    }

    // MARK: Explanations

    /// Whether the strategy reads usage, and a new reading is due.
    func needsUsage(for pod: PodName) -> Bool {
        guard engine.pod(named: pod) != nil else { return false }
        activateStrategy()
        hasTriedLoading = true
        return engine.readsUsage && time.uptime >= usage.nextAt
    }

    func add(_ reading: UsageReading) { usage.add(reading, to: &engine, now: time.uptime) }

    /// Returns where a pod may run; nil if the pod is not known yet.
    ///
    /// - Parameter uid: nil for any.
    func explain(_ name: PodName, uid: String?) -> MartletSchedulingV1.PodPlacementStatus? {
        guard let pod = engine.pod(named: name), uid == nil || pod.uid == uid else { return nil }
        if !exchange(&hasTriedLoading, with: false) { activateStrategy() }
        var message = pod.demand.obstacle ?? pod.waitsForClaims
        if pod.isGated { message = message ?? "the pod has scheduling gates" }
        guard pod.nodeName != nil || message != nil || pod.isBeingDeleted else {
            return status(of: pod, message)
        }
        // Its own requests and labels do not count against it.
        var asked = pod.nodeName == nil ? pod.successor : volumes.successor(of: pod)
        if pod.nodeName != nil { message = asked.demand.obstacle }
        (asked.demand.obstacle, asked.isGated) = (nil, false)
        // The other filters can still be explained.
        if pod.waitsForClaims != nil { asked.deviceClaims = nil }
        engine.estimateUsage()
        engine.remove(pod: name)
        let claims = engine.releaseDevices(of: pod, now: time.uptime)
        engine.upsert(asked, now: time.uptime)
        defer {
            engine.remove(pod: name)
            for entry in claims { engine.update(deviceClaim: entry.claim, named: entry.name, now: time.uptime) }
            engine.upsert(pod, now: time.uptime)
        }
        return status(of: pod, message)
    }

    private func status(of pod: PodDescription, _ message: String?) -> MartletSchedulingV1.PodPlacementStatus? {
        let failedBefore: Int? = host.failedCalls?.count
        guard let explanation = engine.explain(pod.name) else { return nil }
        let failure: String? = host.failedCalls?.count == failedBefore ? nil : host.failure?.reason
        var status = MartletSchedulingV1.PodPlacementStatus(explanation)
        status.node = pod.nodeName ?? ""
        status.strategy = host.active.id
        status.message = message ?? failure ?? ""
        return status
    }

    /// For simulations, which use engines of their own.
    var snapshot: ClusterSnapshot {
        var contents = engine.contents
        contents.owners = owners?.descriptions ?? [:]
        contents.endpoints = owners?.endpoints
        (contents.namespaces, contents.services) = (namespaces, services)
        return ClusterSnapshot(
            contents: contents, volumes: volumes, claimTemplates: claimTemplates, strategy: strategy)
    }
}

extension RequestedStrategies {
    /// The strategy that decides according to the policy's status.
    package init(inUseBy policy: MartletSchedulingV1.SchedulingPolicy?) {
        self.init(policy)
        hasFilter = policy?.status.active?.hasFilter == true
        guard let active = policy?.status.active?.id, active != strategy else { return }
        strategy = active
        config = nil
    }

    /// Whether the strategy that the policy names is the one that decides.
    package static func isNamedOneActive(in policy: MartletSchedulingV1.SchedulingPolicy?) -> Bool {
        let named: String = Self(policy).strategy
        let active: String = Self(inUseBy: policy).strategy
        return active == named || named == PolicyStatus.defaultStrategy && active == PluginHost.builtInID
    }
}
