import APIClient
import Crashes
import Kubernetes
import Logging
import SchedulerEngine
import StrategyHost
import Wire

/// Watches all objects that decisions depend on.
struct ClusterFeeds: Sendable {
    private let pods: ResourceFeed<CoreV1.Pod, PodName, PodWithClaims>
    private let storage = StorageFeeds()
    private let devices: DeviceFeeds
    private let services = ResourceFeed<CoreV1.Service, PodName, Labels>(
        name: { PodName($0.namespace, $0.name) }, describe: { Labels($0.spec.selector.map { ($0.key, $0.value) }) })
    private let budgets = ResourceFeed<PolicyV1.PodDisruptionBudget, PodName, DisruptionBudget>(
        name: { PodName($0.namespace, $0.name) }, describe: DisruptionBudget.init)
    private let nodes: ResourceFeed<CoreV1.Node, String, NodeDescription>
    private let details: DetailSwitch
    private let namespaces = ResourceFeed<CoreV1.Namespace, String, Labels>(
        name: \.name, describe: { Labels(of: $0.metadata) })
    private let policies = ResourceFeed<
        MartletSchedulingV1.SchedulingPolicy, String, MartletSchedulingV1.SchedulingPolicy
    >(name: \.name, describe: { $0 }, isOptional: true)
    private let followsPolicy: Bool
    /// Nil if each pod is placed for itself.
    private let podGroups: PodGroupFeed?
    /// Nil if no plans are made from these feeds.
    let owners: OwnerFeeds?

    /// - Parameters:
    ///   - placesGroups: Whether the pods of a group are placed together.
    ///   - readsTemplates: Whether to watch the templates of claims for devices, which only questions need.
    ///   - hasDetails: Whether to describe limits and annotations before ``requestDetails()``.
    ///   - strategy: Takes the place of the cluster's SchedulingPolicy.
    init(
        placesGroups: Bool = false, readsTemplates: Bool = false, rules: ResourceRules = ResourceRules(),
        hasDetails: Bool = true, strategy: String? = nil, owners: OwnerFeeds? = nil
    ) {
        self.owners = owners
        let replicas: RecentReplicas = RecentReplicas()
        let details = DetailSwitch(isOn: hasDetails)
        self.details = details
        nodes = ResourceFeed(
            name: \.name,
            describe: { node in
                var description = NodeDescription(node)
                if details.isOn { description.annotations = Labels(byKey: node.metadata.annotations) }
                return description
            })
        pods = ResourceFeed(
            name: { PodName($0.namespace, $0.name) },
            describe: { $0.hasEnded ? nil : rules.described($0, known: replicas, hasDetails: details.isOn) },
            forget: { replicas.forget($0) })
        followsPolicy = strategy == nil
        if let strategy {
            let policy = MartletSchedulingV1.SchedulingPolicy {
                $0.metadata.name = PolicyStatus.policyName
                $0.spec.strategy = strategy
                // Nothing stores whether a custom strategy has a filter, so pods wait if it cannot be loaded.
                $0.status.active = MartletSchedulingV1.ActiveStrategy {
                    $0.id = strategy
                    $0.hasFilter = strategy != PluginHost.builtInID && PluginLoader.needsTrial(strategy)
                }
            }
            policies.add(policy.tree)
        }
        podGroups = placesGroups ? PodGroupFeed.podGroups : nil
        devices = DeviceFeeds(readsTemplates: readsTemplates)
    }

