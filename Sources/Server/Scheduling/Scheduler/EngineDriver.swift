import APIClient
import Kubernetes
import StrategyHost
import SchedulerEngine
import Wire

typealias NodeUpdates = PendingUpdates<String, NodeDescription>
typealias PodUpdates = PendingUpdates<PodName, PodDescription>
typealias NamespaceUpdates = PendingUpdates<String, Labels>
typealias ServiceUpdates = PendingUpdates<PodName, Labels>
typealias BudgetUpdates = PendingUpdates<PodName, DisruptionBudget>
typealias PolicyUpdates = PendingUpdates<String, MartletSchedulingV1.SchedulingPolicy>

/// The engine and its strategies. Used on one thread only.
final class EngineDriver {
    /// Changes since the last call.
    struct Input: Sendable {
        /// Completed bindings, and whether they succeeded.
        var bindings: [(Placement, Bool)] = []
        /// Preemptions whose victims could not be deleted.
        var failedPreemptions: [Preemption] = []
        /// Pods whose idle claims could not be deallocated. The engine decides again, as they may be in use by now.
        var failedDeallocations: [Preemption.Pod] = []
        var nodes: [NodeUpdates.Update] = []
        var nodeVolumes: [(name: String, volumes: NodeVolumes?)] = []
        var freeVolumes: [String: FreeVolume?] = [:]
        var namespaces: [NamespaceUpdates.Update] = []
        var services: [ServiceUpdates.Update] = []
        var budgets: [BudgetUpdates.Update] = []
        var podGroups: [PodGroupUpdates.Update] = []
        var devices = DeviceUpdates()
        /// Claims whose writes have ended, and are among the updates.
        var writtenClaims: [PlacedClaim] = []
        var pods: [PodUpdates.Update] = []
        var policies: [PolicyUpdates.Update] = []
        /// The result of ``Output/request``.
        var strategies: PreparedStrategies?
        /// The libraries of all members, if they have changed.
        var members: [MemberLibraries]?
        /// The result of ``Output/readsUsageAt``.
        var usage: UsageReading?
        /// The result of ``Output/consultation``.
        var advice: ExtenderAdvice?
        /// Rebalancing's use of the engine, after the changes and before the decisions.
        var errand: EngineLink.Errand?
        /// How many pods may be bound now; nil until all objects have been listed.
        var placementsMax: Int?
    }

    /// Actions for the caller.
    struct Output: Sendable {
        var placements: [Placement] = []
        var rejections: [Rejection] = []
        /// Results for groups, whose placements and rejections are among the others.
        var groups: [PodGroupResult] = []
        /// More decisions are possible immediately.
        var isUnfinished = false
        /// Time of the next call if nothing changes.
        var wakeAt: Duration?
        /// Strategies to prepare for ``Input/strategies``.
        var request: StrategyPreparation.Request?
        /// When the metrics API should be read next; nil if no strategy needs it.
        var readsUsageAt: Duration?
        /// A pod to ask extenders about, for ``Input/advice``.
        var consultation: ExtenderQuery?
        /// The new status of the policy, if it has changed.
        var report: PolicyStatus?
        /// The shadow is to become the strategy.
        var promotion: ShadowPromotion?
        var counts: SchedulerEngine.Counts?
    }

    /// A strategy that did not return from a call, and the policy's request. It is not loaded again for the
    /// same request.
    struct HungStrategy: Sendable {
        var requested: RequestedStrategies
        var role: StrategyCalls.Role

        /// The id of the strategy that did not return.
        var id: String { role == .active ? requested.strategy : requested.shadow }
    }

    /// Largest number of decisions in one call, so that the first ones are not delayed by the last.
    static let decisionsMax = 256

    private var engine: SchedulerEngine
    private let host: PluginHost
    private let time: any TimeSource
    private let metrics: SchedulerMetrics
    /// The last request of the policy, to avoid loading the same strategies again.
    private var requested: RequestedStrategies?
    /// The roles whose requested strategies are not prepared yet.
    private var awaited: Set<StrategyCalls.Role> = []
    private var isPreparing: Bool { !awaited.isEmpty }
    /// Whether the strategies of the first policy have been prepared. No pod is placed before.
    private var isPrepared = false
    /// When the requested shadow began to work without a fault, according to the policy's status.
    private var knownShadow: (sha256: String, faultlessSinceSeconds: Int64)?
    private var unschedulable = UnschedulablePods()
    private var usage: UsageSampling = UsageSampling()
    private var generation = 0
    private var refusal: PluginRefusal?
    private var shadowRefusal: PluginRefusal?
    private var retry = StrategyRetry()
    private var members: [MemberLibraries] = []
    private var reported: PolicyStatus?
    private var reportedAt = Duration.zero
    private var lastDifference: ShadowDifference?
    private var promoteAfter: (text: String, duration: Duration)?
    private var promotion: ShadowPromotion?
    private var promotedAt: Duration?

