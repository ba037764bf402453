import APIClient
import Kubernetes
import Logging
import SchedulerEngine
import Synchronization
import Wire

/// Watches the controllers of pods, and the endpoints of Services. Only plans and their execution need them.
final class OwnerFeeds: Sendable {
    private struct State {
        var sets: [String: ObservedOwner] = [:]
        var deployments: [String: ObservedRollout] = [:]
        var endpoints: ServiceEndpoints = ServiceEndpoints()
        var described: [String: OwnerDescription]?
        var changes: UInt64 = 0
    }

    static let kinds = [
        AppsV1.ReplicaSet.messageType, AppsV1.StatefulSet.messageType, CoreV1.ReplicationController.messageType,
        AppsV1.Deployment.messageType, DiscoveryV1.EndpointSlice.messageType,
    ]

    private let replicaSets = ResourceFeed<AppsV1.ReplicaSet, String, ObservedOwner>(
        name: \.uid, describe: { ObservedOwner($0) })
    private let statefulSets = ResourceFeed<AppsV1.StatefulSet, String, ObservedOwner>(
        name: \.uid, describe: { ObservedOwner($0) })
    private let controllers = ResourceFeed<CoreV1.ReplicationController, String, ObservedOwner>(
        name: \.uid, describe: { ObservedOwner($0) })
    /// kube-scheduler's role cannot read these two.
    private let deployments = ResourceFeed<AppsV1.Deployment, String, ObservedRollout>(
        name: \.uid, describe: { ObservedRollout($0) }, isOptional: true)
    private let slices = ResourceFeed<DiscoveryV1.EndpointSlice, PodName, ServiceEndpoints.Slice>(
        name: { PodName($0.namespace, $0.name) }, describe: { ServiceEndpoints.Slice($0) }, isOptional: true)
    private let state = Mutex(State())

    /// Watches until the task is cancelled. Calls `notify` when there are updates.
    func run(
        _ client: any APIClient, _ time: any TimeSource, _ logger: Logger, notify: @escaping @Sendable () -> Void
    ) async {
        let receive: @Sendable () -> Void = { [self] in
            applyUpdates()
            notify()
        }
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in await replicaSets.run(client, time, logger, notify: receive) }
            group.addTask { [self] in await statefulSets.run(client, time, logger, notify: receive) }
            group.addTask { [self] in await controllers.run(client, time, logger, notify: receive) }
            group.addTask { [self] in await deployments.run(client, time, logger, notify: receive) }
            group.addTask { [self] in await slices.run(client, time, logger, notify: receive) }
        }
    }

    var isComplete: Bool {
        replicaSets.isComplete && statefulSets.isComplete && controllers.isComplete && deployments.isComplete
            && slices.isComplete
    }

    /// Increases with each change.
    var changes: UInt64 { state.withLock { $0.changes } }

    /// Adds an object of one of ``kinds`` as if it had been listed.
    func add(_ object: Message) {
        replicaSets.add(object)
        statefulSets.add(object)
        controllers.add(object)
        deployments.add(object)
        slices.add(object)
    }

    /// The controllers by UID.
    var descriptions: [String: OwnerDescription] {
        applyUpdates()
        return state.withLock { state in
            if let known = state.described { return known }
            let owners = ObservedOwner.describe(state.sets, state.deployments)
            state.described = owners
            return owners
        }
    }

    /// nil if the EndpointSlices may not be read.
    var endpoints: ServiceEndpoints? {
        guard !slices.isUnreadable else { return nil }
        applyUpdates()
        return state.withLock { $0.endpoints }
    }

    private func applyUpdates() {
        state.withLock { state in
            let sets = replicaSets.drain() + statefulSets.drain() + controllers.drain()
            let rollouts = deployments.drain()
            for update in slices.drain() {
                state.endpoints.update(update.description, named: update.name)
                state.changes += 1
            }
            if sets.isEmpty, rollouts.isEmpty { return }
            for update in sets { state.sets[update.name] = update.description }
            for update in rollouts { state.deployments[update.name] = update.description }
            state.described = nil
            state.changes += 1
        }
    }
}
