import APIClient
import Kubernetes
import Logging
import SchedulerEngine
import Wire

/// Changes of the objects that decide which nodes have a volume or can get one.
struct StorageUpdates: Sendable {
    typealias Updates<Name: Hashable & Sendable, Description: Sendable> =
        [PendingUpdates<Name, Description>.Update]

    var claims: Updates<ClaimName, ClaimDescription> = []
    var volumes: Updates<String, VolumeDescription> = []
    var classes: Updates<String, StorageClassDescription> = []
    /// By the names of CSI drivers, whether they report their capacity.
    var drivers: Updates<String, Bool> = []
    var capacities: Updates<ClaimName, CapacityDescription> = []
    /// By the names of nodes, the limits of their drivers.
    var limits: Updates<String, [String: Int]> = []
    var attachments: Updates<String, AttachmentDescription> = []
}

/// Watches the objects that decide which nodes have a volume or can get one.
struct StorageFeeds: Sendable {
    private let claims = ResourceFeed<CoreV1.PersistentVolumeClaim, ClaimName, ClaimDescription>(
        name: { ClaimName(namespace: $0.namespace, name: $0.name) }, describe: ClaimDescription.init)
    private let volumes = ResourceFeed<CoreV1.PersistentVolume, String, VolumeDescription>(
        name: \.name, describe: VolumeDescription.init)
    private let classes = ResourceFeed<StorageV1.StorageClass, String, StorageClassDescription>(
        name: \.name, describe: StorageClassDescription.init)
    private let drivers = ResourceFeed<StorageV1.CSIDriver, String, Bool>(
        name: \.name, describe: { $0.spec.storageCapacity ?? false })
    private let capacities = ResourceFeed<StorageV1.CSIStorageCapacity, ClaimName, CapacityDescription>(
        name: { ClaimName(namespace: $0.namespace, name: $0.name) }, describe: CapacityDescription.init)
    private let limits = ResourceFeed<StorageV1.CSINode, String, [String: Int]>(
        name: \.name, describe: \.volumeLimits)
    private let attachments = ResourceFeed<StorageV1.VolumeAttachment, String, AttachmentDescription>(
        name: \.name, describe: AttachmentDescription.init)

    /// Whether all resources have been listed once.
    var isComplete: Bool {
        claims.isComplete && volumes.isComplete && classes.isComplete && drivers.isComplete && capacities.isComplete
            && limits.isComplete && attachments.isComplete
    }

    static let kinds = [
        CoreV1.PersistentVolumeClaim.messageType, CoreV1.PersistentVolume.messageType,
        StorageV1.StorageClass.messageType, StorageV1.CSIDriver.messageType,
        StorageV1.CSIStorageCapacity.messageType, StorageV1.CSINode.messageType,
        StorageV1.VolumeAttachment.messageType,
    ]

    /// Adds an object as if it had been listed.
    func add(_ object: Message) {
        claims.add(object)
        volumes.add(object)
        classes.add(object)
        drivers.add(object)
        capacities.add(object)
        limits.add(object)
        attachments.add(object)
    }

    func drain() -> StorageUpdates {
        StorageUpdates(
            claims: claims.drain(), volumes: volumes.drain(), classes: classes.drain(), drivers: drivers.drain(),
            capacities: capacities.drain(), limits: limits.drain(), attachments: attachments.drain())
    }

    /// Watches until the task is cancelled. Calls `notify` when there are updates.
    func run(
        _ client: any APIClient, _ time: any TimeSource, _ logger: Logger, notify: @escaping @Sendable () -> Void
    ) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await claims.run(client, time, logger, notify: notify) }
            group.addTask { await volumes.run(client, time, logger, notify: notify) }
            group.addTask { await classes.run(client, time, logger, notify: notify) }
            group.addTask { await drivers.run(client, time, logger, notify: notify) }
            group.addTask { await capacities.run(client, time, logger, notify: notify) }
            group.addTask { await limits.run(client, time, logger, notify: notify) }
            group.addTask { await attachments.run(client, time, logger, notify: notify) }
        }
    }
}
