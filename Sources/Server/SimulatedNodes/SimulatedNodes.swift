public import APIClient
import APIErrors
import Kubernetes
public import Logging
import Synchronization
import Wire

/// Nodes that are simulated by API clients. They register, renew their leases, and run the life cycle of the pods bound
/// to them.
public final class SimulatedNodes: Sendable {
    /// How the nodes learn about their pods.
    public enum Watching: Sendable {
        /// All share one watch.
        case together
        /// All use the informers of the process, which the caller runs.
        case through(InformerSet)
        /// Each has the watches of a kubelet.
        case likeKubelets
    }

    /// The identity that lists and watches pods for all nodes.
    public static let watcher = Identity(
        user: "system:simulated-nodes", groups: ["system:nodes", "system:authenticated"])
    /// Number of pods, and of nodes, that are processed concurrently. Most of them wait for a write.
    static let workers = 256

    private let shape: NodeTemplate
    private let places: [NodeLocation]
    private let indexByName: [String: Int]
    private let clients: [any APIClient]
    /// One for all nodes, or one for each.
    private let informers: [Informer]
    private let watching: Watching
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let events: EventRecorder
    private let devices: SimulatedDevices
    private let examiner: PodExaminer
    /// Pods with the indices of their nodes.
    private let podWork: Workers<IndexedKey>
    private let heartbeats: Workers<Int>
    private let state: Mutex<State>

    private struct State {
        var pools: [AddressPool]
        var beats: [Heartbeat?]
        /// Each entry lasts until the pod is processed again, which the node's own write causes.
        var settled: [IndexedKey: SettledPod] = [:]
    }

    /// - Parameters:
    ///   - count: At most ``NodeTemplate/countMax``.
    ///   - clients: Returns a client for each node (`system:node:NAME`) and for ``watcher``.
    ///   - reader: Reads the namespaces of pods, and the ConfigMaps and Secrets that pods name. By default, the watcher.
    public init(
        count: Int, shape: NodeTemplate = NodeTemplate(), clients: ClientFactory, reader: (any APIClient)? = nil,
        watching: Watching = .together, time: any TimeSource = SystemTime(), logger: Logger
    ) {
        precondition((0...NodeTemplate.countMax - shape.copied.count).contains(count), "as many nodes have addresses")
        self.shape = shape
        let places = NodeLocation.all(count: count, shape)
        self.places = places
        indexByName = Dictionary(uniqueKeysWithValues: places.map { ($0.name, $0.index) })
        let nodeClients: [any APIClient] = places.map { clients(.node($0.name)) }
        self.clients = nodeClients
        self.watching = watching
        let watcher = clients(Self.watcher)
        func pods(_ fields: String, _ client: any APIClient) -> Informer {
            Informer(
                CoreV1.Pod.messageType, selection: Selection(fields: fields), client: client, time: time, logger: logger
            )
        }
        switch watching {
        case .together: informers = [pods("spec.nodeName!=", watcher)]
        case .through(let set): informers = [set.informer(CoreV1.Pod.messageType)]
        case .likeKubelets: informers = places.map { pods("spec.nodeName=\($0.name)", nodeClients[$0.index]) }
        }
        for informer in informers { informer.addIndex(.node) }
        self.time = time
        self.logger = logger
        failures = FailureLog(time: time)
        events = EventRecorder(client: watcher, component: "kubelet", time: time, logger: logger, failures: failures)
        devices = SimulatedDevices(watcher: watcher, time: time, failures: failures, logger: logger) {
            [indexByName] in indexByName[$0].map { nodeClients[$0] }
        }
        examiner = PodExaminer(
            shape: shape, reader: reader ?? watcher, watcher: watcher, time: time, failures: failures, logger: logger)
        podWork = Workers(time: time)
        heartbeats = Workers(time: time)
        let blank = State(
            pools: places.map { AddressPool(numberMax: $0.network.podsMax) },
            beats: Array(repeating: nil, count: places.count))
        state = Mutex(blank)
    }

