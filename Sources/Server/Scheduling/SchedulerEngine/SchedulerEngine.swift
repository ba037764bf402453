/// Decides which pod is scheduled next, and which node is best for it.
///
/// Receives updates of nodes and pods, and makes one decision at a time. Has no API client, socket, thread or
/// clock; the same calls result in the same decisions. Assumes that its decisions are applied until
/// ``finishBinding(of:succeeded:now:)`` reports a failure, so that the next decision does not wait for the
/// write.
///
///     engine.upsert(node)
///     engine.upsert(pod, now: clock.now)
///     while case .bind(let placement) = engine.next(now: clock.now) { bind(placement) }
///     engine.finishBinding(of: placement, succeeded: false, now: clock.now)
public struct SchedulerEngine: ~Copyable {
    public struct Configuration: Sendable {
        /// By scheduler name. Pods with another one are ignored.
        public var profiles: [String: SchedulerProfile]
        /// Selects among equally good nodes.
        public var seed: UInt64
        /// The profile whose scores the strategy replaces: the default one, or the first by name if there is none.
        let strategyProfile: String
        /// Whether the pods of a group are placed together. Otherwise, each is placed as if it named none.
        public var placesGroups: Bool
        /// Evaluates the expressions that select devices.
        public var deviceSelectors: any DeviceSelecting

        public init(
            profiles: [String: SchedulerProfile] = [SchedulerProfile.defaultName: SchedulerProfile()], seed: UInt64 = 0,
            placesGroups: Bool = false, deviceSelectors: any DeviceSelecting = NoDeviceSelectors()
        ) {
            self.profiles = profiles
            self.seed = seed
            let name = SchedulerProfile.defaultName
            strategyProfile = profiles[name] == nil ? profiles.keys.min() ?? name : name
            self.placesGroups = placesGroups
            self.deviceSelectors = deviceSelectors
        }
    }

    var configuration: Configuration
    var strategy: any SchedulingStrategy
    var table = NodeTable()
    var counters = PodCounters()
    var queue = SchedulingQueue()
    var offers: RoomOffers = RoomOffers()
    var caches = ClassCaches()
    var rankings = NodeRankings()
    var inputBuilder = StrategyInputBuilder()
    var clusterInputs = ClusterInputs()
    var usageRecordedAt: Duration = .zero
    var softRules = SoftRuleScores()
    /// The strategy's ``SchedulingStrategy/epoch`` when its label keys and ``strategyOrders`` were read.
    var adoptedEpoch: UInt64?
    var strategyOrders = false
    var hostSelector: HostSelector
    var lastEpoch: UInt64
    var pods: [PodName: PodEntry] = [:]
    var groups = PodGroups()
    /// Until ``finishConsultation(_:now:)``, no other pod is decided.
    public internal(set) var consultation: ExtenderQuery?
    var devices: DeviceTable
    var deviceChanges = DeviceChanges()
    var deviceCaches = DeviceCaches()
    var classes: [PodClassKey: PodClass] = [:]
    /// By scheduler name.
    private var evaluationCounters: [String: EvaluationCounter] = [:]
    /// Pods on unknown nodes, by the node's name.
    var podsOnUnknownNodes: [String: [PodName: PodEntry]] = [:]
    var podsEver: UInt64 = 0
    var interPod = InterPodIndex()
    var relevantLabels = RelevantLabels()
    var kubernetesScores = KubernetesScores()
    var nominations = Nominations()
    var preemptionDryRuns = PreemptionDryRuns()
    /// By namespace and name.
    var budgets: [PodName: DisruptionBudget] = [:]
    /// Only moves read them. nil if the EndpointSlices may not be read.
    public var endpoints: ServiceEndpoints? = ServiceEndpoints()
    /// Classes of waiting pods that are blocked by other pods.
    var blockedClasses: [PodClass] = []
    /// Position in the log of node changes up to which these classes were evaluated.
    var nodesPosition: UInt64 = 0

    public init(
        _ configuration: Configuration = Configuration(),
        strategy: any SchedulingStrategy = BuiltInStrategy()
    ) {
        self.configuration = configuration
        self.strategy = strategy
        devices = DeviceTable(configuration.deviceSelectors)
        hostSelector = HostSelector(seed: configuration.seed)
        lastEpoch = strategy.epoch
        adoptStrategy()
    }

