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
    private let table: NodeTable
    private let beatContext: Heartbeat.Context
    private let nodes: Informer
    /// The pods: one informer for all nodes, or one for each.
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
    /// Each entry lasts until the pod is processed again, which the node's own write causes.
    private let settledPods = Mutex<[IndexedKey: SettledPod]>([:])

    /// - Parameters:
    ///   - count: At most ``NodeTemplate/countMax``.
    ///   - clients: Returns a client for each node (`system:node:NAME`) and for ``watcher``.
    ///   - administrator: Taints nodes, and reads the namespaces of pods and the ConfigMaps and Secrets that pods name.
    ///     By default, the watcher.
    ///   - ownership: Learns of all Nodes from this object.
    public init(
        count: Int, shape: NodeTemplate = NodeTemplate(), clients: @escaping ClientFactory,
        administrator: (any APIClient)? = nil, ownership: NodeOwnership = NodeOwnership(),
        watching: Watching = .together, time: any TimeSource = SystemTime(), logger: Logger
    ) {
        precondition((0...NodeTemplate.countMax - shape.copied.count).contains(count), "as many nodes have addresses")
        self.shape = shape
        let table = NodeTable(count: count, shape, ownership: ownership, clients: clients)
        self.table = table
        self.watching = watching
        let watcher = clients(Self.watcher)
        let administrator: any APIClient = administrator ?? watcher
        beatContext = Heartbeat.Context(shape: shape, table: table, administrator: administrator)
        func pods(_ fields: String, _ client: any APIClient) -> Informer {
            Informer(
                CoreV1.Pod.messageType, selection: Selection(fields: fields), client: client, time: time, logger: logger
            )
        }
        switch watching {
        case .together: informers = [pods("spec.nodeName!=", watcher)]
        case .through(let set): informers = [set.informer(CoreV1.Pod.messageType)]
        case .likeKubelets:
            precondition(!shape.adoptsCreatedNodes, "only the initial nodes have watches")
            informers = table.initial.map { pods("spec.nodeName=\($0.place.name)", $0.client) }
        }
        if case .through(let set) = watching {
            nodes = set.informer(CoreV1.Node.messageType)
        } else {
            nodes = Informer(CoreV1.Node.messageType, client: watcher, time: time, logger: logger)
        }
        for informer in informers { informer.addIndex(.node) }
        self.time = time
        self.logger = logger
        failures = FailureLog(time: time)
        events = EventRecorder(client: watcher, component: "kubelet", time: time, logger: logger, failures: failures)
        devices = SimulatedDevices(nodes: nodes, time: time, failures: failures, logger: logger) { name in
            guard let node = table[name], !node.isForeign else { return nil }
            return node.client
        }
        examiner = PodExaminer(
            shape: shape, reader: administrator, watcher: watcher, time: time, failures: failures, logger: logger)
        // However long the server was down, a node must be heard within the grace period after its start.
        heartbeats = Workers(time: time, limits: .init(backoffMax: shape.leasePeriod))
        podWork = Workers(time: time, limits: .init(backoffMax: max(.seconds(10), shape.leasePeriod)))
    }

    /// Runs the nodes until the task is cancelled. They remain registered.
    ///
    /// - Parameter check: Gets the names that other nodes have taken, before anything is written. These nodes are left
    ///   out, unless it returns a reason to run none.
    /// - Returns: That reason.
    @discardableResult
    public func run(check: @Sendable (_ takenNames: [String]) async -> String? = { _ in nil }) async -> String? {
        let handlers = informers.map { $0.onChange { [self] in notice($0) } }
        let nodeHandler = nodes.onChange { [self] in noticeNode($0) }
        let refusal: String? = await withDiscardingTaskGroup { (group) -> String? in
            defer { group.cancelAll() }
            group.addTask { [self] in await watch() }
            // A node must know of the real ones before it registers.
            await nodes.waitUntilSynced()
            guard nodes.isSynced else { return nil }
            table.ownership.completeList()
            if let refusal = await check(table.initial.filter(\.isForeign).map(\.place.name)) { return refusal }
            await work()
            return nil
        }
        for (informer, handler) in zip(informers, handlers) { informer.remove(handler) }
        nodes.remove(nodeHandler)
        return refusal
    }

    /// Returns the server's message if the nodes may not read what strict mode checks. After any other failure, the
    /// checks of each pod find that out.
    public func denialOfChecks() async -> String? {
        for type in [CoreV1.Secret.messageType, CoreV1.ConfigMap.messageType] {
            do throws(APIError) {
                _ = try await beatContext.administrator.get(ResourceAddress(type, namespace: "default", name: "any"))
            } catch {
                if error.reason == .forbidden { return error.message }
            }
        }
        return nil
    }

    private func work() async {
        for index in 0..<table.initialCount { heartbeats.add(index) }
        await withDiscardingTaskGroup { group in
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
    }

    private func watch() async {
        if case .through = watching { return }
        await withDiscardingTaskGroup { group in
            for informer in informers + [nodes] { group.addTask { await informer.run() } }
            guard case .likeKubelets = watching else { return }
            for node in table.initial {
                let watches = KubeletWatches(
                    node: node.place.name, pods: pods(of: node.place.index), client: node.client, time: time,
                    logger: logger)
                group.addTask { await watches.run() }
            }
        }
    }

    private func pods(of node: Int) -> Informer { informers[informers.count == 1 ? 0 : node] }

    // MARK: Pods

    private func notice(_ change: ObjectChange) {
        guard let pod = CoreV1.Pod(change.object) else { return }
        let isOver: Bool = change.new == nil || pod.hasEnded
        if isOver { examiner.forget(pod.metadata.uid) }
        guard let node = table[pod.spec.nodeName] else { return }
        if isOver { node.state.withLock { $0.pool.release(pod.metadata.uid) } } else { recordAddress(of: pod, node) }
        if change.new != nil { return enqueue(pod, node) }
        podWork.endDelay(of: IndexedKey(index: node.place.index, subject: change.key))
    }

    private func recordAddress(of pod: CoreV1.Pod, _ node: SimulatedNode) {
        guard let number = node.place.network.number(of: pod.status.podIP) else { return }
        node.state.withLock { $0.pool.record(number, of: pod.metadata.uid) }
    }

    private func enqueue(_ pod: CoreV1.Pod, _ node: SimulatedNode) {
        guard !shape.copied.leavesAlone(pod) else { return }
        podWork.add(IndexedKey(index: node.place.index, subject: ObjectKey(pod.metadata)))
    }

    private func work(on podKey: IndexedKey) async -> Workers<IndexedKey>.Outcome {
        let index = podKey.index
        let key = podKey.subject
        let settled: SettledPod? = settledPods.withLock { $0.removeValue(forKey: podKey) }
        guard let node = table[index] else { return .done }
        let place: NodeLocation = node.place
        let (registration, failure) = node.state.withLock { ($0.registration, $0.failure) }
        guard failure != .unreachable, let pod = pods(of: index).view(CoreV1.Pod.self, key),
            pod.spec.nodeName == place.name
        else { return .done }
        // A real node may have taken the name of a deleted one, and its pods may be noticed before it.
        guard registration == .own || registration == .absent && pod.hasSimulatedContainers else { return .done }
        if failure == nil, case .rest(let pause)? = settled?.step(of: pod, now: time.now) {
            return pause.map { .requeue(after: $0) } ?? .done
        }
        guard let address = address(of: pod, node) else {
            logger.warning("\(key): no address left on \(place.name)")
            return .failed
        }
        do throws(APIError) {
            let runDuration = try await examiner.defaultRunDuration(of: pod, pods: pods(of: index))
            var simulated = SimulatedPod(
                pod: pod, place: place, podIP: address, now: time.now, defaultRunDuration: runDuration)
            if failure == .notReady { simulated.isHeldUnready = true }
            if simulated.mayBeResized || simulated.needsAdmission { simulated.load = load(besides: pod, place) }
            let result = try await examiner.examine(pod, on: node, pods: pods(of: index))
            simulated.lacksVolumes = result.lacksVolumes
            simulated.problems = result.problems
            return try await performStep(of: simulated, podKey, node)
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
    private func load(besides pod: CoreV1.Pod, _ place: NodeLocation) -> NodeLoad {
        var used: [String: Quantity] = [:]
        for other in pods(of: place.index).views(CoreV1.Pod.self, .node, pod.spec.nodeName)
        where other.metadata.uid != pod.metadata.uid && !other.hasEnded {
            let allocated = other.status.allocatedResources
            used["pods", default: .zero] += Quantity(1)
            used.merge(allocated.isEmpty ? PodAmounts(other).requests : allocated, uniquingKeysWith: +)
        }
        let allocatable = ["cpu": shape.cpu, "memory": shape.memory, "pods": Quantity(shape.pods)]
        return NodeLoad(allocatable: place.original?.allocatable ?? allocatable, used: used)
    }

    private func address(of pod: CoreV1.Pod, _ node: SimulatedNode) -> String? {
        let place = node.place
        if pod.spec.hostNetwork { return place.hostIP }
        if pod.hasEnded || pod.metadata.isBeingDeleted, !pod.status.podIP.isEmpty {
            return pod.status.podIP
        }
        // A pod keeps its address, whoever assigned it, so that two processes never overwrite each other's.
        if place.network.number(of: pod.status.podIP) != nil { return pod.status.podIP }
        if place.original != nil, !place.isCreated, !pod.status.podIP.isEmpty { return pod.status.podIP }
        let uid = pod.metadata.uid
        let number = node.state.withLock { $0.pool.allocate(uid) }
        releaseAddressIfGone(of: pod, node)
        return number.map(place.network.address)
    }

    /// The pod's deletion may have been noticed since it was read.
    private func releaseAddressIfGone(of pod: CoreV1.Pod, _ node: SimulatedNode) {
        let uid = pod.metadata.uid
        if pods(of: node.place.index).view(CoreV1.Pod.self, ObjectKey(pod.metadata))?.metadata.uid != uid {
            node.state.withLock { $0.pool.release(uid) }
        }
    }

    private func performStep(
        of simulated: SimulatedPod, _ podKey: IndexedKey, _ node: SimulatedNode
    ) async throws(APIError) -> Workers<IndexedKey>.Outcome {
        let pod = simulated.pod
        switch simulated.step() {
        case .rest(let pause):
            return pause.map { .requeue(after: $0) } ?? .done
        case .report(let status, let pause):
            let written = try await report(status, of: pod, node)
            let next = SimulatedPod(
                pod: written.pod, place: simulated.place, podIP: simulated.podIP, now: simulated.now)
            if written.resourceVersion != pod.metadata.resourceVersion,
                let settled = SettledPod(next, resourceVersion: written.resourceVersion, pause: pause)
            {
                settledPods.withLock { $0[podKey] = settled }
            }
            return pause.map { .requeue(after: $0) } ?? .done
        case .remove(let status):
            do throws(APIError) {
                if status != pod.status { _ = try await report(status, of: pod, node) }
            } catch {
                // A pod whose last status cannot be stored must still go away.
                guard error.isOverLimit else { throw error }
            }
            let options = DeleteOptions(uid: pod.metadata.uid, gracePeriodSeconds: 0)
            try await node.client.delete(
                CoreV1.Pod.self, namespace: pod.metadata.namespace, name: pod.metadata.name,
                options)
            return .done
        }
    }

    /// Returns the pod as it was written, when the informer has it.
    private func report(
        _ status: CoreV1.PodStatus, of pod: CoreV1.Pod, _ node: SimulatedNode
    ) async throws(APIError) -> (pod: CoreV1.Pod, resourceVersion: String) {
        var changed = pod
        changed.status = status
        let written = try await node.client.update(
            changed.tree, at: ResourceAddress(of: changed.tree, subresource: "status"),
            WriteOptions(returnsMetadata: true))
        if shape.recordsEvents {
            for note in PodEvents(before: pod, after: changed).notes { events.record(note) }
        }
        let resourceVersion: String = written.objectMeta.resourceVersion
        let informer: Informer = pods(of: node.place.index)
        if let revision = ResourceVersion(resourceVersion), !informer.shows(.revision(revision)) {
            // After the deadline, a report from the older pod is only a conflict.
            _ = await podWork.park(IndexedKey(index: node.place.index, subject: ObjectKey(pod.metadata))) {
                await informer.wait(for: .revision(revision), until: time.uptime + Informer.lagMax)
            }
        }
        return (changed, resourceVersion)
    }

    // MARK: Nodes

    private func noticeNode(_ change: ObjectChange) {
        let old: CoreV1.Node? = change.old.flatMap { CoreV1.Node($0) }
        let new: CoreV1.Node? = change.new.flatMap { CoreV1.Node($0) }
        if shape.copied.originals[change.key.name] == nil, table.ownership.notice(change) {
            for name in table.names { update(ObjectKey(name: name)) }
        }
        update(change.key)
        devices.notice(change)
        guard let new else { return }
        if shape.adoptsCreatedNodes, new.isSimulated, old?.isSimulated != true, !table.owns(new),
            table.ownership.isReal(new)
        {
            let message = "The node is not simulated, because its status.nodeInfo is that of a real kubelet"
            events.record(EventNote(.warning, about: .init(to: new.tree), "InvalidAnnotation", message))
        }
        guard table[change.key.name] != nil else { return }
        let problems: [PodProblem] = AnnotationChecks.problems(of: new)
        guard !problems.isEmpty, problems != old.map({ AnnotationChecks.problems(of: $0) }) else { return }
        for problem in problems {
            events.record(EventNote(.warning, about: .init(to: new.tree), problem.reason, problem.message))
        }
    }

    private func update(_ key: ObjectKey) {
        switch table.update(key.name, newest: { nodes.view(CoreV1.Node.self, key) }) {
        case .unchanged: break
        case .full:
            logger.warning(
                "\(key.name) is not simulated: create it when there are fewer than \(NodeTable.createdIndexEnd) nodes")
        case .changed(let node):
            if node.state.withLock({ $0.isStale }) { heartbeats.add(node.place.index) }
            let bound: [CoreV1.Pod] = pods(of: node.place.index).views(CoreV1.Pod.self, .node, key.name)
            for pod in bound where !pod.hasEnded {
                recordAddress(of: pod, node)
                releaseAddressIfGone(of: pod, node)
            }
            for pod in bound { enqueue(pod, node) }
        }
    }

    /// Renews a node's lease, and reports its status when that is due.
    private func beat(_ index: Int) async -> Workers<Int>.Outcome {
        guard let node = table[index] else { return .done }
        let known: Heartbeat? = node.state.withLock { state in
            if state.isStale { state.beat?.forgetNode() }
            state.isStale = false
            return state.beat
        }
        let place: NodeLocation = node.place
        // The first delays differ between nodes, so that they do not all renew at the same time.
        let share = Double(index + 1) / Double(place.isCreated ? NodeTable.createdIndexEnd : table.initialCount)
        var beat = known ?? Heartbeat(share: share)
        defer { node.state.withLock { $0.beat = beat } }
        do throws(APIError) {
            try await beat.perform(place, node.client, beatContext, now: time.now, uptime: time.uptime)
        } catch {
            if !Task.isCancelled, !error.isConflict {
                failures.warn(place.name, error, logger)
            }
            return .failed
        }
        return .requeue(after: shape.leasePeriod * (known == nil ? share : 1))
    }
}

extension APIError {
    /// Whether an object is too large for the API server, or for its store.
    fileprivate var isOverLimit: Bool { code == 413 || trigger == .storeLimit }
}
