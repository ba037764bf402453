import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The controller of a pod.
struct PodOwner {
    var generation: Int
    var template: CoreV1.PodTemplateSpec?
    /// Labels that all its pods have.
    var selector: [String: String]?
    var claimTemplates: Set<String> = []
    /// Whether the template has changed since the pod was made.
    var hasOtherTemplate: Bool = false
}

// The requests of moves, for the scheduler and for commands.
extension APIClient {
    /// Returns nil if there is no such pod.
    func pod(named name: PodName) async throws(APIError) -> CoreV1.Pod? {
        do { return try await get(CoreV1.Pod.self, namespace: name.namespace, name: name.name) } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }

    /// Evicts the pod of a move, if its disruption budget allows it.
    ///
    /// - Parameter gracePeriodSeconds: nil for the pod's own.
    func evict(_ move: PodMove, gracePeriodSeconds: Int? = nil, isDryRun: Bool) async throws(APIError) {
        let eviction = PolicyV1.Eviction {
            $0.metadata.name = move.pod.name
            $0.metadata.namespace = move.pod.namespace
            $0.deleteOptions = MetaV1.DeleteOptions {
                $0.preconditions = MetaV1.Preconditions { $0.uid = move.uid }
                $0.gracePeriodSeconds = gracePeriodSeconds
                $0.dryRun = isDryRun ? ["All"] : []
            }
        }
        let address = ResourceAddress(
            CoreV1.Pod.messageType, namespace: move.pod.namespace, name: move.pod.name, subresource: "eviction")
        _ = try await create(eviction.tree, at: address, WriteOptions(isDryRun: isDryRun))
    }

    /// Returns nil unless the pod belongs to a Deployment's ReplicaSet.
    func replicaSet(of pod: CoreV1.Pod) async throws(APIError) -> AppsV1.ReplicaSet? {
        guard let owner = pod.metadata.controllerReference, owner.kind == "ReplicaSet" else { return nil }
        let set = try await get(AppsV1.ReplicaSet.self, namespace: pod.metadata.namespace, name: owner.name)
        return set.metadata.uid == owner.uid && set.deploymentReference != nil ? set : nil
    }

    /// Selects at least the pods of the same workload. For a Deployment, these are the pods of all its ReplicaSets.
    func siblings(of pod: CoreV1.Pod) async throws(APIError) -> Selection {
        let labels: [String: String] = try await owner(of: DetachedPod(pod)?.returned ?? pod)?.selector ?? [:]
        let terms: [String] = labels.filter { $0.key != "pod-template-hash" }.map { "\($0)=\($1)" }
        return Selection(labels: terms.sorted().joined(separator: ","))
    }

    /// Returns nil for Jobs and custom controllers, and if the controller is gone.
    func owner(of pod: CoreV1.Pod) async throws(APIError) -> PodOwner? {
        // The name of a detached pod's ReplicaSet comes from an annotation, and becomes part of a path.
        guard let owner = pod.metadata.controllerReference, !owner.name.contains("/"), !owner.name.hasPrefix(".") else {
            return nil
        }
        do throws(APIError) { return try await read(owner, of: pod) } catch {
            guard error.isNotFound else { throw error }
            return nil
        }
    }

    private func read(_ owner: MetaV1.OwnerReference, of pod: CoreV1.Pod) async throws(APIError) -> PodOwner? {
        let namespace: String = pod.metadata.namespace
        switch (owner.apiVersion, owner.kind) {
        case ("apps/v1", "ReplicaSet"):
            let set = try await get(AppsV1.ReplicaSet.self, namespace: namespace, name: owner.name)
            return PodOwner(
                generation: set.metadata.generation, template: set.spec.template,
                selector: set.spec.selector?.matchLabels)
        case ("apps/v1", "StatefulSet"):
            let set = try await get(AppsV1.StatefulSet.self, namespace: namespace, name: owner.name)
            let claims = Set(set.spec.volumeClaimTemplates.map(\.metadata.name))
            return PodOwner(
                generation: set.metadata.generation, template: set.spec.template,
                selector: set.spec.selector?.matchLabels,
                claimTemplates: claims,
                hasOtherTemplate: pod.metadata.label("controller-revision-hash") != set.status.updateRevision)
        case ("v1", "ReplicationController"):
            let set = try await get(CoreV1.ReplicationController.self, namespace: namespace, name: owner.name)
            return PodOwner(
                generation: set.metadata.generation, template: set.spec.template, selector: set.spec.selector)
        default: return nil
        }
    }

    func isAllowed(_ verb: String, _ address: ResourceAddress) async throws(APIError) -> Bool {
        var review = AuthorizationV1.SelfSubjectAccessReview()
        review.spec.resourceAttributes = AuthorizationV1.ResourceAttributes {
            $0.verb = verb
            $0.namespace = address.namespace ?? ""
            $0.group = address.type.group
            $0.resource = address.resource.name
            $0.subresource = address.subresource ?? ""
        }
        return try await create(review).status.allowed
    }

    /// Adds or removes the taint that closes a node.
    ///
    /// - Returns: false if the node has changed meanwhile, so that the call has to be repeated.
    func set(_ taint: Taint, _ isTainted: Bool, on name: String) async throws(APIError) -> Bool {
        let own = CoreV1.Taint {
            $0.key = taint.key
            $0.value = taint.value
            $0.effect = taint.effect.rawValue
        }
        do throws(APIError) {
            let node: CoreV1.Node = try await get(CoreV1.Node.self, name: name)
            let taints: [CoreV1.Taint] = node.spec.taints.filter { $0.key != taint.key } + (isTainted ? [own] : [])
            guard taints != node.spec.taints else { return true }
            let list = String(decoding: Value.list(taints.map { .message($0.tree) }).json, as: UTF8.self)
            let version: String = node.metadata.resourceVersion
            let json = #"{"metadata":{"resourceVersion":"\#(version)"},"spec":{"taints":\#(list)}}"#
            _ = try await patch(CoreV1.Node.self, name: name, Patch(.merge, json: json))
            return true
        } catch {
            guard error.isNotFound || error.isConflict else { throw error }
            return error.isNotFound
        }
    }
}

extension APIError {
    /// Whether a budget forbids an eviction for now. A webhook may respond with 429 too.
    var isOfDisruptionBudget: Bool {
        code == 429 && details?.causes.contains { $0.reason == "DisruptionBudget" } == true
    }

    /// Whether the request certainly had no effect.
    var isRejection: Bool { (400..<500).contains(code) }

    /// Whether the same request would be rejected again.
    var isDenial: Bool { isRejection && ![404, 409, 429].contains(code) }
}