    /// Number of waiting pods in each state.
    public struct Counts: Equatable, Sendable {
        public var active: Int
        public var backingOff: Int
        public var unschedulable: Int
        public var gated: Int
        public var nodes: Int
        /// How many pods have entered each part of the queue since the engine began.
        public var arrivals: [QueueArrival: Int]
        /// By scheduler name.
        public var evaluations: [String: PluginEvaluations]
    }

    /// Number of nodes that have a pod.
    public var nodesInUse: Int { table.nodes.count { $0?.pods.isEmpty == false } }

    public var counts: Counts {
        Counts(
            active: queue.activeCount, backingOff: queue.backingOffCount,
            unschedulable: queue.unschedulableCount, gated: queue.gatedCount,
            nodes: table.nodeCount, arrivals: queue.arrivals,
            evaluations: evaluationCounters.mapValues(\.evaluations))
    }
}

// MARK: - Nodes

extension SchedulerEngine {
    /// Adds or replaces a node.
    public mutating func upsert(_ node: NodeDescription) {
        let index = table.upsert(node)
        devices.forget(node: node.name)
        for entry in (podsOnUnknownNodes.removeValue(forKey: node.name) ?? [:]).values {
            add(entry, to: index)
        }
    }

    /// Removes a node. Its bound pods stay bound. Placements in progress are kept until their binding fails.
    public mutating func remove(node name: String) {
        guard let index = table.indexByName[name] else { return }
        let entries = table.remove(name)
        counters.clear(index)
        for entry in entries {
            interPod.remove(entry.description, from: index)
            entry.state = .elsewhere
            podsOnUnknownNodes[name, default: [:]][entry.description.name] = entry
        }
    }
}

extension SchedulerEngine {
    /// Sets the limits and attached volumes of a node, which may not be known yet.
    ///
    /// - Parameter volumes: nil if nothing is known any more.
    public mutating func update(_ volumes: NodeVolumes?, ofNode name: String) { table.update(volumes, ofNode: name) }

    /// - Parameter volume: nil if it is no longer free.
    public mutating func update(freeVolume volume: FreeVolume?, named name: String) {
        table.update(volume, named: name)
    }
}

// MARK: - Namespaces, services and budgets

extension SchedulerEngine {
    /// - Parameters:
    ///   - name: Namespace and name of a PodDisruptionBudget.
    ///   - budget: nil if it was deleted.
    public mutating func update(_ budget: DisruptionBudget?, named name: PodName) {
        budgets[name] = budget
        addRelevantLabels(budget?.selector?.requirements.map(\.key) ?? [])
        interPod.update(budget: name, budget?.selector)
        preemptionDryRuns = PreemptionDryRuns()
    }

    /// - Parameters:
    ///   - service: Namespace and name of a service.
    ///   - selector: nil if it was deleted or selects no pods.
    public mutating func update(service: PodName, selector: Labels?) {
        addRelevantLabels(selector?.sorted.map(\.key) ?? [])
        interPod.update(service: service.name, in: service.namespace, selector)
    }

    /// Sets the labels of a namespace, which pod affinity terms may select.
    ///
    /// - Parameter labels: nil if the namespace was deleted.
    public mutating func update(namespace: String, labels: Labels?) {
        guard interPod.update(namespace: namespace, labels) else { return }
        for podClass in blockedClasses { podClass.mayBeUnblocked = true }
    }
}

// MARK: - Pods

extension SchedulerEngine {
    /// Adds or replaces a pod.
    public mutating func upsert(_ pod: PodDescription, now: Duration) {
        var pod = pod
        let profile = configuration.profiles[pod.schedulerName]
        pod.demand.profile = profile?.demand ?? ProfileDemand()
        if profile?.preempts == false { pod.mayPreempt = false }
        if !configuration.placesGroups { pod.group = nil }
        resolveDevices(&pod)
        if let priority = groups[of: pod]?.description?.priority { pod.priority = priority }
        guard let entry = pods[pod.name] else {
            if !pod.isFinished { add(pod, now: now) }
            return
        }
        if pod.isFinished || pod.uid != entry.description.uid {
            remove(pod: pod.name)
            if !pod.isFinished { add(pod, now: now) }
            return
        }
        update(entry, to: pod, now: now)
    }

