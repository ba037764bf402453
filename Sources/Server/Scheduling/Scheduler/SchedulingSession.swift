import APIClient
import Kubernetes
import Logging
import StrategyHost
import SchedulerEngine
import Synchronization
import Wire

/// Passes changes of the API's objects to the engine, and writes the engine's decisions to the API. Makes no
/// decisions.
final class SchedulingSession: Sendable {
    /// Largest number of concurrent bindings.
    static let bindingsMax = 128
    /// Largest number of concurrent writes of rejections.
    static let reportsMax = 32
    /// Largest number of pods for which room is made at a time.
    static let preemptionsMax = 32

    private let feeds: ClusterFeeds
    private let profiles: [String: SchedulerProfile]
    private let thread: WatchedThread<EngineDriver>
    private let calls: StrategyCalls
    private let preparation: StrategyPreparation
    private let client: any APIClient
    private let time: any TimeSource
    private let writer: SchedulingWriter
    private let logger: Logger
    private let metrics: SchedulerMetrics
    /// Results of the session's own tasks, at most one for each.
    private let completions = Mutex<[Completion]>([])

    /// - Parameter hung: A strategy that did not return in an earlier session.
    init(
        client: any APIClient, time: any TimeSource, profiles: [String: SchedulerProfile], placesGroups: Bool = false,
        plugins: PluginLoader, record: StrategyRecord?, hung: EngineDriver.HungStrategy?, logger: Logger,
        metrics: SchedulerMetrics
    ) {
        (self.client, self.time, self.logger, self.metrics) = (client, time, logger, metrics)
        (feeds, self.profiles) = (ClusterFeeds(placesGroups: placesGroups), profiles)
        writer = SchedulingWriter(
            client: client,
            events: ProfileEvents(client: client, profiles: profiles.keys, time: time, logger: logger),
            time: time, logger: logger)
        preparation = StrategyPreparation(plugins: plugins, record: record, time: time, hung: hung)
        let calls = StrategyCalls()
        self.calls = calls
        thread = WatchedThread {
            EngineDriver(
                time: time, profiles: profiles, placesGroups: placesGroups, record: record, calls: calls,
                metrics: metrics)
        }
    }

    private enum Completion: Sendable {
        case bound(Placement, succeeded: Bool)
        /// Whether the steps for the pod's volumes were written.
        case prepared(Placement, succeeded: Bool)
        case allocated(Placement, SchedulingWriter.ClaimsResult)
        case deallocated
        /// Whether all victims were deleted.
        case preempted(Preemption, succeeded: Bool)
        case reported
        case reportedGroup(PodName)
        case published
        case loaded(PreparedStrategies)
        case timer
    }

    /// Operations in progress.
    private struct Progress {
        var bindings = 0
        /// Completed bindings, for the engine.
        var results: [(Placement, Bool)] = []
        var volumes = VolumeBindings()
        var devices = DeviceBindings()
        var nodes: [String: NodeDescription] = [:]
        /// Pods that have a node and all their volumes. If they name claims for devices, these are written first.
        var ready: [Placement] = []
        /// Claims whose devices are taken back, and the UIDs of the only pods that may use them.
        var idleClaims: [PodName: String] = [:]
        var preemptions = 0
        var pendingPreemptions: [Preemption] = []
        var failedPreemptions: [Preemption] = []
        var reports = 0
        var pendingReports = PendingRejections()
        var groupReports = GroupReports()
        var isPublishing = false
        var pendingPolicyReport: PolicyStatus?
        var isPreparing = false
        var pendingRequest: StrategyPreparation.Request?
        /// Strategies for the engine.
        var strategies: PreparedStrategies?
        /// Time of the next step if no notification arrives.
        var wakeAt: Duration?
        /// The strategies that the engine has.
        var requested = RequestedStrategies(nil)
    }

    /// Schedules until the task is cancelled or a strategy does not return.
    ///
    /// - Returns: The strategy that did not return.
    func run() async -> EngineDriver.HungStrategy? {
        defer {
            thread.end()
            metrics.setPending(nil)
            metrics.setUnschedulable([:])
        }
        // Notifications are merged: one is enough for any number of changes.
        let (notifications, notifier) = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let notify: @Sendable () -> Void = { notifier.yield() }
        return await withDiscardingTaskGroup(returning: EngineDriver.HungStrategy?.self) { group in
            group.addTask { [self] in await feeds.run(client, time, logger, notify: notify) }
            group.addTask { [writer] in await writer.events.run() }
            defer { group.cancelAll() }
            var progress = Progress()
            for await _ in notifications {
                if Task.isCancelled { return nil }
                applyCompletions(&progress)
                let began = time.uptime
                guard let output = await advance(&progress) else {
                    return await abandonThread(&progress, notifications)
                }
                start(output, since: began, &progress, notify, &group)
                if output.isUnfinished { notify() }
            }
            return nil
        }
    }

