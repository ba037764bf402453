import APIClient
import Kubernetes
import Logging
import SchedulerEngine
import Wire

/// Changes of the objects that decide who gets which devices.
struct DeviceUpdates: Sendable {
    var claims: [PendingUpdates<PodName, DeviceClaimDescription>.Update] = []
    /// All changes of claims up to this revision have been received.
    var claimsRevision = ResourceVersion(0)
    var slices: [PendingUpdates<String, ResourceSliceDescription>.Update] = []
    var classes: [PendingUpdates<String, DeviceClassDescription>.Update] = []
    /// What claims ask for that are made from templates.
    var templates: [PendingUpdates<PodName, DeviceClaimSpec>.Update] = []
}

/// Watches the objects that decide who gets which devices. A server may do without them.
struct DeviceFeeds: Sendable {
    private let claims = ResourceFeed<ResourceV1.ResourceClaim, PodName, DeviceClaimDescription>(
        name: { PodName($0.namespace, $0.name) }, describe: DeviceClaimDescription.init, isOptional: true)
    private let slices = ResourceFeed<ResourceV1.ResourceSlice, String, ResourceSliceDescription>(
        name: \.name, describe: ResourceSliceDescription.init, isOptional: true)
    private let classes = ResourceFeed<ResourceV1.DeviceClass, String, DeviceClassDescription>(
        name: \.name, describe: DeviceClassDescription.init, isOptional: true)

    private let templates: ResourceFeed<ResourceV1.ResourceClaimTemplate, PodName, DeviceClaimSpec>?

    init(readsTemplates: Bool) {
        templates =
            readsTemplates
            ? ResourceFeed(
                name: { PodName($0.namespace, $0.name) }, describe: { DeviceClaimSpec($0.spec.spec.devices) },
                isOptional: true) : nil
    }

    /// Whether all resources have been listed once.
    var isComplete: Bool {
        claims.isComplete && slices.isComplete && classes.isComplete && templates?.isComplete ?? true
    }

    static let kinds = [
        ResourceV1.ResourceClaim.messageType, ResourceV1.ResourceSlice.messageType, ResourceV1.DeviceClass.messageType,
    ]

    /// Adds an object as if it had been listed.
    func add(_ object: Message) {
        claims.add(object)
        slices.add(object)
        classes.add(object)
    }

    func drain() -> DeviceUpdates {
        // Read first, so that all up to it is among the updates.
        let revision = claims.revision
        return DeviceUpdates(
            claims: claims.drain(), claimsRevision: revision, slices: slices.drain(), classes: classes.drain(),
            templates: templates?.drain() ?? [])
    }

    /// Watches until the task is cancelled. Calls `notify` when there are updates.
    func run(
        _ client: any APIClient, _ time: any TimeSource, _ logger: Logger, notify: @escaping @Sendable () -> Void
    ) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await claims.run(client, time, logger, notify: notify) }
            group.addTask { await slices.run(client, time, logger, notify: notify) }
            group.addTask { await classes.run(client, time, logger, notify: notify) }
            if let templates { group.addTask { await templates.run(client, time, logger, notify: notify) } }
        }
    }
}

extension SchedulerEngine {
    /// Applies the changes of classes, devices and claims.
    mutating func apply(_ updates: DeviceUpdates, now: Duration) {
        for update in updates.classes { self.update(deviceClass: update.description, named: update.name, now: now) }
        for update in updates.slices { self.update(slice: update.description, named: update.name) }
        for update in updates.claims { self.update(deviceClaim: update.description, named: update.name, now: now) }
    }
}