    /// Removes a pod, if it exists.
    public mutating func remove(pod name: PodName) {
        guard let entry = pods.removeValue(forKey: name) else { return }
        leaveGroup(entry)
        devices.remove(entry.description)
        nominate(entry, to: nil)
        detach(entry)
        queue.backlog.remove(entry)
        release(entry.podClass)
    }

    private mutating func add(_ pod: PodDescription, now: Duration) {
        podsEver += 1
        addRelevantLabels(pod.interPodRules.labelKeys)
        let entry = PodEntry(pod, podClass(of: pod), number: podsEver)
        entry.queuedAt = now
        pods[pod.name] = entry
        devices.add(pod)
        joinGroup(entry, now: now)
        if pod.nodeName == nil { nominate(entry, to: pod.nominatedNode) }
        attach(entry, now: now)
    }

    mutating func update(_ entry: PodEntry, to pod: PodDescription, now: Duration) {
        var pod = pod
        if pod.deviceClaims != entry.description.deviceClaims {
            devices.remove(entry.description)
            devices.add(pod)
        }
        // A pod never leaves its node, so an update without a node is older than one with it.
        pod.nodeName = pod.nodeName ?? entry.description.nodeName
        if pod.nodeName != nil { queue.backlog.remove(entry) }
        // The latest nomination may not be written yet, so only a change in the API counts.
        if pod.nominatedNode != entry.description.nominatedNode, entry.nodeName == nil {
            nominate(entry, to: pod.nominatedNode)
        }
        let isSameNode = (pod.nodeName ?? entry.assumedNode) == entry.nodeName
        if isSameNode, pod.isSame(as: entry.description) {
            // Preemption removes the pods that started last.
            if pod.startedAtSeconds != entry.description.startedAtSeconds, case .placed(let node) = entry.state {
                preemptionDryRuns.discard(node)
            }
            return entry.observe(pod)
        }
        addRelevantLabels(pod.interPodRules.labelKeys)
        let key = PodClassKey(pod, relevantLabels)
        let isSameClass = key == entry.podClass.key
        if pod.nodeName == nil, isSameClass, entry.isWaiting,
            pod.isGated == entry.description.isGated, pod.awaitsClaims == entry.description.awaitsClaims,
            !pod.isBeingDeleted
        {
            entry.update(pod, entry.podClass)
            return
        }
        detach(entry)
        let old = entry.podClass
        entry.update(pod, isSameClass ? old : podClass(of: pod))
        entry.observe(pod)
        if !isSameClass { release(old) }
        attach(entry, now: now)
    }

    /// Adds a detached pod to its node, the queue, or the pods on unknown nodes.
    mutating func attach(_ entry: PodEntry, now: Duration, because event: QueueArrival.Event = .podAdd) {
        let pod = entry.description
        if let name = entry.nodeName {
            if let node = table.indexByName[name] {
                add(entry, to: node)
            } else {
                entry.state = .elsewhere
                podsOnUnknownNodes[name, default: [:]][pod.name] = entry
            }
        } else if pod.isBeingDeleted || configuration.profiles[pod.schedulerName] == nil {
            entry.state = .ignored
        } else {
            queue.enqueue(entry, now: now, because: event, isGated: pod.isGated || pod.awaitsClaims || awaitsGroup(pod))
        }
    }

    /// Removes a pod from its node, the queue, or the pods on unknown nodes.
    mutating func detach(_ entry: PodEntry) {
        switch entry.state {
        case .placed(let node):
            table.remove(entry, from: node)
            counters.remove(entry.description, from: node)
            interPod.remove(entry.description, from: node)
            unblock(by: entry.description)
        case .elsewhere:
            guard let name = entry.nodeName else { break }
            podsOnUnknownNodes[name]?[entry.description.name] = nil
            if podsOnUnknownNodes[name]?.isEmpty == true { podsOnUnknownNodes[name] = nil }
        default:
            if entry.awaitsAttempt { passTurn(of: entry) }
            queue.remove(entry)
        }
        entry.state = .ignored
    }

