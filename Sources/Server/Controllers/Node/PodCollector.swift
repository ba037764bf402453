import APIClient
import APIErrors
import Kubernetes
import Wire

/// Deletes pods that nobody else will: those whose node no longer exists or is out of service, those that were to be
/// deleted before they had a node, and the oldest of too many that have ended.
public final class PodCollector: Controller {
    public static let name = "pod-garbage-collector"
    /// How long a node must be missing before its pods are deleted.
    static let quarantine = Duration.seconds(40)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let nodes: Informer
    private let pods: Informer
    /// Missing nodes that pods are bound to, with the time when each was first missed.
    private let missed: TimerTable
    /// Stands for all pods that have ended. No node has this name.
    private static let endedPods = ObjectKey(name: "*")
    private static let endedPeriod = Duration.seconds(20)
    private static let ended = ObjectIndex("ended", reading: ObjectFields("status.phase", of: CoreV1.Pod.messageType)) {
        CoreV1.Pod($0)?.hasEnded == true ? [""] : []
    }

    /// Nodes that are not ready, and of which an operator has said that their pods no longer run.
    private static let outOfService = ObjectIndex("out-of-service") { object in
        guard let node = CoreV1.Node(object), !node.isReady,
            node.spec.taints.contains(where: { $0.key == "node.kubernetes.io/out-of-service" })
        else { return [] }
        return [node.metadata.name]
    }

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        writer = Writer(context)
        missed = loop.timers("missing-nodes")
        let nodes = context.informers.informer(CoreV1.Node.messageType, Self.outOfService)
        self.nodes = nodes
        pods = context.informers.informer(CoreV1.Pod.messageType, .node)
        pods.addIndex(Self.ended)
        loop.ignoresReads(of: nodes).ignoresReads(of: pods)
        loop.watches(nodes) { change in
            let isOut = change.new.map { !Self.outOfService.values($0).isEmpty } ?? true
            return isOut || change.old == nil ? [change.key] : []
        }
        loop.watches(pods) { change in
            guard let pod = CoreV1.Pod(change.object) else { return [] }
            let node = ObjectKey(name: pod.spec.nodeName)
            if node.name.isEmpty { return change.new != nil && pod.metadata.isBeingDeleted ? [change.key] : [] }
            if nodes.count(Self.outOfService, node.name) > 0 { return [node] }
            let before = change.old.flatMap(CoreV1.Pod.init)?.spec.nodeName
            let isNews = change.new == nil || node.name != before
            return isNews && !nodes.contains(node) ? [node] : []
        }
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            let endedMax = context.settings.endedPodsMax
            if endedMax > 0 {
                group.addTask { [self] in
                    await loop.tick(every: Self.endedPeriod) {
                        pods.count(Self.ended, "") > endedMax ? [Self.endedPods] : []
                    }
                }
            }
            await loop.run { [self] key throws(APIError) in
                if key == Self.endedPods {
                    let ended = pods.views(CoreV1.Pod.self, Self.ended, "")
                    try await writer.perform([.together(Self.limit(ended, to: endedMax))])
                    return nil
                }
                if key.namespace.isEmpty { return try await collect(key) }
                if let pod = pods.view(CoreV1.Pod.self, key), pod.spec.nodeName.isEmpty, pod.awaitsDeletion {
                    if let pause = pod.timeForRemoval(at: context.time.now) { return pause }
                    try await writer.perform(Self.deletion(of: pod))
                }
                return nil
            }
            group.cancelAll()
        }
    }

    /// Deletes the oldest pods above a number, evicted ones first.
    static func limit(_ ended: [CoreV1.Pod], to countMax: Int) -> [Write] {
        guard ended.count > countMax else { return [] }
        let ranked = ended.map { pod in
            (
                isEvicted: pod.status.phase == "Failed" && pod.status.reason == "Evicted",
                since: pod.metadata.creationTimestamp ?? Timestamp(seconds: 0), pod: pod
            )
        }.sorted { a, b in
            if a.isEvicted != b.isEvicted { return a.isEvicted }
            return (a.since, a.pod.metadata.name) < (b.since, b.pod.metadata.name)
        }
        return ranked.prefix(ended.count - countMax).flatMap { deletion(of: $0.pod) }
    }

    private func collect(_ key: ObjectKey) async throws(APIError) -> Duration? {
        let isOutOfService = nodes.count(Self.outOfService, key.name) > 0
        let isGone = !nodes.contains(key)
        let orphans = isOutOfService || isGone ? pods.views(CoreV1.Pod.self, .node, key.name) : []
        if isOutOfService {
            try await writer.perform(orphans.filter(\.awaitsDeletion).flatMap { Self.deletion(of: $0) })
        }
        guard isGone, !orphans.isEmpty else {
            missed[key] = [:]
            return nil
        }
        let now = context.time.now
        let since: Duration = missed.keep(["missing"], of: key).values.reduce(missed.clock.listeningSince, max)
        let pause: Duration = since + Self.quarantine - missed.clock.now
        if pause > .zero { return pause }
        guard try await isMissing(key) else { return nil }
        try await writer.perform(orphans.flatMap { Self.collection(of: $0, now) })
        return nil
    }

    /// The informer may be out of date, so this asks the server.
    private func isMissing(_ node: ObjectKey) async throws(APIError) -> Bool {
        do throws(APIError) {
            _ = try await context.client.get(CoreV1.Node.self, name: node.name)
            return false
        } catch {
            if error.isNotFound { return true }
            throw error
        }
    }

    /// Deletes a pod whose node no longer exists.
    static func collection(of pod: CoreV1.Pod, _ now: Timestamp) -> [Write] {
        deletion(
            of: pod, because: pod.disruptionTarget("DeletionByPodGC", "PodGC: node no longer exists", now: now))
    }

    /// Sets the phase of the pod to `Failed` unless it has ended, and deletes it without a grace period.
    private static func deletion(of pod: CoreV1.Pod, because reason: CoreV1.PodCondition? = nil) -> [Write] {
        let deletion = Write.delete(pod.tree, DeleteOptions(gracePeriodSeconds: 0))
        guard !pod.hasEnded else { return [deletion] }
        let failed = CoreV1.PodStatus {
            $0.observedGeneration = pod.metadata.generation
            $0.phase = "Failed"
            $0.conditions = [reason].compactMap { $0 }
        }
        return [.ordered([.mergeStatus(pod, failed), deletion])]
    }
}

extension CoreV1.Pod {
    /// Whether the pod is being deleted, and waits for more than its finalizers.
    fileprivate var awaitsDeletion: Bool {
        metadata.isBeingDeleted
            && !(hasEnded && metadata.deletionGracePeriodSeconds == 0 && !metadata.finalizers.isEmpty)
    }
}
