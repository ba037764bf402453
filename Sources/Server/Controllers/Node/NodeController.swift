import APIClient
import APIErrors
import Kubernetes
import Monitoring
import Synchronization
import Wire

/// Detects nodes that stopped renewing their lease, and taints unhealthy nodes.
public final class NodeController: Controller {
    public static let name = "node-controller"

    /// Nodes whose writes are awaited at a time, since very many can come or go together.
    static let workersMin = 64

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let nodes: Informer
    private let leases: NodeLeases
    private let pods: Informer
    private let clock: ListeningClock
    /// When each node with an overdue lease has last reported its status.
    private let silences: TimerTable
    private let zoneTimers: TimerTable
    private static let allZones: ObjectKey = ObjectKey(name: "*")
    /// By node name. Has one entry for each node.
    private let known = Mutex<[String: KnownNode]>([:])
    private let zones: Mutex<ZoneDisruption>

    private struct KnownNode {
        let reference: CoreV1.ObjectReference
        var health: NodeHealth
        /// The pods that were marked as not ready since the node is not ready, by their uid. What the node says about
        /// them later counts.
        var markedPods: Set<String> = []
    }

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, workersMin: Self.workersMin, hasBudget: false)
        writer = Writer(context)
        nodes = context.informers.informer(CoreV1.Node.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, .node)
        clock = context.timers.clock
        silences = loop.timers("silent-nodes")
        zoneTimers = context.timers.table("zones")
        leases = NodeLeases(context.informers, clock)
        zones = Mutex(
            ZoneDisruption(context.settings.nodeEvictionRates, grace: context.settings.nodeMonitorGrace))
        // All nodes are observed before the first decision.
        loop.ignoresReads(of: nodes).watches(nodes) { [weak self] change in
            [change.key] + (self?.observe(change.key, change.new.flatMap(CoreV1.Node.init)) ?? [])
        }
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { [leases] in await leases.run() }
            group.addTask { [self] in
                await loop.tick(every: ZoneDisruption.period) {
                    let now = clock.now
                    let (admitted, timers) = zones.withLock { ($0.admit(now: now), $0.timers(now: now)) }
                    if let timers { zoneTimers[Self.allZones] = timers }
                    return admitted.map { ObjectKey(name: $0) }
                }
            }
            await leases.waitUntilSynced()
            // A renewed lease changes nothing but the time until which the node counts as healthy. When that time is
            // over, the node is looked at again.
            await loop.run { [self] key throws(APIError) in try await reconcile(key) }
            group.cancelAll()
        }
    }

    /// Returns the other nodes that are concerned.
    private func observe(_ key: ObjectKey, _ node: CoreV1.Node?) -> [ObjectKey] {
        let now = clock.now
        return zones.withLock { $0.observe(key.name, node.map(ZoneDisruption.Member.init), now: now) }
            .map { ObjectKey(name: $0) }
    }

    private func resumeZones() {
        var tainted: [String: Duration] = [:]
        nodes.forEachObject { object in
            guard let node = CoreV1.Node(object), ObservedNode.hasEvictionTaint(node) else { return }
            tainted[node.metadata.name] = clock.time(of: ResourceVersion(node.metadata.resourceVersion))
        }
        zones.withLock { [tainted] in $0.resume(zoneTimers[Self.allZones], tainted: tainted, now: clock.now) }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        let node = nodes.view(CoreV1.Node.self, key)
        if !zones.withLock({ $0.isResumed }) { resumeZones() }
        for other in observe(key, node) { loop.add(other) }
        guard let node else {
            silences[key] = [:]
            if let old = known.withLock({ $0.removeValue(forKey: key.name) }) {
                recordEvent(old.reference, "RemovingNode", "Removing Node \(key.name) from Controller")
            }
            return nil
        }
        let now = clock.now
        let (health, marked) = listen(to: node, now: now)
        let isReady = node.isReady
        var observed = ObservedNode(
            node: node, health: health,
            pods: isReady
                ? [] : pods.views(CoreV1.Pod.self, .node, key.name).filter { !marked.contains($0.metadata.uid) },
            grace: node.status.readyCondition == nil
                ? context.settings.nodeStartupGrace : context.settings.nodeMonitorGrace,
            now: context.time.now, uptime: now)
        if !isReady {
            let needsTaint = observed.needsEvictionTaint
            observed.permission = zones.withLock { $0.permission(for: key.name, needsTaint: needsTaint, now: now) }
        }
        let decision = observed.reconcile()
        try await writer.perform(decision)
        // Every zone has a counter, also without evictions.
        var evictions: Int = 0
        if case .update? = decision.writes.first, observed.needsEvictionTaint, observed.getsEvictionTaint {
            evictions = 1
        }
        context.settings.metrics.nodeEvictions.increment(ZoneDisruption.Member(node).zone, by: evictions)
        let pods = observed.marksPods ? observed.pods.map(\.metadata.uid) : []
        known.withLock { $0[key.name]?.markedPods.formUnion(pods) }
        return decision.requeueAfter
    }

    private func listen(to node: CoreV1.Node, now: Duration) -> (NodeHealth, markedPods: Set<String>) {
        let name = node.metadata.name
        let key: ObjectKey = ObjectKey(name: name)
        let ready: CoreV1.NodeCondition? = node.status.readyCondition
        let report: String = "\(node.metadata.uid) \(ready?.lastHeartbeatTime?.seconds ?? 0)"
        let renewedAt: Duration? = leases.renewedAt(name)
        let (current, isNew) = known.withLock { all in
            let old = all[name].flatMap { $0.reference.uid == node.metadata.uid ? $0 : nil }
            var current: KnownNode = old ?? firstSight(of: node, reportedAt: silences[key][report])
            current.health.listen(node, renewedAt: max(renewedAt ?? .zero, clock.listeningSince), uptime: now)
            if node.isReady { current.markedPods = [] }
            all[name] = current
            return (current, old == nil)
        }
        // Other writers change the node's revision, which then no longer tells the next leader when the node has reported.
        let isOverdue: Bool = renewedAt.map { now - $0 > context.settings.nodeMonitorGrace / 2 } ?? true
        silences[key] = isOverdue && ready?.status != "Unknown" ? [report: current.health.heardAt] : [:]
        if isNew { recordEvent(current.reference, "RegisteredNode", "Registered Node \(name) in Controller") }
        return (current.health, current.markedPods)
    }

    private func firstSight(of node: CoreV1.Node, reportedAt: Duration?) -> KnownNode {
        let writtenAt: Duration = reportedAt ?? clock.time(of: ResourceVersion(node.metadata.resourceVersion))
        return KnownNode(
            reference: CoreV1.ObjectReference(to: node.tree), health: NodeHealth(node, writtenAt: writtenAt))
    }

    private func recordEvent(_ node: CoreV1.ObjectReference, _ reason: String, _ text: String) {
        context.events.record(EventNote(.normal, about: node, reason, "Node \(node.name) event: \(text)"))
    }
}
