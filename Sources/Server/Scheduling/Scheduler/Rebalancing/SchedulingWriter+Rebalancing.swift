import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

extension SchedulingWriter {
    /// The controller of a pod.
    private struct Owner {
        var generation: Int
        var template: CoreV1.PodTemplateSpec?
        var claimTemplates: Set<String> = []
    }

    /// Evicts the pod of a move, if its disruption budget allows it.
    func evict(_ move: PodMove, isDryRun: Bool) async throws(APIError) {
        let eviction = PolicyV1.Eviction {
            $0.metadata.name = move.pod.name
            $0.metadata.namespace = move.pod.namespace
            $0.deleteOptions = MetaV1.DeleteOptions {
                $0.preconditions = MetaV1.Preconditions { $0.uid = move.uid }
                $0.dryRun = isDryRun ? ["All"] : []
            }
        }
        let address = ResourceAddress(
            CoreV1.Pod.messageType, namespace: move.pod.namespace, name: move.pod.name, subresource: "eviction")
        _ = try await client.create(eviction.tree, at: address, WriteOptions(isDryRun: isDryRun))
        if isDryRun { return }
        let purpose: String = move.makesRoomFor.map { "make room for \($0)" } ?? "free \(move.from)"
        let place: String =
            move.surges ? "its replacement is available" : "a place on \(move.to) is reserved for its replacement"
        events.record(
            EventNote(.normal, about: reference(move.pod, move.uid), "Rebalanced", "Evicted to \(purpose); \(place)"))
    }

    /// Creates a pod's replacement as a dry run.
    func tryReplacement(of name: PodName) async throws(APIError) -> CoreV1.Pod {
        let namespace: String = name.namespace
        let old: CoreV1.Pod = try await client.get(CoreV1.Pod.self, namespace: namespace, name: name.name)
        let owner: Owner? = try await owner(of: old)
        let new: CoreV1.Pod = old.replacement(from: owner?.template, claimTemplates: owner?.claimTemplates ?? [])
        let address = ResourceAddress(CoreV1.Pod.messageType, namespace: namespace)
        do throws(APIError) {
            return CoreV1.Pod(unchecked: try await client.create(new.tree, at: address, WriteOptions(isDryRun: true)))
        } catch {
            // Quotas and Pod Security respond with 403 too.
            guard error.code == 403, try await !mayCreatePods(in: namespace) else { throw error }
            throw .failure("the scheduler may not create pods as a dry run; apply the manifest rebalancing.yaml")
        }
    }

    func ownerGeneration(of name: PodName) async throws(APIError) -> Int? {
        try await owner(of: client.get(CoreV1.Pod.self, namespace: name.namespace, name: name.name))?.generation
    }

    /// Returns nil for Jobs and custom controllers.
    private func owner(of pod: CoreV1.Pod) async throws(APIError) -> Owner? {
        guard let owner = pod.metadata.ownerReferences.first(where: { $0.controller == true }) else { return nil }
        let namespace: String = pod.metadata.namespace
        switch (owner.apiVersion, owner.kind) {
        case ("apps/v1", "ReplicaSet"):
            let set = try await client.get(AppsV1.ReplicaSet.self, namespace: namespace, name: owner.name)
            return Owner(generation: set.metadata.generation, template: set.spec.template)
        case ("apps/v1", "StatefulSet"):
            let set = try await client.get(AppsV1.StatefulSet.self, namespace: namespace, name: owner.name)
            let claims = Set(set.spec.volumeClaimTemplates.map(\.metadata.name))
            return Owner(generation: set.metadata.generation, template: set.spec.template, claimTemplates: claims)
        case ("v1", "ReplicationController"):
            let set = try await client.get(CoreV1.ReplicationController.self, namespace: namespace, name: owner.name)
            return Owner(generation: set.metadata.generation, template: set.spec.template)
        default: return nil
        }
    }

    private func mayCreatePods(in namespace: String) async throws(APIError) -> Bool {
        var review = AuthorizationV1.SelfSubjectAccessReview()
        review.spec.resourceAttributes = AuthorizationV1.ResourceAttributes {
            $0.namespace = namespace
            $0.verb = "create"
            $0.resource = "pods"
        }
        return try await client.create(review).status.allowed
    }

    /// Adds or removes the taint of a node that is being emptied.
    ///
    /// - Throws: 409 if the node changes meanwhile.
    func setTaint(_ isTainted: Bool, on name: String) async throws(APIError) {
        let node: CoreV1.Node = try await client.get(CoreV1.Node.self, name: name)
        let taint: Taint = MarkedNodes.taint
        var taints: [CoreV1.Taint] = node.spec.taints.filter { $0.key != taint.key }
        guard isTainted == (taints.count == node.spec.taints.count) else { return }
        if isTainted {
            taints.append(
                CoreV1.Taint {
                    $0.key = taint.key
                    $0.effect = taint.effect.rawValue
                })
        }
        let list = String(decoding: Value.list(taints.map { .message($0.tree) }).json, as: UTF8.self)
        let patch = #"{"metadata":{"resourceVersion":"\#(node.metadata.resourceVersion)"},"spec":{"taints":\#(list)}}"#
        _ = try await client.patch(CoreV1.Node.self, name: name, Patch(.merge, json: patch))
    }

    /// Writes the progress of rebalancing to the policy's status.
    ///
    /// - Parameter request: What the policy must still ask for; nil to write in any case.
    /// - Returns: false if it asks for something else.
    func publish(
        _ report: RebalanceReport, onlyIf request: RebalanceRequest?
    ) async throws(APIError) -> Bool {
        var isRequested = false
        try await changeStatus(of: PolicyStatus.objectName) { (policy: inout MartletSchedulingV1.SchedulingPolicy) in
            isRequested = request == nil || request == RebalanceRequest(policy)
            let before: MartletSchedulingV1.SchedulingPolicyStatus = policy.status
            report.write(into: &policy)
            return isRequested && policy.status != before
        }
        return isRequested
    }

    /// Records an event, unless a move has ended as planned.
    func report(_ outcome: RebalanceProgress.Outcome) {
        switch outcome {
        case .moved(let move, _, let node) where node == move.to || move.isDrain: break
        case .moved(let move, let replacement, let node):
            report(.failed(move, "the replacement \(replacement) runs on \(node), not on \(move.to) as planned"))
        case .failed(let move, let message):
            events.record(EventNote(.warning, about: reference(move.pod, move.uid), "RebalanceFailed", message))
        case .freed(let name):
            // As in the kubelet's events, the name is also the UID.
            let node = CoreV1.ObjectReference {
                $0.apiVersion = "v1"
                $0.kind = "Node"
                $0.name = name
                $0.uid = name
            }
            events.record(
                EventNote(.normal, about: node, "NodeFreed", "Rebalancing has moved all workloads off this node"))
        }
    }
}
