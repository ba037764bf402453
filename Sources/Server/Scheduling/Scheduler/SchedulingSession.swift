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
    private typealias Completion = SchedulingProgress.Completion

    private let feeds: ClusterFeeds
    private let profiles: [String: SchedulerProfile]
    /// False if a flag has selected the strategy. The policy is then another scheduler's.
    private let followsPolicy: Bool
    private let thread: WatchedThread<EngineDriver>
    private let calls: StrategyCalls
    private let preparation: StrategyPreparation
    private let members: MemberLibraries.Lister?
    private let changedMembers = Mutex<[MemberLibraries]?>(nil)
    private let client: any APIClient
    private let time: any TimeSource
    private let writer: SchedulingWriter
    private let logger: Logger
    private let metrics: SchedulerMetrics
    private let rebalancing = EngineLink()
    private let link: SchedulerLink
    private let companion: SchedulerCompanion?
    /// Results of the session's own tasks, at most one for each.
    private let completions = Mutex<[Completion]>([])

    /// - Parameter hung: A strategy that did not return in an earlier session.
    init(
        client: any APIClient, time: any TimeSource, configuration: SchedulerConfiguration, placesGroups: Bool = false,
        plugins: PluginLoader, hung: EngineDriver.HungStrategy?,
        members: MemberLibraries.Lister?, companion: SchedulerCompanion?,
        logger: Logger, metrics: SchedulerMetrics
    ) {
        (self.client, self.time, self.logger, self.metrics) = (client, time, logger, metrics)
        let profiles = configuration.profiles
        self.profiles = profiles
        self.members = members
        followsPolicy = configuration.strategy == nil
        feeds = ClusterFeeds(
            placesGroups: placesGroups, rules: configuration.rules, hasDetails: false, strategy: configuration.strategy)
        writer = SchedulingWriter(
            client: client,
            events: ProfileEvents(client: client, profiles: profiles.keys, time: time, logger: logger),
            extenders: Extenders(configuration.rules.extenders, client: client, time: time, logger: logger),
            time: time, logger: logger)
        preparation = StrategyPreparation(plugins: plugins, time: time, hung: hung)
        self.companion = companion
        link = SchedulerLink(
            engine: rebalancing, strategies: SimulatedStrategies(plugins: plugins, time: time),
            writer: writer, metrics: metrics.rebalancing)
        let calls = StrategyCalls()
        self.calls = calls
        thread = WatchedThread {
            EngineDriver(
                time: time, profiles: profiles, placesGroups: placesGroups, calls: calls,
                metrics: metrics)
        }
    }

    /// Schedules until the task is cancelled or a strategy does not return.
    ///
    /// - Returns: The strategy that did not return.
    func run() async -> EngineDriver.HungStrategy? {
        defer {
            thread.end()
            metrics.setPending(nil)
            metrics.setUnusedStrategies(nil)
            metrics.setUnschedulable([:])
        }
        // Notifications are merged: one is enough for any number of changes.
        let (notifications, notifier) = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let notify: @Sendable () -> Void = { notifier.yield() }
        return await withDiscardingTaskGroup(returning: EngineDriver.HungStrategy?.self) { group in
            group.addTask { [self] in await feeds.run(client, time, logger, notify: notify) }
            group.addTask { [self] in await followMembers(notify) }
            group.addTask { [writer] in await writer.events.run() }
            group.addTask { [writer] in await writer.extenders.run() }
            rebalancing.connect(notify)
            if followsPolicy, let companion { group.addTask { [link] in await companion(link) } }
            defer { group.cancelAll() }
            var progress = SchedulingProgress(profiles: profiles)
            for await _ in notifications {
                if Task.isCancelled { return nil }
                applyCompletions(&progress)
                let began = time.uptime
                guard let output = await advance(&progress) else {
                    return await abandonThread(&progress, notifications)
                }
                record(output, since: began)
                if output.needsDetails { feeds.requestDetails() }
                for work in progress.work(for: output) {
                    group.addTask { [self] in
                        if let completion = await perform(work, since: began) { complete(completion, notify) }
                    }
                }
                if output.isUnfinished { notify() }
            }
            return nil
        }
    }

    /// Passes the changes to the engine and returns its decisions, or nil if a strategy does not return.
    private func advance(_ progress: inout SchedulingProgress) async -> EngineDriver.Output? {
        // What completes the lists is then among the updates.
        let isComplete = feeds.isComplete
        let hasDetails = feeds.hasDetails
        var input = feeds.drain(&progress.volumes)
        input.hasDetails = hasDetails
        input.members = changedMembers.withLock { $0.take() }
        progress.complete(&input, isListed: isComplete, now: time.uptime)
        rebalancing.exchange(&input, isListed: isComplete, volumes: progress.volumes)
        return await thread.perform { [input] in
            $0.advance(input)
        } unless: { [calls, time] in
            await HangDetector.detects(calls, time)
        }
    }

    private func followMembers(_ notify: @Sendable () -> Void) async {
        var known: [MemberLibraries] = []
        while let current = members?() {
            if current != known {
                known = current
                changedMembers.withLock { $0 = current }
                notify()
            }
            do { try await time.sleep(for: .seconds(2)) } catch { return }
        }
    }

    /// Waits for the bindings in progress, so that the lists of the next session contain them.
    private func abandonThread(
        _ progress: inout SchedulingProgress, _ notifications: AsyncStream<Void>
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

    private func applyCompletions(_ progress: inout SchedulingProgress) {
        let finished = completions.withLock { completions in
            defer { completions = [] }
            return completions
        }
        for completion in finished { progress.apply(completion, now: time.uptime) }
    }

    private func record(_ output: EngineDriver.Output, since began: Duration) {
        metrics.setPending(output.counts)
        for rejection in output.rejections {
            metrics.record(.unschedulable, profile: rejection.schedulerName, after: time.uptime - began)
            if let preemption = rejection.preemption { metrics.recordPreemption(victims: preemption.victims.count) }
        }
    }

    /// Returns nil if nothing waits for the result.
    ///
    /// - Parameter began: When the engine began the decisions that led to this work.
    private func perform(_ work: SchedulingProgress.Work, since began: Duration) async -> Completion? {
        let start = time.uptime
        switch work {
        case .prepareVolumes(let placement, let steps):
            let succeeded = await writer.perform(steps, for: placement)
            record("VolumeBinding", at: .preBind, of: placement, succeeded: succeeded, since: start)
            return .prepared(placement, succeeded: succeeded)
        case .allocate(let placement):
            let result = await writer.allocate(placement)
            record("DynamicResources", at: .preBind, of: placement, succeeded: result.isWritten, since: start)
            return .allocated(placement, result)
        case .bind(let placement):
            let succeeded = await writer.bind(placement)
            let end = time.uptime
            record("DefaultBinder", at: .bind, of: placement, succeeded: succeeded, since: start)
            metrics.record(succeeded ? .scheduled : .error, profile: placement.schedulerName, after: end - began)
            if succeeded { metrics.recordBinding(attempts: placement.attempts, after: end - placement.waitingSince) }
            return .bound(placement, succeeded: succeeded)
        case .preempt(let preemption): return .preempted(preemption, failure: await writer.perform(preemption))
        case .report(let report): return .reported(report.pod, succeeded: await writer.report(report))
        case .deallocate(let claim, let pod):
            return .deallocated(usedBy: pod, succeeded: await writer.deallocate(claim, usedBy: pod.uid))
        case .reportGroup(let report): return .reportedGroup(report.group, succeeded: await writer.report(report))
        case .consult(let asked): return .advised(await writer.extenders.advice(on: asked))
        case .publish(let report): return .published(succeeded: await publish(report))
        case .load(let request): return .loaded(await preparation.prepare(request))
        case .promote(let promotion):
            await writer.write(promotion)
            return nil
        case .readUsage(let readAt):
            do { try await time.wait(until: readAt) } catch { return nil }
            return .measured(await UsageReading(from: client, time: time))
        case .wake(let wakeAt):
            do { try await time.wait(until: wakeAt) } catch { return nil }
            return .timer
        }
    }

    private func publish(_ report: PolicyStatus) async -> Bool {
        guard followsPolicy else {
            if let problem = report.problem {
                logger.error("the strategy of --strategy does not work: \(problem.message)")
            }
            return true
        }
        return await writer.publish(report)
    }

    private func record(
        _ plugin: String, at point: SchedulerMetrics.ExtensionPoint, of placement: Placement, succeeded: Bool,
        since start: Duration
    ) {
        metrics.record(
            SchedulerMetrics.PluginRun(plugin: plugin, point: point, isSuccess: succeeded),
            profile: placement.schedulerName, after: time.uptime - start)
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