    /// Runs the nodes until the task is cancelled. They remain registered.
    public func run() async {
        let handlers = informers.map { $0.onChange { [self] in notice($0) } }
        for place in places {
            heartbeats.add(place.index)
        }
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in await watch() }
            group.addTask { [events] in await events.run() }
            group.addTask { [examiner] in await examiner.run() }
            group.addTask { [devices] in await devices.run() }
            // At the priority of all other work: nodes that wait for it are lost, which makes more of that work.
            group.addTask { [self] in await heartbeats.run(count: Self.workers) { await self.beat($0) } }
            // New pods must not get the addresses of pods that are not listed yet.
            for informer in informers { await informer.waitUntilSynced() }
            await podWork.run(count: Self.workers, object: { [self] in pods(of: $0.index).object($0.subject) }) {
                await self.work(on: $0)
            }
            group.cancelAll()
        }
        for (informer, handler) in zip(informers, handlers) { informer.remove(handler) }
    }

    private func watch() async {
        if case .through = watching { return }
        await withDiscardingTaskGroup { group in
            for informer in informers { group.addTask { await informer.run() } }
            guard case .likeKubelets = watching else { return }
            for place in places {
                let watches = KubeletWatches(
                    node: place.name, pods: pods(of: place.index), client: clients[place.index], time: time,
                    logger: logger)
                group.addTask { await watches.run() }
            }
        }
    }

    private func pods(of node: Int) -> Informer { informers[informers.count == 1 ? 0 : node] }

    // MARK: Pods

    private func notice(_ change: ObjectChange) {
        guard let pod = CoreV1.Pod(change.object), let index = indexByName[pod.spec.nodeName] else {
            return
        }
        if change.new == nil || pod.hasEnded {
            state.withLock { $0.pools[index].release(pod.metadata.uid) }
            examiner.forget(pod.metadata.uid)
        } else if let number = places[index].network.number(of: pod.status.podIP) {
            state.withLock { $0.pools[index].record(number, of: pod.metadata.uid) }
        }
        if change.new != nil, !shape.copied.leavesAlone(pod) {
            podWork.add(IndexedKey(index: index, subject: change.key))
        }
    }

    private func work(on podKey: IndexedKey) async -> Workers<IndexedKey>.Outcome {
        let index = podKey.index
        let key = podKey.subject
        let settled: SettledPod? = state.withLock { $0.settled.removeValue(forKey: podKey) }
        guard let pod = pods(of: index).view(CoreV1.Pod.self, key), pod.spec.nodeName == places[index].name
        else { return .done }
        if case .rest(let pause)? = settled?.step(of: pod, now: time.now) {
            return pause.map { .requeue(after: $0) } ?? .done
        }
        guard let address = address(of: pod, index) else {
            logger.warning("\(key): no address left on \(places[index].name)")
            return .failed
        }
        var simulated = SimulatedPod(
            pod: pod, place: places[index], podIP: address, now: time.now)
        if simulated.mayBeResized || simulated.needsAdmission { simulated.load = load(besides: pod, index) }
        do throws(APIError) {
            let result = try await examiner.examine(pod, client: clients[index], pods: pods(of: index))
            simulated.lacksVolumes = result.lacksVolumes
            simulated.problems = result.problems
            return try await performStep(of: simulated, podKey)
        } catch {
            if error.isNotFound { return .done }
            if error.isOverLimit {
                let message = "The pod's status cannot be stored, so use fewer containers or mounts: \(error.message)"
                events.record(PodIndex(pod).note(.warning, "LimitExceeded", message))
            }
            if !error.isConflict, !Task.isCancelled { failures.warn("\(key)", error, logger) }
            return .failed
        }
    }

    /// What the node has, and what its other pods use.
    private func load(besides pod: CoreV1.Pod, _ index: Int) -> NodeLoad {
        var used: [String: Quantity] = [:]
        for other in pods(of: index).views(CoreV1.Pod.self, .node, pod.spec.nodeName)
        where other.metadata.uid != pod.metadata.uid && !other.hasEnded {
            let allocated = other.status.allocatedResources
            used["pods", default: .zero] += Quantity(1)
            used.merge(allocated.isEmpty ? PodAmounts(other).requests : allocated, uniquingKeysWith: +)
        }
        let allocatable = ["cpu": shape.cpu, "memory": shape.memory, "pods": Quantity(shape.pods)]
        return NodeLoad(allocatable: places[index].original?.allocatable ?? allocatable, used: used)
    }

    private func address(of pod: CoreV1.Pod, _ index: Int) -> String? {
        let place = places[index]
        if pod.spec.hostNetwork { return place.hostIP }
        if pod.hasEnded || pod.metadata.deletionTimestamp != nil, !pod.status.podIP.isEmpty {
            return pod.status.podIP
        }
        // A pod keeps its address, whoever assigned it, so that two processes never overwrite each other's.
        if place.network.number(of: pod.status.podIP) != nil { return pod.status.podIP }
        if place.original != nil, !pod.status.podIP.isEmpty { return pod.status.podIP }
        let uid = pod.metadata.uid
        let number = state.withLock { $0.pools[index].allocate(uid) }
        // The pod's deletion may have been noticed since it was read.
        if pods(of: index).view(CoreV1.Pod.self, ObjectKey(pod.metadata))?.metadata.uid != uid {
            state.withLock { $0.pools[index].release(uid) }
        }
        return number.map(place.network.address)
    }

    private func performStep(
        of simulated: SimulatedPod, _ podKey: IndexedKey
    ) async throws(APIError) -> Workers<IndexedKey>.Outcome {
        let pod = simulated.pod
        let index = podKey.index
        switch simulated.step() {
        case .rest(let pause):
            return pause.map { .requeue(after: $0) } ?? .done
        case .report(let status, let pause):
            let written = try await report(status, of: pod, index)
            let next = SimulatedPod(
                pod: written.pod, place: simulated.place, podIP: simulated.podIP, now: simulated.now)
            if written.resourceVersion != pod.metadata.resourceVersion,
                let settled = SettledPod(next, resourceVersion: written.resourceVersion, pause: pause)
            {
                state.withLock { $0.settled[podKey] = settled }
            }
            return pause.map { .requeue(after: $0) } ?? .done
        case .remove(let status):
            do throws(APIError) {
                if status != pod.status { _ = try await report(status, of: pod, index) }
            } catch {
                // A pod whose last status cannot be stored must still go away.
                guard error.isOverLimit else { throw error }
            }
            let options = DeleteOptions(uid: pod.metadata.uid, gracePeriodSeconds: 0)
            try await clients[index].delete(
                CoreV1.Pod.self, namespace: pod.metadata.namespace, name: pod.metadata.name,
                options)
            return .done
        }
    }

    /// Returns the pod as it was written, when the informer has it.
    private func report(
        _ status: CoreV1.PodStatus, of pod: CoreV1.Pod, _ index: Int
    ) async throws(APIError) -> (pod: CoreV1.Pod, resourceVersion: String) {
        var changed = pod
        changed.status = status
        let written = try await clients[index].update(
            changed.tree, at: ResourceAddress(of: changed.tree, subresource: "status"),
            WriteOptions(returnsMetadata: true))
        if shape.recordsEvents {
            for note in PodEvents(before: pod, after: changed).notes { events.record(note) }
        }
        let resourceVersion: String = written.objectMeta.resourceVersion
        if let revision = ResourceVersion(resourceVersion) { await pods(of: index).waitUntil(revision) }
        return (changed, resourceVersion)
    }

    // MARK: Nodes

    /// Renews a node's lease, and reports its status when that is due.
    private func beat(_ index: Int) async -> Workers<Int>.Outcome {
        let known = state.withLock { $0.beats[index] }
        // The first delays differ between nodes, so that they do not all renew at the same time.
        let share = Double(index + 1) / Double(places.count)
        var beat = known ?? Heartbeat(place: places[index], share: share)
        defer { state.withLock { $0.beats[index] = beat } }
        do throws(APIError) {
            try await beat.perform(clients[index], shape, now: time.now)
        } catch {
            if !Task.isCancelled, !error.isConflict {
                failures.warn(places[index].name, error, logger)
            }
            return .failed
        }
        return .requeue(after: shape.leasePeriod * (known == nil ? share : 1))
    }
}

extension CoreV1.Pod {
    fileprivate var hasEnded: Bool { status.hasEnded }
}

extension APIError {
    /// Whether an object is too large for the API server, or for its store.
    fileprivate var isOverLimit: Bool { code == 413 || message.hasSuffix("request is too large") }
}
