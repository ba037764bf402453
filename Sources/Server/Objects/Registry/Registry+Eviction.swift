import APIErrors
import Authentication
import Authorization
import Kubernetes
import Wire

extension Registry {
    /// The number of retries of an eviction after conflicts.
    private static let evictionRetriesMax = 20

    /// Deletes a pod if its disruption budget allows it.
    func evict(_ operation: Operation) async throws(APIError) -> Outcome {
        guard operation.verb == .create else { throw .methodNotAllowed }
        let sent = try await admitted(sent: decode(operation), operation)
        guard let eviction = PolicyV1.Eviction(sent) else {
            throw .badRequest("the body is no Eviction")
        }
        let name = operation.name ?? ""
        guard eviction.metadata.name == name else {
            throw .badRequest("name in URL does not match name in Eviction object")
        }
        var deletion: Operation = operation.part(.delete)
        deletion.write = try WriteParameters(
            deleting: QueryParameters(""), body: eviction.deleteOptions)
        // In the dry run of a batch, later operations do not see an eviction that is a dry run in any case.
        let discard: (() -> Void)? = deletion.write.isDryRun ? storage.savepoint() : nil
        defer { discard?() }
        deletion.write.isDryRun = deletion.write.isDryRun || operation.write.isDryRun
        let isOfOneVersion = deletion.write.delete.preconditionResourceVersion != nil
        for _ in 0...Self.evictionRetriesMax {
            let stored: EncodedObject = try get(deletion)
            if operation.isAuthorized(before: stored.revision) { try await authorizeAgain(operation) }
            guard let pod = CoreV1.Pod(try stored.tree()) else { throw .unknownPath }
            guard pod.needsNoBudget else {
                try await evict(pod, withinBudget: deletion)
                return .tree(Self.created.tree, status: 201)
            }
            do throws(APIError) {
                // A pending pod may become ready, and then its disruption budget applies.
                try await end(pod, deletion, onlyAsObserved: pod.mayBecomeReady)
                return .tree(Self.created.tree, status: 201)
            } catch {
                guard error.reason == .conflict, !isOfOneVersion else { throw error }
            }
        }
        throw .conflict(operation.qualified, name)
    }

    private func evict(
        _ pod: CoreV1.Pod, withinBudget deletion: Operation
    ) async throws(APIError) {
        let budgets = try self.budgets(of: pod)
        guard let budget = budgets.first else { return try await end(pod, deletion) }
        guard budgets.count == 1 else {
            throw .failure(
                "This pod has more than one PodDisruptionBudget, "
                    + "which the eviction subresource does not support.")
        }
        if !pod.isReady, budget.allowsEvictingUnreadyPods {
            do throws(APIError) {
                return try await end(pod, deletion, onlyAsObserved: true)
            } catch {
                let isOfOneVersion = deletion.write.delete.preconditionResourceVersion != nil
                guard error.reason == .conflict, !isOfOneVersion else { throw error }
                throw budget.isBeingProcessed
            }
        }
        try budget.checkAllowsDisruption()
        if writes(deletion) { try await count(pod, against: budget) }
        try await end(pod, deletion)
    }

    /// Adds the condition DisruptionTarget to the pod's status and deletes the pod.
    ///
    /// - Parameter onlyAsObserved: Fail with 409 if the pod has changed since it was read.
    private func end(
        _ pod: CoreV1.Pod, _ deletion: Operation, onlyAsObserved: Bool = false
    ) async throws(APIError) {
        var deletion = deletion
        // The caller's rights and the budget were checked for this pod, not for the next one of its name.
        if deletion.write.delete.preconditionUID == nil { deletion.write.delete.preconditionUID = pod.metadata.uid }
        if onlyAsObserved, deletion.write.delete.preconditionResourceVersion == nil {
            deletion.write.delete.preconditionResourceVersion = pod.metadata.resourceVersion
        }
        if writes(deletion) {
            let marked = try await markDisrupted(pod, deletion)
            if deletion.write.delete.preconditionResourceVersion != nil {
                deletion.write.delete.preconditionResourceVersion = "\(marked.revision)"
            }
        }
        _ = try await delete(deletion, from: .eviction)
    }

    private func markDisrupted(
        _ pod: CoreV1.Pod, _ deletion: Operation
    ) async throws(APIError) -> EncodedObject {
        let now = environment.now().wholeSeconds
        let status = Operation(
            updatingStatusOf: CoreV1.Pod.messageType, namespace: pod.metadata.namespace)
        return try await change(status, name: pod.metadata.name, retries: true) {
            (current: Message) throws(APIError) in
            try checkPreconditions(current, deletion)
            return Proposal(CoreV1.Pod(unchecked: current).disrupted(at: now).tree)
        }
    }

    private func budgets(of pod: CoreV1.Pod) throws(APIError) -> [PolicyV1.PodDisruptionBudget] {
        var found: [PolicyV1.PodDisruptionBudget] = []
        let listing = Operation(
            caller: .system, verb: .list, of: PolicyV1.PodDisruptionBudget.messageType,
            namespace: pod.metadata.namespace)
        try list(listing).forEachObject { object throws(APIError) in
            guard let budget = PolicyV1.PodDisruptionBudget(try object.tree()),
                (try? LabelSelector(object: budget.spec.selector?.tree))?
                    .matches(pod.metadata.labels) == true
            else { return }
            found.append(budget)
        }
        return found
    }

