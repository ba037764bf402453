import APIClient
import APIErrors
import Kubernetes
import Logging
import Wire

/// GPUs of simulated nodes. Nodes with the label ``label`` publish as many as it says, as a driver for devices would.
struct SimulatedDevices: Sendable {
    static let label = "simulated.martlet.dev/gpus"
    static let driver = "gpu.simulated.martlet.dev"
    /// Largest number of devices in a ResourceSlice.
    static let countMax = 128
    private static let workers = 16

    private let nodes: Informer
    private let work: Workers<ObjectKey>
    private let client: @Sendable (String) -> (any APIClient)?
    private let failures: FailureLog
    private let logger: Logger

    /// - Parameters:
    ///   - nodes: The caller runs it, and passes its changes to ``notice(_:)``.
    ///   - client: Returns the client of a simulated node by its name; nil for other nodes.
    init(
        nodes: Informer, time: any TimeSource, failures: FailureLog, logger: Logger,
        client: @escaping @Sendable (String) -> (any APIClient)?
    ) {
        self.nodes = nodes
        work = Workers(time: time)
        (self.client, self.failures, self.logger) = (client, failures, logger)
    }

    /// Publishes devices until the task is cancelled.
    func run() async { await work.run(count: Self.workers) { await self.publish($0) } }

    func notice(_ change: ObjectChange) {
        let label: String? = change.new?.objectMeta.label(Self.label) ?? change.old?.objectMeta.label(Self.label)
        if label != nil { work.add(change.key) }
    }

    private func publish(_ key: ObjectKey) async -> Workers<ObjectKey>.Outcome {
        guard let client = client(key.name) else { return .done }
        do throws(APIError) {
            let known = try await slice(of: key.name, client)
            guard let node = nodes.view(CoreV1.Node.self, key), let count = Self.count(node), count > 0 else {
                guard let known else { return .done }
                // The devices of a deleted node go with it.
                try await client.delete(ResourceV1.ResourceSlice.self, name: known.metadata.name)
                return .done
            }
            if known?.spec.devices.count == count { return .done }
            let wanted = Self.slice(of: node, count: count, replacing: known)
            if known == nil { _ = try await client.create(wanted) } else { _ = try await client.update(wanted) }
            return .done
        } catch {
            if error.isNotFound { return .done }
            if !error.isConflict, !Task.isCancelled { failures.warn("devices of \(key.name)", error, logger) }
            return .failed
        }
    }

    /// Returns the slice that a node has published. Like a driver, it may list its own slices only.
    private func slice(
        of node: String, _ client: any APIClient
    ) async throws(APIError) -> ResourceV1.ResourceSlice? {
        let own = try await client.list(ResourceV1.ResourceSlice.self, Selection(fields: "spec.nodeName=\(node)"))
        return own.first { $0.spec.driver == Self.driver }
    }

    private static func sliceName(_ node: String) -> String { "\(node)-gpus" }

    /// The number of GPUs that a node is to have; nil if the label has none.
    static func count(_ node: CoreV1.Node) -> Int? {
        node.metadata.labels[label].flatMap { Int($0) }.map { min(max($0, 0), countMax) }
    }

    /// The GPUs of a node: half of them near each of two processors.
    static func slice(
        of node: CoreV1.Node, count: Int, replacing old: ResourceV1.ResourceSlice?
    ) -> ResourceV1.ResourceSlice {
        let name = node.metadata.name
        var slice = old ?? ResourceV1.ResourceSlice()
        slice.metadata.name = sliceName(name)
        slice.metadata.ownerReferences = [
            MetaV1.OwnerReference {
                ($0.apiVersion, $0.kind, $0.name, $0.uid) = ("v1", "Node", name, node.metadata.uid)
            }
        ]
        (slice.spec.driver, slice.spec.nodeName) = (driver, name)
        let generation: SaturatingInt = SaturatingInt(old?.spec.pool.generation ?? 0) + 1
        slice.spec.pool = ResourceV1.ResourcePool {
            ($0.name, $0.generation, $0.resourceSliceCount) = (name, Int(generation), 1)
        }
        slice.spec.devices = (0..<count).map { index in
            ResourceV1.Device {
                $0.name = "gpu-\(index)"
                $0.attributes = [
                    "model": ResourceV1.DeviceAttribute { $0.string = "simulated" },
                    "index": ResourceV1.DeviceAttribute { $0.int = index },
                    "numa": ResourceV1.DeviceAttribute { $0.int = 2 * index / count },
                ]
                $0.capacity = [
                    "memory": ResourceV1.DeviceCapacity { $0.value = Quantity(80 << 30, format: .binarySI) }
                ]
            }
        }
        return slice
    }
}
