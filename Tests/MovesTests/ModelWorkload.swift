import APIClient
import APIErrors
@testable import Controllers
import Kubernetes
@testable import Moves
@testable import Scheduler
import Wire

/// A Deployment with its ReplicaSets and pods, which the real controllers reconcile.
final class ModelWorkload {
    let name: String
    private(set) var deployment = AppsV1.Deployment()
    private(set) var sets: [AppsV1.ReplicaSet] = []
    private(set) var pods: [CoreV1.Pod] = []
    /// Pods that the scheduler has not seen in this state; nil for a deleted one.
    var podChanges: [(name: String, pod: CoreV1.Pod?)] = []
    /// Ready pods that were deleted although their set needed them.
    private(set) var lostPods: [String] = []
    /// Pods that are created from now on restart after this time.
    var crashDelay: Duration?
    /// By the UID of the pod.
    private(set) var crashDelays: [String: Duration] = [:]
    var hasFullQuota = false { didSet { isDirty = true } }
    var hasFailingImage = false
    /// Whether admission adds a sidecar to new pods.
    var injectsSidecar = false
    var injectsInDryRuns = false
    /// As a quota does that has room for the replicas only.
    var rejectsDryRuns = false
    /// A disruption budget; nil for none.
    var minAvailable: Int?
    /// The status with which a webhook refuses its evictions.
    var refusal: Int?
    /// A pod whose eviction the controller sees late, as it was before.
    private var stale: (pod: CoreV1.Pod, until: Timestamp)?
    private var evictions: Set<String> = []
    private var isDirty = true
    private var podsEver = 0
    private var revision = 0

    /// - Parameter spec: Further fields of its pods, in YAML, each followed by a comma.
    init(_ name: String, replicas: Int = 1, cpu: String = "850m", allowsSurge: Bool = true, spec: String = "") throws {
        self.name = name
        let text = """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {namespace: default, name: \(name), uid: \(name), generation: 1}
            spec:
              replicas: \(replicas)
              revisionHistoryLimit: 0
              strategy: {rollingUpdate: {maxSurge: \(allowsSurge ? 1 : 0), maxUnavailable: \(allowsSurge ? 0 : 1)}}
              selector: {matchLabels: {app: \(name)}}
              template:
                metadata: {labels: {app: \(name), tier: all}}
                spec: {\(spec) containers: [{name: main, image: main, resources: {requests: {cpu: "\(cpu)", memory: 1Mi}}}]}
            """
        deployment = AppsV1.Deployment(unchecked: try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object)
    }

    var replicas: Int { deployment.wanted }
    var title: String { "Deployment default/\(name)" }
    var activePods: [CoreV1.Pod] { pods.filter { !$0.metadata.isBeingDeleted } }
    var nodes: [String] { activePods.map(\.spec.nodeName).sorted() }

    var readyPods: [CoreV1.Pod] { activePods.filter(\.isReady) }

    func changeSpec(_ change: (inout AppsV1.DeploymentSpec) -> Void) {
        change(&deployment.spec)
        deployment.metadata.generation += 1
        isDirty = true
    }

    func change(pod name: String, _ change: (inout CoreV1.Pod) -> Void) {
        guard let index = pods.firstIndex(where: { $0.metadata.name == name }) else { return }
        change(&pods[index])
        revision += 1
        pods[index].metadata.resourceVersion = "\(revision)"
        podChanges.append((name, pods[index]))
        isDirty = true
    }

    func remove(pod name: String) {
        pods.removeAll { $0.metadata.name == name }
        podChanges.append((name, nil))
        isDirty = true
    }

    func evict(pod name: String, now: Timestamp, seenAfter delay: Duration) {
        stale = pods.first { $0.metadata.name == name }.map { ($0, now + delay) }
        change(pod: name) { $0.metadata.deletionTimestamp = now + .seconds(30) }
    }

    func setRollingUpdate(maxSurge: Int, maxUnavailable: Int) throws {
        let text = """
            apiVersion: apps/v1
            kind: Deployment
            spec: {strategy: {rollingUpdate: {maxSurge: \(maxSurge), maxUnavailable: \(maxUnavailable)}}}
            """
        let other = AppsV1.Deployment(unchecked: try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object)
        changeSpec { $0.strategy = other.spec.strategy }
    }

