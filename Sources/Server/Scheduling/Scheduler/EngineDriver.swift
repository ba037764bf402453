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
        var failedPreemptions: [(Preemption, Preemption.Failure)] = []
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
        /// Whether the nodes and pods, with these changes, have their limits and annotations.
        var hasDetails = false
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
        /// Whether a strategy waits for ``Input/hasDetails``.
        var needsDetails = false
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
    /// Whether the strategy had a filter under the previous leader.
    private var hadFilter = false
    /// How the requested shadow has worked so far, according to the policy's status.
    private var knownShadow: MartletSchedulingV1.ShadowComparison?
    /// Waits here until the strategy may be called.
    private var advice: ExtenderAdvice?
    private var unschedulable = UnschedulablePods()
    private var usage: UsageSampling = UsageSampling()
    /// Until then, a filter waits for metrics, as the previous leader would have kept its last ones.
    private var usageExpectedUntil: Duration = .zero
    private var generation = 0
    private var refusal: PluginRefusal?
    private var shadowRefusal: PluginRefusal?
    private var retry = StrategyRetry()
    private var wasOutOfService = false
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
            calls: calls, clock: { time.uptime }, wallSeconds: { time.now.seconds },
            observer: { call in
                metrics.record(
                    SchedulerMetrics.PluginRun(
                        plugin: call.strategy, point: call.isFilter ? .filter : .score, isSuccess: call.isSuccess),
                    after: call.duration)
            })
        engine = SchedulerEngine(
            .init(profiles: profiles, placesGroups: placesGroups, deviceSelectors: DeviceSelectors()), strategy: host)
    }

    func advance(_ input: Input) -> Output {
        let now = time.uptime
        for (placement, succeeded) in input.bindings {
            engine.finishBinding(of: placement, succeeded: succeeded, now: now)
        }
        for (preemption, failure) in input.failedPreemptions { engine.failPreemption(preemption, failure, now: now) }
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
        requestInputs(input, &output)
        advice = input.advice ?? advice
        if host.canDecide, isPrepared || !isPreparing {
            if let advice = advice.take(), let step = engine.finishConsultation(advice, now: now) {
                record(step, in: &output)
            }
            if let placementsMax = input.placementsMax, engine.consultation == nil {
                schedulePods(placementsMax, &output)
                output.consultation = engine.consultation
            }
        }
        promoteShadow(&output, now: now)
        output.report = changedPolicyStatus(&output, now: now)
        retryStrategies(&output, now: now)
        output.counts = engine.counts
        metrics.setUnschedulable(unschedulable.counts)
        return output
    }

    /// Asks for what the strategies read beyond the usual descriptions. They are not called until it has arrived.
    private func requestInputs(_ input: Input, _ output: inout Output) {
        if engine.readsUsage {
            // The engine ignores the samples of nodes and pods that it does not know yet.
            if input.placementsMax != nil { output.readsUsageAt = usage.nextAt }
        } else {
            usage = UsageSampling(expectedUntil: usageExpectedUntil)
        }
        output.needsDetails = host.readsDetails && !input.hasDetails
        host.lacksUsage = usage.state == .awaited
        host.lacksDetails = !input.hasDetails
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
        // The first policy after the start is the stored one, not a new choice of a user.
        let isChosenAnew = requested != nil
        if !isChosenAnew, let policy { resume(from: policy.status) }
        let isOtherShadow: Bool = wanted.shadow != requested?.shadow || wanted.shadowConfig != requested?.shadowConfig
        if isChosenAnew, isOtherShadow { knownShadow = nil }
        // The promotion of a new version of the active strategy changes no name.
        let isPromoted: Bool = promotion != nil && promoteAfter == nil && requested?.shadow == wanted.strategy
        if wanted.strategy != requested?.strategy || wanted.config != requested?.config || isPromoted {
            awaited.insert(.active)
        }
        if isOtherShadow { awaited.insert(.shadow) }
        requested = wanted
        retry = StrategyRetry()
        return request(for: wanted, withTrial: isChosenAnew)
    }

    /// Continues with what the previous leader knew.
    private func resume(from status: MartletSchedulingV1.SchedulingPolicyStatus) {
        hadFilter = status.active?.hasFilter == true
        knownShadow = status.shadow
        let hadUsage: Bool = status.conditions.contains {
            $0.type == UsageSampling.conditionType && $0.status != "False"
        }
        if hadFilter, hadUsage { usageExpectedUntil = time.uptime + UsageSampling.ageMax }
    }

    private func request(for wanted: RequestedStrategies, withTrial: Bool) -> StrategyPreparation.Request {
        let ids = awaited.map { $0 == .active ? wanted.strategy : wanted.shadow }.filter { !$0.isEmpty }
        // A trial protects a strategy that works. Without one, it could hold all pods because of a single one.
        let needsTrial = withTrial && !host.isOutOfService && ids.contains(where: PluginLoader.needsTrial)
        return StrategyPreparation.Request(
            requested: wanted, roles: awaited, cluster: needsTrial ? engine.contents : nil)
    }

    /// Loads what does not work again, with a growing pause. A library that is in use or has failed its trial is only
    /// replaced by a new one.
    private func retryStrategies(_ output: inout Output, now: Duration) {
        guard let requested, !isPreparing else { return }
        if host.isOutOfService, !wasOutOfService { retry = StrategyRetry(dueAt: now) }
        wasOutOfService = host.isOutOfService
        var roles: Set<StrategyCalls.Role> = []
        // While the strategy is its own shadow, a new library is meant for the shadow.
        let mayBeReplaced: Bool = reported?.problem != nil && requested.shadow != requested.strategy
        if refusal != nil || host.isOutOfService || mayBeReplaced { roles.insert(.active) }
        if shadowRefusal != nil { roles.insert(.shadow) }
        guard !roles.isEmpty else { return }
        let dueAt = retry.next(afterFailureAt: now)
        guard now >= dueAt else { return output.wake(at: dueAt) }
        retry.recordAttempt(now: now)
        awaited = roles
        var request = request(for: requested, withTrial: true)
        if !host.isOutOfService { request.knownDigests[.active] = refusal.map(\.triedDigest) ?? host.active.sha256 }
        request.knownDigests[.shadow] = shadowRefusal?.triedDigest
        output.request = request
    }

    /// Uses strategies from the next decision on.
    private func activate(_ strategies: PreparedStrategies) {
        // The policy may name others by now.
        guard strategies.requested == requested else { return }
        awaited.subtract(strategies.roles)
        let isFirst: Bool = !exchange(&isPrepared, with: true)
        switch strategies.results[.active] {
        case .success(let strategy):
            refusal = nil
            lastDifference = nil
            wasOutOfService = false
            host.activate(strategy)
        case .failure(let error):
            refusal = error
            if isFirst { host.fallBack(hasFilter: hadFilter) }
        case nil: break
        }
        switch strategies.results[.shadow] {
        case .success(let shadow): setShadow(shadow, refusal: nil)
        case .failure(let error): setShadow(nil, refusal: error)
        case nil: if strategies.requested.shadow.isEmpty { setShadow(nil, refusal: nil) }
        }
    }

    private func setShadow(_ shadow: (any PluginStrategy)?, refusal: PluginRefusal?) {
        shadowRefusal = refusal
        lastDifference = nil
        let known = knownShadow?.sha256 == shadow?.sha256 ? knownShadow : nil
        host.setShadow(
            shadow, faultlessSinceSeconds: known?.faultlessSince?.seconds,
            failedCalls: min(max(known?.failedCalls ?? 0, 0), Int(Int32.max)))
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
            generation: generation, active: host.active, failedCalls: host.failedCalls?.count ?? 0,
            problem: StrategyProblem(ofStrategyIn: host, refusal: refusal, now: now), shadow: host.shadow,
            shadowProblem: StrategyProblem(ofShadowIn: host, refusal: shadowRefusal), lastDifference: lastDifference,
            promotion: host.active.id == promotion?.strategy ? promotion : nil, libraries: libraries,
            usage: engine.readsUsage ? usage.state : nil)
        if let failed = host.failedCalls, case let end = failed.lastAt + StrategyProblem.failureLifetime, now < end {
            output.wake(at: end)
        }
        guard report != reported else { return nil }
        if report.withoutCounters == reported?.withoutCounters, now < reportedAt + Self.reportInterval {
            output.wake(at: reportedAt + Self.reportInterval)
            return nil
        }
        (reported, reportedAt) = (report, now)
        metrics.setUnusedStrategies((active: report.problem != nil, shadow: report.shadowProblem != nil))
        return report
    }
}

extension EngineDriver.Output {
    fileprivate mutating func wake(at time: Duration) { wakeAt = min(wakeAt ?? time, time) }
}
