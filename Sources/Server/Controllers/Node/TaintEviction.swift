import APIClient
import APIErrors
import Kubernetes
import Wire

/// Deletes pods from nodes whose taints they do not tolerate, or no longer tolerate.
public final class TaintEviction: Controller {
    public static let name = "taint-eviction-controller"
    /// Uses the service account of the node controller, as in Kubernetes.
    public static let account = NodeController.name

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let nodes: Informer
    private let pods: Informer
    private let timers: TimerTable

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        writer = Writer(context)
        timers = loop.timers("tolerations")
        nodes = context.informers.informer(CoreV1.Node.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, .node)
        loop.reconciles(nodes) { change in
            [change.old, change.new].contains { node in
                node.flatMap(CoreV1.Node.init)?.spec.taints.contains { $0.effect == "NoExecute" } ?? false
            }
        }
    }

    public func run() async {
        await loop.run { [self] key throws(APIError) in
            let taints = nodes.view(CoreV1.Node.self, key)?.spec.taints.filter { $0.effect == "NoExecute" } ?? []
            guard !taints.isEmpty else {
                timers[key] = [:]
                return nil
            }
            let observed = pods.views(CoreV1.Pod.self, .node, key.name)
            let uptime: Duration = timers.clock.now
            var known: TaintTimes = TaintTimes(times: timers[key])
            known.observe(taints, observed, uptime: uptime)
            timers[key] = known.times
            let decision = Self.decide(
                taints, observed, known, now: context.time.now, uptime: uptime, hearsNodesAt: context.hearsNodesAt)
            return try await writer.perform(decision)
        }
    }

    /// Deletes the pods that must no longer run on a node with these taints.
    ///
    /// - Parameters:
    ///   - taints: Taints with the effect NoExecute.
    ///   - times: Has observed the taints and the pods.
    ///   - hearsNodesAt: Until then, a node may be ready without having been able to say so. Pods stay for as long
    ///     if a taint says that it is not.
    static func decide(
        _ taints: [CoreV1.Taint], _ pods: [CoreV1.Pod], _ times: TaintTimes, now: Timestamp, uptime: Duration,
        hearsNodesAt: Duration = .zero
    ) -> Decision {
        var decision = Decision()
        var evictions: [Write] = []
        for pod in pods where !pod.metadata.isBeingDeleted {
            let tolerations = Tolerations(pod.spec.tolerations)
            let left = taints.compactMap { taint in
                times.deadline(of: pod, tolerations, under: taint, uptime: uptime).map { deadline in
                    let left = deadline - uptime
                    let isOfReadiness = [NodeTaint.notReady, NodeTaint.unreachable].contains(taint.key)
                    return isOfReadiness ? max(left, hearsNodesAt - uptime) : left
                }
            }
            guard let least = left.min() else { continue }
            if least > .zero {
                decision.requeue(after: least)
            } else {
                let eviction = pod.eviction(
                    "DeletionByTaintManager", "Taint manager: deleting due to NoExecute taint",
                    event: "TaintManagerEviction", "Marking for deletion Pod \(ObjectKey(of: pod.tree))", now: now)
                evictions.append(eviction)
            }
        }
        if !evictions.isEmpty { decision.writes = [.together(evictions)] }
        return decision
    }
}

extension CoreV1.Pod {
    /// Deletes the pod. Its status and an event say why.
    func eviction(
        _ reason: String, _ message: String, event: String, _ text: String, now: Timestamp
    ) -> Write {
        let status = CoreV1.PodStatus { $0.conditions = [disruptionTarget(reason, message, now: now)] }
        let note = EventNote(.normal, about: CoreV1.ObjectReference(to: tree), event, text)
        return .ordered([.announce(note), .mergeStatus(self, status), .delete(tree, DeleteOptions())])
    }
}

extension Duration {
    /// The time of a toleration: at most 68 years, so that no sum of times overflows.
    static func tolerated(seconds: Int) -> Duration { .seconds(min(max(0, seconds), Int(Int32.max))) }
}