    /// Watches until the task is cancelled. Calls `notify` when there are updates.
    func run(
        _ client: any APIClient, _ time: any TimeSource, _ logger: Logger, notify: @escaping @Sendable () -> Void
    ) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await followNodesAndPods(client, time, logger, notify: notify) }
            group.addTask { await storage.run(client, time, logger, notify: notify) }
            group.addTask { await devices.run(client, time, logger, notify: notify) }
            group.addTask { await services.run(client, time, logger, notify: notify) }
            group.addTask { await budgets.run(client, time, logger, notify: notify) }
            group.addTask { await namespaces.run(client, time, logger, notify: notify) }
            if followsPolicy { group.addTask { await policies.run(client, time, logger, notify: notify) } }
            if let owners { group.addTask { await owners.run(client, time, logger, notify: notify) } }
            if let podGroups { group.addTask { await podGroups.run(client, time, logger, notify: notify) } }
        }
    }

    /// Lists them a second time when their details are requested.
    private func followNodesAndPods(
        _ client: any APIClient, _ time: any TimeSource, _ logger: Logger, notify: @escaping @Sendable () -> Void
    ) async {
        repeat {
            await withDiscardingTaskGroup { group in
                group.addTask { await nodes.run(client, time, logger, notify: notify) }
                group.addTask { await pods.run(client, time, logger, notify: notify) }
                guard !details.isOn else { return }
                await details.waitForRequest()
                group.cancelAll()
            }
            nodes.markOutdated()
            pods.markOutdated()
            details.turnOn()
        } while !Task.isCancelled
    }

    func requestDetails() { details.request() }

    /// Whether all nodes and pods have been described with their limits and annotations.
    var hasDetails: Bool { details.isOn && !nodes.isOutdated && !pods.isOutdated }

    /// Whether all resources have been listed once.
    var isComplete: Bool {
        nodes.isComplete && pods.isComplete && storage.isComplete && services.isComplete && budgets.isComplete
            && devices.isComplete && namespaces.isComplete && (policies.isComplete || !followsPolicy)
            && podGroups?.isComplete ?? true && owners?.isComplete ?? true
    }

    var isFollowingPods: Bool { pods.isFollowing }

    static let kinds =
        [
            CoreV1.Node.messageType, CoreV1.Pod.messageType, CoreV1.Service.messageType,
            PolicyV1.PodDisruptionBudget.messageType, CoreV1.Namespace.messageType,
            MartletSchedulingV1.SchedulingPolicy.messageType,
        ] + StorageFeeds.kinds + DeviceFeeds.kinds + OwnerFeeds.kinds

    /// Adds an object of one of ``kinds`` as if it had been listed.
    func add(_ object: Message) {
        nodes.add(object)
        pods.add(object)
        services.add(object)
        budgets.add(object)
        namespaces.add(object)
        policies.add(object)
        storage.add(object)
        devices.add(object)
        owners?.add(object)
    }

    /// Removes and returns the updates for the engine. Those of volumes pass through `volumes`.
    func drain(_ volumes: inout VolumeBindings) -> EngineDriver.Input {
        let changes = volumes.apply(pods: pods.drain(), storage.drain())
        return EngineDriver.Input(
            nodes: nodes.drain(), nodeVolumes: changes.nodes, freeVolumes: changes.freeVolumes,
            namespaces: namespaces.drain(),
            services: services.drain(), budgets: budgets.drain(), podGroups: podGroups?.drain() ?? [],
            devices: devices.drain(), pods: changes.pods, policies: policies.drain())
    }
}

extension EngineDriver.Input {
    /// The policy that counts, if it has changed; its description is nil if it was deleted.
    var policy: PolicyUpdates.Update? { policies.first { $0.name == PolicyStatus.policyName } }
}

extension SchedulerEngine {
    /// Applies the changes of objects.
    mutating func apply(_ input: EngineDriver.Input, now: Duration) {
        for node in input.nodeVolumes { update(node.volumes, ofNode: node.name) }
        for (name, volume) in input.freeVolumes { update(freeVolume: volume, named: name) }
        for node in input.nodes {
            Activity.run(kind: "Node", namespace: "", name: node.name) {
                if let description = node.description { upsert(description) } else { remove(node: node.name) }
            }
        }
        for namespace in input.namespaces { update(namespace: namespace.name, labels: namespace.description) }
        for service in input.services { update(service: service.name, selector: service.description) }
        for budget in input.budgets { update(budget.description, named: budget.name) }
        for group in input.podGroups { update(group: group.description, named: group.name, now: now) }
        apply(input.devices, now: now)
        for pod in input.pods {
            Activity.run(kind: "Pod", namespace: pod.name.namespace, name: pod.name.name) {
                if let description = pod.description { upsert(description, now: now) } else { remove(pod: pod.name) }
            }
        }
    }
}