    /// Subtracts the eviction from the budget. Retries, as several pods of a budget can be evicted at the same time.
    private func count(
        _ pod: CoreV1.Pod, against budget: PolicyV1.PodDisruptionBudget
    ) async throws(APIError) {
        let name = budget.metadata.name
        let now = environment.now().wholeSeconds
        var status = Operation(
            updatingStatusOf: PolicyV1.PodDisruptionBudget.messageType,
            namespace: budget.metadata.namespace)
        status.write.fieldManager = "kube-apiserver"
        for _ in 0...Self.evictionRetriesMax {
            do throws(APIError) {
                _ = try await change(status, name: name, retries: true) {
                    (current: Message) throws(APIError) in
                    let budget = PolicyV1.PodDisruptionBudget(unchecked: current)
                    try budget.checkAllowsDisruption()
                    return Proposal(budget.counting(pod.metadata.name, at: now).tree)
                }
                return
            } catch {
                guard error.reason == .conflict else { throw error }
            }
        }
        throw .timeout(
            "couldn't update PodDisruptionBudget \"\(name)\" due to conflicts", retryAfterSeconds: 10)
    }
}

// MARK: Pods

extension CoreV1.Pod {
    /// Whether the pod can be evicted without a budget: it has ended, has not started, or is already being deleted.
    fileprivate var needsNoBudget: Bool {
        metadata.isBeingDeleted || hasEnded || status.phase == "Pending"
    }

    fileprivate var mayBecomeReady: Bool {
        !metadata.isBeingDeleted && status.phase == "Pending"
    }

    /// Returns the pod with the condition DisruptionTarget.
    fileprivate func disrupted(at now: Timestamp) -> CoreV1.Pod {
        let type = "DisruptionTarget"
        let current = status.conditions.find(type)
        let since = current?.isTrue == true ? current?.lastTransitionTime : nil
        var pod = self
        pod.status.conditions.removeAll { $0.type == type }
        pod.status.conditions.append(
            CoreV1.PodCondition {
                $0.type = type
                $0.status = "True"
                $0.lastTransitionTime = since ?? now
                $0.reason = "EvictionByEvictionAPI"
                $0.message = "Eviction API: evicting"
            })
        return pod
    }
}

// MARK: Budgets

extension PolicyV1.PodDisruptionBudget {
    /// The maximum number of evictions that the disruption controller has not processed yet.
    private static let disruptedPodsMax = 2000
    private static let refusal = "Cannot evict pod as it would violate the pod's disruption budget."

    /// Whether pods that are not ready may be evicted: by the budget's policy, or because enough pods are healthy.
    fileprivate var allowsEvictingUnreadyPods: Bool {
        spec.unhealthyPodEvictionPolicy == "AlwaysAllow"
            || (status.desiredHealthy > 0 && status.currentHealthy >= status.desiredHealthy)
    }

    /// Returns the budget after the eviction of a pod.
    fileprivate func counting(_ pod: String, at now: Timestamp) -> Self {
        var budget = self
        budget.status.disruptionsAllowed -= 1
        budget.status.disruptedPods[pod] = now
        if budget.status.disruptionsAllowed == 0 {
            let index = budget.status.conditions.set(
                "DisruptionAllowed", "False", reason: "InsufficientPods", "", now: now)
            budget.status.conditions[index].observedGeneration = status.observedGeneration
        }
        return budget
    }

    /// - Throws: 429 with the cause DisruptionBudget, which clients retry; 403 if the status is invalid.
    fileprivate func checkAllowsDisruption() throws(APIError) {
        guard status.observedGeneration >= metadata.generation else { throw isBeingProcessed }
        let resource = GroupResource(group: "policy", resource: "poddisruptionbudget")
        if status.disruptionsAllowed < 0 {
            throw .forbidden(
                resource, metadata.name, because: "pdb disruptions allowed is negative")
        }
        if status.disruptedPods.count > Self.disruptedPodsMax {
            throw .forbidden(
                resource, metadata.name,
                because: "DisruptedPods map too big - too many evictions not confirmed by PDB controller")
        }
        if status.disruptionsAllowed == 0 { throw Self.refused(reasonForNone, retryAfterSeconds: 0) }
    }

    /// 429: the disruption controller has not processed the budget yet.
    fileprivate var isBeingProcessed: APIError {
        Self.refused(
            "The disruption budget \(metadata.name) is still being processed by the server.",
            retryAfterSeconds: 10)
    }

    private static func refused(_ cause: String, retryAfterSeconds: Int) -> APIError {
        .tooManyRequests(
            refusal, retryAfterSeconds: retryAfterSeconds,
            causes: [APIError.Cause(reason: "DisruptionBudget", message: cause)])
    }

    /// Why the budget allows no eviction.
    private var reasonForNone: String {
        let budget = "The disruption budget \(metadata.name)"
        let condition = status.conditions.first {
            $0.type == "DisruptionAllowed" && $0.status == "False" && !$0.message.isEmpty
        }
        if let condition, condition.reason == "SyncFailed" {
            return "\(budget) does not allow evicting pods currently because it failed sync: "
                + condition.message
        }
        if status.currentHealthy <= status.desiredHealthy {
            return "\(budget) needs \(status.desiredHealthy) healthy pods and has "
                + "\(status.currentHealthy) currently"
        }
        guard let condition else { return "\(budget) does not allow evicting pods currently" }
        return "\(budget) does not allow evicting pods currently (\(condition.reason)): "
            + condition.message
    }
}

extension Operation {
    /// An operation by the server itself on a kind with a resource.
    package init(caller: UserInfo, verb: Verb, of type: MessageType, namespace: String? = nil) {
        guard let resource = type.resource else {
            preconditionFailure("\(type.name) is served by no resource")
        }
        self.init(
            caller: caller, verb: verb, type: type, resource: resource, namespace: namespace)
    }

    /// An update by the server itself of only the status of an object.
    fileprivate init(updatingStatusOf type: MessageType, namespace: String) {
        self.init(caller: .system, verb: .update, of: type, namespace: namespace)
        subresource = resource.subresources.first { $0.name == "status" }
    }
}
