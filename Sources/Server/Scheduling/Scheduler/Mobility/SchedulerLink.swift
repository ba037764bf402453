import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

/// Runs beside each session of a scheduler that follows the policy, until its task is cancelled.
package typealias SchedulerCompanion = @Sendable (SchedulerLink) async -> Void

/// What a scheduling session offers to the module that moves pods.
package struct SchedulerLink: Sendable {
    package let engine: EngineLink
    package let metrics: RebalanceMetrics
    private let simulations: SimulationQueue
    private let writer: SchedulingWriter
    private let ownerFeeds: OwnerFeeds = OwnerFeeds()

    init(
        engine: EngineLink, strategies: SimulatedStrategies, writer: SchedulingWriter,
        metrics: RebalanceMetrics
    ) {
        self.engine = engine
        self.metrics = metrics
        self.writer = writer
        simulations = SimulationQueue(strategies)
    }

    package var client: any APIClient { writer.client }
    package var time: any TimeSource { writer.time }
    package var logger: Logger { writer.logger }

    /// Increases with each change of the objects that a plan depends on.
    package var changes: UInt64 { engine.changes + ownerFeeds.changes }

    /// The controllers of pods by UID; nil until ``watchOwners()`` has listed them.
    package var owners: [String: OwnerDescription]? { ownerFeeds.isComplete ? ownerFeeds.descriptions : nil }

    /// Watches until the task is cancelled.
    package func watchOwners() async { await ownerFeeds.run(client, time, logger) {} }

    /// Runs `body` between two decisions of the engine. Returns nil if the task is cancelled.
    package func ask<Answer: Sendable>(_ body: @escaping @Sendable (inout SchedulerEngine) -> Answer) async -> Answer? {
        await engine.ask { [endpoints = ownerFeeds.endpoints] engine, _ in
            engine.endpoints = endpoints
            return body(&engine)
        }
    }

    package func plan(
        _ limits: ConsolidationLimits, with strategy: RequestedStrategies
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulationStatus {
        let reading: UsageReading = await UsageReading(from: client, time: time)
        let taken: ClusterSnapshot? = await engine.ask { [now = time.uptime] engine, surroundings in
            // Continuous plans use smoothed values, as strategies do.
            if !reading.sample.isEmpty { engine.record(reading.sample, now: now) }
            var contents: ClusterContents = engine.contents
            contents.namespaces = surroundings.namespaces
            contents.services = surroundings.services
            return ClusterSnapshot(contents: contents, volumes: surroundings.volumes, strategy: strategy)
        }
        guard var snapshot = taken else { throw .timeout() }
        snapshot.contents.owners = ownerFeeds.descriptions
        snapshot.contents.endpoints = ownerFeeds.endpoints
        snapshot.contents.nowSeconds = time.now.seconds
        if reading.sample.isEmpty { snapshot.setUsage(reading) }
        snapshot.removeOwnChanges(for: limits)
        let status: Message = try await simulations.run(SimulationRequest(limits)) {
            snapshot
        } usage: {
            nil
        }
        return MartletSchedulingV1.SchedulingSimulationStatus(unchecked: status)
    }

    package func record(_ note: EventNote) { writer.events.record(note) }

    /// - Parameter change: Returns whether there is something to write. Called again after a conflict.
    package func changePolicyStatus(_ change: (inout MartletSchedulingV1.SchedulingPolicy) -> Bool)
        async throws(APIError)
    {
        try await writer.changeStatus(of: PolicyStatus.objectName, change)
    }
}