    /// Sets the node to which a waiting pod is nominated. Less important pods leave it the resources that it requests.
    ///
    /// - Parameter node: nil for none.
    mutating func nominate(_ entry: PodEntry, to node: String?) {
        guard entry.nominatedNode != node else { return }
        if let old = entry.nominatedNode {
            nominations.remove(entry)
            table.removeNomination(on: old)
        }
        entry.nominatedNode = node
        nominations.add(entry)
        if let node { table.addNomination(on: node) }
    }

    mutating func add(_ entry: PodEntry, to node: Int) {
        nominate(entry, to: nil)
        table.add(entry, to: node)
        counters.add(entry.description, on: node)
        interPod.add(entry.description, on: node)
        unblock(by: entry.description)
        entry.state = .placed(node: node)
    }

    /// A blocked class wakes only a few pods at a time. The next ones follow one that has found a node or has left.
    func passTurn(of entry: PodEntry) {
        if entry.podClass.isBlockedByPods { entry.podClass.mayBeUnblocked = true }
    }

    /// Marks the blocked classes that may be affected by a pod that was added to a node or removed from it.
    private func unblock(by pod: PodDescription) {
        for podClass in blockedClasses
        where !podClass.mayBeUnblocked && interPod.concerns(pod, podClass) {
            podClass.mayBeUnblocked = true
        }
    }

    private mutating func podClass(of pod: PodDescription) -> PodClass {
        podClass(PodClassKey(pod, relevantLabels))
    }

    private mutating func podClass(_ key: PodClassKey) -> PodClass {
        let podClass = classes[key] ?? newClass(key)
        if podClass.users == 0 { classes[key] = podClass }
        podClass.users += 1
        return podClass
    }

    /// Compares a pod that is in no queue and on no node by what its claims for devices mean now.
    mutating func reclassify(_ entry: PodEntry) {
        guard entry.description.needsDevices else { return }
        var pod = entry.description
        resolveDevices(&pod)
        let (old, new) = (entry.podClass, podClass(of: pod))
        entry.update(pod, new)
        release(old)
    }

    /// Changes what the engine itself knows of a pod that is in no queue and on no node.
    mutating func change(_ entry: PodEntry, _ body: (inout PodDescription) -> Void) {
        var pod = entry.description
        body(&pod)
        let (old, new) = (entry.podClass, podClass(of: pod))
        entry.update(pod, new)
        release(old)
    }

    private mutating func newClass(_ key: PodClassKey) -> PodClass {
        // Pods with other scheduler names are not scheduled here.
        let profile = configuration.profiles[key.schedulerName]
        let counter = profile == nil ? nil : evaluationCounter(of: key.schedulerName)
        return PodClass(key, profile ?? SchedulerProfile(), counter ?? EvaluationCounter())
    }

    private mutating func evaluationCounter(of profile: String) -> EvaluationCounter {
        if let counter = evaluationCounters[profile] { return counter }
        let counter = EvaluationCounter()
        evaluationCounters[profile] = counter
        return counter
    }

    /// Compares pods by further labels, which a selector reads.
    mutating func addRelevantLabels(_ keys: some Collection<String>) {
        if relevantLabels.add(keys) { reclassifyAll() }
    }

    /// Gives each pod the class that ``relevantLabels`` defines.
    mutating func reclassifyAll() {
        for entry in pods.values {
            let key = PodClassKey(entry.description, relevantLabels)
            guard key != entry.podClass.key else { continue }
            let (old, new) = (entry.podClass, podClass(key))
            table.reassign(entry) { queue.reassign(entry) { entry.update(entry.description, new) } }
            if old.isBlockedByPods, !new.isBlockedByPods {
                new.isBlockedByPods = true
                blockedClasses.append(new)
            }
            release(old)
        }
    }

    private mutating func release(_ podClass: PodClass) {
        podClass.users -= 1
        guard podClass.users == 0 else { return }
        classes[podClass.key] = nil
        podClass.cache?.clear()
    }
}