    /// Runs each controller once, and returns whether they had a reason to.
    func reconcile(_ status: MartletSchedulingV1.RebalanceStatus?, now: Timestamp) throws -> Bool {
        guard isDirty || stale != nil else { return false }
        isDirty = false
        evictions = RebalancePolicy.evictions(in: status)
        if stale?.until ?? now <= now { stale = nil }
        let selector = try LabelSelector(checked: deployment.objectSelector)
        perform(
            ObservedDeployment(deployment: deployment, selector: selector, sets: sets, orphans: [], now: now)
                .reconcile(), now)
        for set in sets {
            perform(try observed(set, now).plan(), now)
            perform(try observed(set, now).report(failure: nil), now)
        }
        collectGarbage(now)
        return true
    }

    /// A pod may be given back to a ReplicaSet that a rollout has removed.
    private func collectGarbage(_ now: Timestamp) {
        for pod in activePods {
            guard let owner = pod.metadata.controllerReference, owner.kind == "ReplicaSet" else { continue }
            if !sets.contains(where: { $0.metadata.uid == owner.uid }) { delete(pod, now) }
        }
    }

    private func observed(_ set: AppsV1.ReplicaSet, _ now: Timestamp) throws -> ObservedReplicaSet<AppsV1.ReplicaSet> {
        let seen = pods.filter { $0.metadata.uid != stale?.pod.metadata.uid } + (stale.map { [$0.pod] } ?? [])
        return ObservedReplicaSet(
            owner: set, selector: try LabelSelector(checked: set.objectSelector),
            pods: seen.filter { $0.metadata.controllerReference?.uid == set.metadata.uid }.map { PodDigest($0) },
            orphans: [], evictions: evictions, now: now)
    }

    private func perform(_ decision: Decision, _ now: Timestamp) {
        if decision.requeueAfter != nil { isDirty = true }
        for write in decision.writes { perform(write, now) }
    }

    private func perform(_ write: Write, _ now: Timestamp) {
        switch write {
        case .together(let writes), .ordered(let writes): for write in writes { perform(write, now) }
        case .create(let object, _): create(object, now)
        case .update(let object, _), .updatePart(let object, _): update(object)
        case .delete(let object, _, _):
            sets.removeAll { $0.metadata.uid == object.objectMeta.uid }
            if let pod = CoreV1.Pod(object) { delete(pod, now) }
        case .announce: break
        default: preconditionFailure("the model has no such write")
        }
    }

    private func create(_ object: Message, _ now: Timestamp) {
        if var set = AppsV1.ReplicaSet(object) {
            set.metadata.uid = set.metadata.name
            set.metadata.generation = 1
            set.metadata.creationTimestamp = now
            sets.append(set)
            isDirty = true
        } else if let pod = CoreV1.Pod(object), !hasFullQuota {
            add(pod, now)
        }
    }

    func admitted(_ new: CoreV1.Pod, isDryRun: Bool = false) -> CoreV1.Pod {
        var pod: CoreV1.Pod = new
        if injectsSidecar || isDryRun && injectsInDryRuns {
            pod.spec.containers.append(CoreV1.Container { $0.name = "proxy" })
        }
        return pod
    }

    private func add(_ new: CoreV1.Pod, _ now: Timestamp) {
        var pod: CoreV1.Pod = admitted(new)
        podsEver += 1
        pod.metadata.uid = "\(name)-\(podsEver)"
        if pod.metadata.name.isEmpty { pod.metadata.name = pod.metadata.uid }
        crashDelays[pod.metadata.uid] = crashDelay
        pods.append(pod)
        change(pod: pod.metadata.name) { $0.metadata.creationTimestamp = now }
    }

    private func update(_ object: Message) {
        isDirty = true
        if let new = AppsV1.Deployment(object) { deployment = new }
        guard var set = AppsV1.ReplicaSet(object),
            let index = sets.firstIndex(where: { $0.metadata.uid == set.metadata.uid })
        else { return }
        if set.spec != sets[index].spec { set.metadata.generation += 1 }
        sets[index] = set
    }

    private func delete(_ pod: CoreV1.Pod, _ now: Timestamp) {
        guard pods.contains(where: { $0.metadata.uid == pod.metadata.uid && $0.isActive }) else { return }
        change(pod: pod.metadata.name) { $0.metadata.deletionTimestamp = now }
        let owner: String? = pod.metadata.controllerReference?.uid
        let ready: Int = pods.count { $0.isActive && $0.isReady && $0.metadata.controllerReference?.uid == owner }
        guard pod.isReady, ready < sets.first(where: { $0.metadata.uid == owner })?.size ?? 0 else { return }
        // No client can keep a scale-down from deleting a pod before its controller has seen an eviction.
        if stale == nil { lostPods.append(pod.metadata.name) }
    }
}