    /// Time between two reports of counters, and between two attempts to write a promotion.
    private static let reportInterval = Duration.seconds(5)

    /// - Parameter calls: Shows other threads whether a call has not returned.
    init(
        time: any TimeSource, profiles: [String: SchedulerProfile], placesGroups: Bool,
        calls: StrategyCalls, metrics: SchedulerMetrics
    ) {
        self.time = time
        self.metrics = metrics
        host = PluginHost(
            calls: calls, clock: { time.uptime }, wallSeconds: { time.now.seconds })
        engine = SchedulerEngine(
            .init(profiles: profiles, placesGroups: placesGroups, deviceSelectors: DeviceSelectors()), strategy: host)
        host.observer = { call in
            metrics.record(
                SchedulerMetrics.PluginRun(
                    plugin: call.strategy, point: call.isFilter ? .filter : .score, isSuccess: call.isSuccess),
                after: call.duration)
        }
    }

    func advance(_ input: Input) -> Output {
        let now = time.uptime
        for (placement, succeeded) in input.bindings {
            engine.finishBinding(of: placement, succeeded: succeeded, now: now)
        }
        for preemption in input.failedPreemptions { engine.failPreemption(preemption, now: now) }
        for pod in input.failedDeallocations { engine.retry(pod, now: now) }
        engine.apply(input, now: now)
        engine.finishAllocation(of: input.writtenClaims, now: now)
        input.errand?(&engine)
        for pod in input.pods { unschedulable.update(pod.name, pod.description) }
        var output = Output()
        if let policy = input.policy { output.request = strategyRequest(for: policy.description) }
        members = input.members ?? members
        if let strategies = input.strategies { activate(strategies) }
        if let reading = input.usage { usage.add(reading, to: &engine, now: now) }
        if engine.readsUsage { output.readsUsageAt = usage.nextAt } else { usage = UsageSampling() }
        if let advice = input.advice, let step = engine.finishConsultation(advice, now: now) {
            record(step, in: &output)
        }
        if let placementsMax = input.placementsMax, isPrepared || !isPreparing, engine.consultation == nil {
            schedulePods(placementsMax, &output)
            output.consultation = engine.consultation
        }
        promoteShadow(&output, now: now)
        output.report = changedPolicyStatus(&output, now: now)
        retryStrategies(&output, now: now)
        output.counts = engine.counts
        metrics.setUnschedulable(unschedulable.counts)
        return output
    }

    private func schedulePods(_ placementsMax: Int, _ output: inout Output) {
        for _ in 0..<Self.decisionsMax {
            // The limit is reached until another binding has completed.
            guard output.placements.count < placementsMax else { return }
            let start = time.uptime
            let step = engine.next(now: start)
            if case .idle = step {} else { metrics.recordDecision(time.uptime - start) }
            if case .group(let result) = step { metrics.record(result, after: time.uptime - start) }
            record(step, in: &output)
            if case .idle = step { return }
        }
        output.isUnfinished = true
    }

    private func record(_ step: SchedulingStep, in output: inout Output) {
        switch step {
        case .bind(let placement):
            output.placements.append(placement)
            unschedulable.remove(placement.pod)
            if let other = host.shadow?.otherNode.flatMap({ engine.nodeName(at: $0) }) {
                lastDifference = ShadowDifference(pod: placement.pod, node: placement.node, shadowNode: other)
            }
        case .reject(let rejection):
            output.rejections.append(rejection)
            unschedulable.add(rejection)
        case .group(let result):
            output.placements += result.placements
            output.rejections += result.rejections
            output.groups.append(result)
            for placement in result.placements { unschedulable.remove(placement.pod) }
            for rejection in result.rejections { unschedulable.add(rejection) }
        case .idle(let until): output.wakeAt = until
        }
    }
}

// MARK: - The policy

extension EngineDriver {
    /// Returns the strategies to prepare, if the policy names others than before.
    private func strategyRequest(for policy: MartletSchedulingV1.SchedulingPolicy?) -> StrategyPreparation.Request? {
        generation = policy?.metadata.generation ?? 0
        promoteAfter = policy?.spec.promoteAfter.flatMap { text in
            // The API accepts nothing else.
            do throws(GoDurationError) { return (text, try GoDuration(parsing: text).duration) } catch { return nil }
        }
        let wanted = RequestedStrategies(policy)
        guard wanted != requested else { return nil }
        if wanted.strategy != promotion?.strategy || !wanted.shadow.isEmpty { promotion = nil }
        // Another member may have compared the same library before.
        knownShadow = policy?.status.shadow.flatMap { shadow in
            shadow.faultlessSince.map { (shadow.sha256, $0.seconds) }
        }
        // The first policy after the start is the stored one, not a new choice of a user.
        let isChosenAnew = requested != nil
        // Other settings begin a new comparison.
        if isChosenAnew, wanted.shadowConfig != requested?.shadowConfig { knownShadow = nil }
        // The promotion of a new version of the active strategy changes no name.
        let isPromoted: Bool = promotion != nil && promoteAfter == nil && requested?.shadow == wanted.strategy
        if wanted.strategy != requested?.strategy || wanted.config != requested?.config || isPromoted {
            awaited.insert(.active)
        }
        if wanted.shadow != requested?.shadow || wanted.shadowConfig != requested?.shadowConfig {
            awaited.insert(.shadow)
        }
        requested = wanted
        retry = StrategyRetry()
        return request(for: wanted, withTrial: isChosenAnew)
    }