    /// Passes the changes to the engine and returns its decisions, or nil if a strategy does not return.
    private func advance(_ progress: inout Progress) async -> EngineDriver.Output? {
        // What completes the lists is then among the updates.
        let isComplete = feeds.isComplete
        var input = feeds.drain(&progress.volumes)
        let finished = progress.volumes.removeFinished()
        progress.devices.apply(input.devices.claims)
        input.writtenClaims = progress.devices.removeKnown(at: input.devices.claimsRevision)
        let prepared = progress.devices.removeFinished(now: time.uptime)
        progress.ready += finished.ready + prepared.ready.map(\.withoutClaims)
        input.bindings = progress.results + (finished.failed + prepared.failed).map { ($0, false) }
        for placement in prepared.failed {
            for claim in placement.claims { progress.idleClaims[claim.name] = placement.uid }
        }
        input.failedPreemptions = progress.failedPreemptions
        input.strategies = progress.strategies
        (progress.results, progress.failedPreemptions, progress.strategies) = ([], [], nil)
        for node in input.nodes { progress.nodes[node.name] = node.description }
        if let strategies = input.strategies { progress.requested = strategies.requested }
        if isComplete { input.placementsMax = max(0, Self.bindingsMax - progress.bindings - progress.ready.count) }
        return await thread.perform { [input] in
            $0.advance(input)
        } unless: { [calls, time] in
            await HangDetector.detects(calls, time)
        }
    }

    /// Waits for the bindings in progress, so that the lists of the next session contain them.
    private func abandonThread(
        _ progress: inout Progress, _ notifications: AsyncStream<Void>
    ) async -> EngineDriver.HungStrategy {
        HungThreads.add()
        let hung = EngineDriver.HungStrategy(
            requested: progress.requested, role: calls.current?.role ?? .active)
        logger.error(
            "a strategy does not answer; the built-in strategy takes over",
            metadata: [
                "strategy": "\(hung.id)"
            ])
        applyCompletions(&progress)
        while progress.bindings > 0 {
            for await _ in notifications { break }
            if Task.isCancelled { break }
            applyCompletions(&progress)
        }
        return hung
    }

    // MARK: Writes

    private func complete(_ completion: Completion, _ notify: @Sendable () -> Void) {
        completions.withLock { $0.append(completion) }
        notify()
    }

    private func applyCompletions(_ progress: inout Progress) {
        let finished = completions.withLock { completions in
            defer { completions = [] }
            return completions
        }
        for completion in finished {
            switch completion {
            case .bound(let placement, let succeeded):
                progress.bindings -= 1
                progress.results.append((placement, succeeded))
            case .prepared(let placement, let succeeded):
                progress.bindings -= 1
                guard !succeeded else { continue }
                progress.volumes.remove(placement)
                progress.results.append((placement, false))
            case .allocated(let placement, let result):
                progress.bindings -= 1
                progress.devices.end(placement.claims, at: result.revision)
                if !result.isWritten {
                    progress.results.append((placement, false))
                } else if result.awaitsDrivers {
                    let profile = profiles[placement.schedulerName] ?? SchedulerProfile()
                    progress.devices.wait(placement, until: time.uptime + profile.devicePreparationMax)
                } else {
                    progress.ready.append(placement.withoutClaims)
                }
            case .deallocated: progress.reports -= 1
            case .preempted(let preemption, let succeeded):
                progress.preemptions -= 1
                if !succeeded { progress.failedPreemptions.append(preemption) }
            case .reported: progress.reports -= 1
            case .reportedGroup(let name): progress.groupReports.end(name)
            case .published: progress.isPublishing = false
            case .loaded(let strategies): (progress.isPreparing, progress.strategies) = (false, strategies)
            case .timer: progress.wakeAt = nil
            }
        }
    }

