import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

extension SchedulingWriter {
    /// Deletes the victims of a preemption. Returns nil if all of them are being deleted.
    func perform(_ preemption: Preemption) async -> Preemption.Failure? {
        do throws(ExtenderFailure) {
            guard try await extenders.accept(preemption) else { return .vetoed }
        } catch {
            logger.warning("\(error)")
            return .error
        }
        do throws(APIError) {
            for victim in preemption.victims { try await delete(victim, for: preemption) }
            return nil
        } catch {
            logger.info(
                "no room could be made for a pod",
                metadata: [
                    "pod": "\(preemption.preemptor.name)", "node": "\(preemption.node)", "error": "\(error.message)",
                ])
            return .error
        }
    }

    private func delete(_ victim: Preemption.Pod, for preemption: Preemption) async throws(APIError) {
        let name = victim.name
        do throws(APIError) {
            try await changeStatus(of: victim) { pod in
                pod.status.conditions.set(
                    CoreV1.PodCondition {
                        $0.type = PreemptionCondition.type
                        $0.observedGeneration = pod.metadata.generation
                        $0.status = "True"
                        $0.reason = PreemptionCondition.reason
                        $0.message =
                            "\(preemption.schedulerName): preempting to accommodate a higher priority pod"
                        $0.lastTransitionTime = Timestamp(seconds: time.now.seconds)
                    })
            }
            let address = ResourceAddress(CoreV1.Pod.messageType, namespace: name.namespace, name: name.name)
            _ = try await client.delete(address, DeleteOptions(uid: victim.uid))
        } catch  where error.isNotFound {
            return
        }
        events.record(
            EventNote(
                .normal, about: reference(name, victim.uid), "Preempted",
                "Preempted by pod \(preemption.preemptor.uid) on node \(preemption.node)"),
            from: preemption.schedulerName)
    }

    /// Changes the status of a pod, if it still exists.
    func changeStatus(
        of pod: Preemption.Pod, _ change: (inout CoreV1.Pod) -> Void
    ) async throws(APIError) {
        try await changeStatus(of: pod.name) { (current: inout CoreV1.Pod) in
            guard current.metadata.uid == pod.uid else { return false }
            let before = current.status
            change(&current)
            return current.status != before
        }
    }
}

extension DisruptionBudget {
    init(_ budget: PolicyV1.PodDisruptionBudget) {
        self.init(
            namespace: budget.metadata.namespace,
            selector: budget.spec.selector.map { .init(requirements(of: $0)) },
            disruptionsAllowed: Int32(clamping: max(budget.status.disruptionsAllowed, 0)),
            disruptedPods: Set(budget.status.disruptedPods.keys))
        desiredHealthy = budget.status.desiredHealthy
        disruptionsMax = Int(Int32(clamping: budget.status.expectedPods)) - Int(Int32(clamping: desiredHealthy))
        releasesUnreadyPods = budget.spec.unhealthyPodEvictionPolicy == "AlwaysAllow"
    }
}