    private func request(for wanted: RequestedStrategies, withTrial: Bool) -> StrategyPreparation.Request {
        let ids = awaited.map { $0 == .active ? wanted.strategy : wanted.shadow }.filter { !$0.isEmpty }
        let needsTrial = withTrial && ids.contains(where: PluginLoader.needsTrial)
        return StrategyPreparation.Request(
            requested: wanted, roles: awaited, cluster: needsTrial ? engine.contents : nil)
    }

    /// Loads what is not in use again, with a growing pause. A shadow that has failed in a comparison stays off, since
    /// it could otherwise be promoted between two of its faults.
    private func retryStrategies(_ output: inout Output, now: Duration) {
        guard let requested, !isPreparing else { return }
        var unused: Set<StrategyCalls.Role> = []
        if refusal != nil || host.failure != nil { unused.insert(.active) }
        if shadowRefusal != nil { unused.insert(.shadow) }
        guard !unused.isEmpty else { return }
        let dueAt = retry.next(afterFailureAt: now)
        guard now >= dueAt else { return output.wake(at: dueAt) }
        retry.recordAttempt(now: now)
        awaited = unused
        output.request = request(for: requested, withTrial: true)
    }

    /// Uses strategies from the next decision on.
    private func activate(_ strategies: PreparedStrategies) {
        // The policy may name others by now.
        guard strategies.requested == requested else { return }
        awaited.subtract(strategies.roles)
        (isPrepared, lastDifference) = (true, nil)
        switch strategies.results[.active] {
        case .success(let strategy):
            refusal = nil
            host.activate(strategy)
        case .failure(let error): refusal = error
        case nil: break
        }
        guard strategies.roles.contains(.shadow) else { return }
        shadowRefusal = nil
        var shadow: (any PluginStrategy)?
        switch strategies.results[.shadow] {
        case .success(let strategy): shadow = strategy
        case .failure(let error): shadowRefusal = error
        case nil: break
        }
        let since = knownShadow?.sha256 == shadow?.sha256 ? knownShadow?.faultlessSinceSeconds : nil
        host.setShadow(shadow, faultlessSinceSeconds: since)
    }

    /// Promotes the shadow when it has worked long enough.
    private func promoteShadow(_ output: inout Output, now: Duration) {
        guard !isPreparing, let promoteAfter, let shadow = host.shadow, let requested,
            let wait = ShadowPromotion.wait(
                shadow, promoteAfter: promoteAfter.duration, nowSeconds: time.now.seconds)
        else { return }
        let pause = promotedAt.map { max($0 + Self.reportInterval - now, .zero) } ?? .zero
        guard max(wait, pause) == .zero else { return output.wake(at: now + max(wait, pause)) }
        promotedAt = now
        promotion = ShadowPromotion(strategy: shadow.id, previous: requested.strategy, after: promoteAfter.text)
        output.promotion = promotion
        output.wake(at: now + Self.reportInterval)
    }

    /// Returns the policy's status if it has changed. Counters change with each decision, and are reported at
    /// intervals.
    private func changedPolicyStatus(_ output: inout Output, now: Duration) -> PolicyStatus? {
        guard let requested, !isPreparing else { return nil }
        var libraries = LibraryComparison()
        libraries.add(
            requested.strategy, loaded: host.active.id == requested.strategy ? host.active.sha256 : nil, members)
        libraries.add(requested.shadow, loaded: host.shadow?.sha256, members)
        let report = PolicyStatus(
            generation: generation, active: host.active, refusal: refusal.map(host.explained) ?? host.failure,
            shadow: host.shadow, shadowRefusal: shadowRefusal ?? host.shadowFailure, lastDifference: lastDifference,
            promotion: host.active.id == promotion?.strategy ? promotion : nil, libraries: libraries,
            usage: usage.state)
        guard report != reported else { return nil }
        if report.withoutCounters == reported?.withoutCounters, now < reportedAt + Self.reportInterval {
            output.wake(at: reportedAt + Self.reportInterval)
            return nil
        }
        (reported, reportedAt) = (report, now)
        metrics.setUnusedStrategies((active: report.refusal != nil, shadow: report.shadowRefusal != nil))
        return report
    }
}

extension EngineDriver.Output {
    fileprivate mutating func wake(at time: Duration) { wakeAt = min(wakeAt ?? time, time) }
}
