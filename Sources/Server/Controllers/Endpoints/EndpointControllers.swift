import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Maintains the EndpointSlices of services that select pods.
public final class EndpointSliceController: Controller {
    public static let name = "endpointslice-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let watch: ServiceWatch
    private let slices: Informer
    private let nodes: Informer
    private let endpointsMax: Int
    private let state = Mutex(State())
    private static let byService = ObjectIndex("service") { [service(of: $0)?.description].compactMap { $0 } }
    /// Services whose endpoints are distributed over the zones by their CPUs.
    private static let withZoneShares = ObjectIndex("zone-shares") { object in
        CoreV1.Service(object)?.hasZoneShares == true ? [""] : []
    }

    private struct State {
        /// Nil until a service needs them, and after a change of nodes.
        var zoneShares: ZoneShares?
        /// Number of changes of nodes.
        var nodesVersion = 0
        var zoneHints: [ObjectKey: [String: ZoneHintsState]] = [:]
    }

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        endpointsMax = context.settings.sliceEndpointsMax
        watch = ServiceWatch(context.informers)
        slices = context.informers.informer(
            DiscoveryV1.EndpointSlice.messageType, Self.byService)
        slices.addDigest(SliceDigest.self)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        nodes.addDigest(NodeZone.self)
        watch.services.addIndex(Self.withZoneShares)
        watch.feed(loop)
        loop.ignoresUpdates(of: CoreV1.Node.self) { $0.zone == $1.zone }
        loop.watches(nodes) { [weak self] change in self?.services(concernedBy: change) ?? [] }
        // The slices of short-lived pods are short-lived.
        loop.measuresProgress { [watch] key in watch.observe(key)?.fingerprint ?? 0 }
    }

    /// The service of a slice; nil if another controller maintains the slice.
    private static func service(of slice: Message) -> ObjectKey? {
        let metadata = slice.objectMeta
        guard metadata.labels[EndpointLabel.sliceManager] == ObservedService.manager,
            let name = metadata.labels[EndpointLabel.service]
        else { return nil }
        return ObjectKey(namespace: metadata.namespace, name: name)
    }

    public func run() async {
        await loop.run { [self] key throws(APIError) in
            guard var observed = watch.observe(key) else {
                state.withLock { $0.zoneHints[key] = nil }
                return nil
            }
            observed.slices = slices.digests(SliceDigest.self, Self.byService, key.description)
            for name in Set(observed.pods.lazy.filter(\.isBound).compactMap(\.node)) {
                observed.zones[name] = nodes.digest(NodeZone.self, ObjectKey(name: name))?.zone
            }
            observed.zoneShares = observed.service.hasZoneShares ? zoneShares() : nil
            observed.zoneHints = state.withLock { $0.zoneHints[key] } ?? [:]
            let decision = observed.reconcileSlices(endpointsMax: endpointsMax)
            do throws(APIError) {
                try await writer.perform(decision.writes)
            } catch {
                writer.report(
                    error, about: observed.service.tree, "FailedToUpdateEndpointSlices",
                    "Error updating Endpoint Slices for Service \(key)")
                throw error
            }
            state.withLock { $0.zoneHints[key] = decision.zoneHints.isEmpty ? nil : decision.zoneHints }
            return nil
        }
    }

    // MARK: Nodes

    /// Discards the ``ZoneShares`` if a change affects them, and returns the services that need them.
    private func services(concernedBy change: ObjectChange) -> [ObjectKey] {
        let (old, new) = (change.old.flatMap(CoreV1.Node.init), change.new.flatMap(CoreV1.Node.init))
        var keys: [ObjectKey] = []
        let isReady = [old, new].map { $0?.isReady == true }
        if isReady[0] != isReady[1] || old?.zone != new?.zone
            || old?.status.allocatable["cpu"] != new?.status.allocatable["cpu"]
        {
            state.withLock { state in
                state.nodesVersion += 1
                state.zoneShares = nil
            }
            keys = watch.services.objects(Self.withZoneShares, "").map(ObjectKey.init(of:))
        }
        return keys
    }

    private func zoneShares() -> ZoneShares {
        let (known, version) = state.withLock { ($0.zoneShares, $0.nodesVersion) }
        if let known { return known }
        let shares = ZoneShares(nodes.objects().lazy.compactMap(CoreV1.Node.init))
        state.withLock { if $0.nodesVersion == version { $0.zoneShares = shares } }
        return shares
    }
}

private struct NodeZone: ObjectDigest {
    /// Empty if it has none.
    let zone: String

    init(_ object: Message, _ stored: StoredObject) { zone = CoreV1.Node(unchecked: object).zone ?? "" }
}

/// Maintains the Endpoints object of each service that selects pods.
public final class EndpointsController: Controller {
    public static let name = "endpoint-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let client: any APIClient
    private let watch: ServiceWatch
    private let endpoints: Informer
    /// Services that may have been deleted, and whose Endpoints object may still exist.
    private let deleted = Mutex<Set<ObjectKey>>([])

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        watch = ServiceWatch(context.informers)
        client = context.client
        endpoints = context.informers.informer(CoreV1.Endpoints.messageType)
        loop.watches(watch.services) { [weak self] change in
            if change.new == nil { self?.deleted.withLock { _ = $0.insert(change.key) } }
            return []
        }
        watch.feed(loop)
        loop.reconciles(endpoints)
    }

    public func run() async {
        // Their services may have been deleted while no controller ran. Later ones are left alone, because a restore
        // creates Endpoints before their services.
        await endpoints.waitUntilSynced()
        let own: [Message] = endpoints.objects().filter {
            $0.objectMeta.label(EndpointLabel.endpointsManager) == ObservedService.endpointsManager
        }
        deleted.withLock { $0.formUnion(own.map(ObjectKey.init(of:))) }
        await loop.run { [self] key throws(APIError) in
            let there = endpoints.view(CoreV1.Endpoints.self, key)
            // Before the service is read, so that a deletion in between keeps its mark.
            let mayBeDeleted: Bool = deleted.withLock { $0.remove(key) != nil }
            if let observed = watch.observe(key) {
                do throws(APIError) {
                    try await writer.perform(observed.reconcileEndpoints(there))
                } catch {
                    writer.report(
                        error, about: there?.tree ?? observed.service.tree,
                        there == nil ? "FailedToCreateEndpoint" : "FailedToUpdateEndpoint",
                        there == nil
                            ? "Failed to create endpoint for service \(key)" : "Failed to update endpoint \(key)")
                    throw error
                }
                return nil
            }
            guard mayBeDeleted else { return nil }
            do throws(APIError) {
                // The informer may lack an object whose creation had no response.
                try await client.delete(
                    CoreV1.Endpoints.self, namespace: key.namespace, name: key.name,
                    DeleteOptions(uid: there?.metadata.uid))
            } catch {
                if error.isNotFound || error.isConflict { return nil }
                deleted.withLock { _ = $0.insert(key) }
                throw error
            }
            return nil
        }
    }
}

extension Writer {
    /// Records an event about a failure. Conflicts are expected with concurrent writers.
    fileprivate func report(_ error: APIError, about object: Message, _ reason: String, _ message: String) {
        if error.isConflict || Task.isCancelled { return }
        let regarding = CoreV1.ObjectReference(to: object)
        events.record(EventNote(.warning, about: regarding, reason, "\(message): \(error.message)"))
    }
}