    private func start(
        _ output: EngineDriver.Output, since began: Duration, _ progress: inout Progress,
        _ notify: @escaping @Sendable () -> Void, _ group: inout DiscardingTaskGroup
    ) {
        metrics.setPending(output.counts)
        for placement in output.placements {
            progress.pendingReports.revoke(placement.pod)
            let node = progress.nodes[placement.node]
            guard let steps = progress.volumes.prepare(placement, on: node) else {
                progress.ready.append(placement)
                continue
            }
            progress.bindings += 1
            group.addTask { [self] in
                let start = time.uptime
                let succeeded = await writer.perform(steps, for: placement)
                metrics.record(
                    SchedulerMetrics.PluginRun(plugin: "VolumeBinding", point: .preBind, isSuccess: succeeded),
                    profile: placement.schedulerName, after: time.uptime - start)
                complete(.prepared(placement, succeeded: succeeded), notify)
            }
        }
        // A group may have more pods than can be bound at a time.
        let ready = progress.ready.prefix(max(0, Self.bindingsMax - progress.bindings))
        progress.ready.removeFirst(ready.count)
        for placement in ready {
            progress.bindings += 1
            guard placement.claims.isEmpty else {
                group.addTask { [self] in
                    let start = time.uptime
                    let result = await writer.allocate(placement)
                    metrics.record(
                        SchedulerMetrics.PluginRun(
                            plugin: "DynamicResources", point: .preBind, isSuccess: result.isWritten),
                        profile: placement.schedulerName, after: time.uptime - start)
                    complete(.allocated(placement, result), notify)
                }
                continue
            }
            group.addTask { [self] in
                let start = time.uptime
                let succeeded = await writer.bind(placement)
                let end = time.uptime
                metrics.record(
                    SchedulerMetrics.PluginRun(plugin: "DefaultBinder", point: .bind, isSuccess: succeeded),
                    profile: placement.schedulerName, after: end - start)
                metrics.record(
                    succeeded ? .scheduled : .error, profile: placement.schedulerName, after: end - began)
                if succeeded {
                    metrics.recordBinding(attempts: placement.attempts, after: end - placement.waitingSince)
                }
                complete(.bound(placement, succeeded: succeeded), notify)
            }
        }
        for rejection in output.rejections {
            metrics.record(.unschedulable, profile: rejection.schedulerName, after: time.uptime - began)
            progress.pendingReports.add(rejection)
            if let claim = rejection.idleClaim { progress.idleClaims[claim] = rejection.uid }
            guard let preemption = rejection.preemption else { continue }
            metrics.recordPreemption(victims: preemption.victims.count)
            progress.pendingPreemptions.append(preemption)
        }
        while progress.preemptions < Self.preemptionsMax, !progress.pendingPreemptions.isEmpty {
            let preemption = progress.pendingPreemptions.removeFirst()
            progress.preemptions += 1
            group.addTask { [self] in
                let succeeded = await writer.perform(preemption)
                complete(.preempted(preemption, succeeded: succeeded), notify)
            }
        }
        while progress.reports < Self.reportsMax,
            let rejection = progress.pendingReports.popFirst()
        {
            progress.reports += 1
            group.addTask { [self] in
                await writer.report(rejection)
                complete(.reported, notify)
            }
        }
        for (claim, uid) in progress.idleClaims {
            progress.reports += 1
            group.addTask { [self] in
                await writer.deallocate(claim, usedBy: uid)
                complete(.deallocated, notify)
            }
        }
        progress.idleClaims = [:]
        for result in output.groups { progress.groupReports.add(GroupReport(result)) }
        while let report = progress.groupReports.begin() {
            group.addTask { [self] in
                await writer.report(report)
                complete(.reportedGroup(report.group), notify)
            }
        }
        progress.pendingPolicyReport = output.report ?? progress.pendingPolicyReport
        if !progress.isPublishing, let report = progress.pendingPolicyReport {
            (progress.isPublishing, progress.pendingPolicyReport) = (true, nil)
            group.addTask { [self] in
                await writer.publish(report)
                complete(.published, notify)
            }
        }
        progress.pendingRequest = output.request ?? progress.pendingRequest
        if !progress.isPreparing, let request = progress.pendingRequest {
            (progress.isPreparing, progress.pendingRequest) = (true, nil)
            group.addTask { [self] in complete(.loaded(await preparation.prepare(request)), notify) }
        }
        if let promotion = output.promotion { group.addTask { [writer] in await writer.write(promotion) } }
        let wakeAt = [output.wakeAt, progress.devices.deadline].compactMap { $0 }.min()
        if let wakeAt, progress.wakeAt.map({ wakeAt < $0 }) ?? true {
            progress.wakeAt = wakeAt
            group.addTask { [self] in
                do { try await time.sleep(for: max(wakeAt - time.uptime, .zero)) } catch { return }
                complete(.timer, notify)
            }
        }
    }
}

/// Counts the threads of this process that strategies have blocked.
enum HungThreads {
    /// With this number, only the built-in strategy is used.
    static let countMax = 8
    private static let number = Atomic<Int>(0)

    static var count: Int { number.load(ordering: .relaxed) }
    static func add() { number.add(1, ordering: .relaxed) }
}
