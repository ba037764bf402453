import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import StrategyHost
import Wire

/// Writes the scheduler's decisions to the API.
struct SchedulingWriter: Sendable {
    let client: any APIClient
    let events: ProfileEvents
    let extenders: Extenders
    let time: any TimeSource
    let logger: Logger

    /// Binds a pod to its node. Returns whether it succeeded.
    func bind(_ placement: Placement) async -> Bool {
        let pod = placement.pod
        let binding = CoreV1.Binding {
            $0.metadata.name = pod.name
            $0.metadata.namespace = pod.namespace
            $0.metadata.uid = placement.uid
            $0.target.apiVersion = "v1"
            $0.target.kind = "Node"
            $0.target.name = placement.node
        }
        let address = ResourceAddress(
            CoreV1.Pod.messageType, namespace: pod.namespace, name: pod.name,
            subresource: "binding")
        do throws(APIError) {
            let isBound: Bool
            do throws(ExtenderFailure) { isBound = try await extenders.bind(placement) } catch {
                throw APIError.noResponse("\(error)")
            }
            if !isBound { _ = try await client.create(binding.tree, at: address, WriteOptions()) }
        } catch {
            await report(error, of: placement, step: .bind)
            return false
        }
        events.record(
            EventNote(
                .normal, about: reference(pod, placement.uid), "Scheduled",
                "Successfully assigned \(pod) to \(placement.node)"), from: placement.schedulerName)
        return true
    }

    /// Largest size of an event's message. The condition has the whole text.
    private static let noteBytesMax = 1024

    /// Writes why a pod waits to its status and to an event. Returns false if the write is to be repeated.
    func report(_ report: PodReport) async -> Bool {
        if let rejection = report.rejection {
            events.record(
                EventNote(
                    .warning, about: reference(report.pod, report.uid), "FailedScheduling",
                    rejection.message.shortened(toBytes: Self.noteBytesMax)), from: rejection.schedulerName)
        }
        let now = Timestamp(seconds: time.now.seconds)
        do throws(APIError) {
            try await changeStatus(of: report.pod) { (pod: inout CoreV1.Pod) in
                guard pod.metadata.uid == report.uid, pod.spec.nodeName.isEmpty else { return false }
                let before = pod.status
                if let rejection = report.rejection {
                    let condition = CoreV1.PodCondition {
                        $0.type = "PodScheduled"
                        $0.status = "False"
                        $0.reason = rejection.isError ? "SchedulerError" : "Unschedulable"
                        $0.message = rejection.message
                        $0.lastTransitionTime = now
                        $0.observedGeneration = pod.metadata.generation
                    }
                    pod.status.conditions.set(condition)
                }
                if let node = report.nominatedNode { pod.status.nominatedNodeName = node }
                return pod.status != before
            }
        } catch  where error.isNotFound || Task.isCancelled {
            // The pod was deleted, or the scheduler is stopping.
        } catch {
            logger.warning(
                "a pod could not be told why it waits",
                metadata: ["pod": "\(report.pod)", "error": "\(error.message)"])
            return false
        }
        return true
    }

    /// Largest number of attempts to change a status that others change too.
    static let attemptsMax = 5

    /// Changes the status of an object, if it exists.
    ///
    /// - Parameter change: Returns whether there is something to write. Called again after a conflict.
    func changeStatus<Kind: MessageView>(
        of name: PodName, _ change: (inout Kind) -> Bool
    ) async throws(APIError) {
        let address = ResourceAddress(
            Kind.messageType, namespace: name.namespace, name: name.name, subresource: "status")
        for attempt in 1...Self.attemptsMax {
            guard var current = Kind(try await client.get(address.withoutSubresource)), change(&current) else { return }
            do throws(APIError) {
                _ = try await client.update(current.tree, at: address, WriteOptions())
                return
            } catch  where error.isConflict && attempt < Self.attemptsMax {
                continue
            }
        }
    }

    func reference(_ pod: PodName, _ uid: String) -> CoreV1.ObjectReference {
        CoreV1.ObjectReference {
            $0.apiVersion = "v1"
            $0.kind = "Pod"
            $0.namespace = pod.namespace
            $0.name = pod.name
            $0.uid = uid
        }
    }

    /// Writes the policy's status, and an event if a strategy is not used.
    ///
    /// - Returns: false if the write is to be repeated.
    func publish(_ report: PolicyStatus) async -> Bool {
        do throws(APIError) {
            var changed: CoreV1.ObjectReference?
            try await changeStatus(of: PolicyStatus.objectName) {
                (policy: inout MartletSchedulingV1.SchedulingPolicy) in
                let before = policy.status
                report.write(into: &policy, now: Timestamp(seconds: time.now.seconds))
                changed = policy.status == before ? nil : CoreV1.ObjectReference(to: policy.tree)
                return changed != nil
            }
            guard let changed else { return true }
            for problem in [report.problem, report.shadowProblem].compactMap({ $0 }) {
                events.record(EventNote(.warning, about: changed, "StrategyNotUsed", problem.message))
            }
        } catch  where error.isNotFound || Task.isCancelled {
            // The policy was deleted, or the scheduler is stopping.
        } catch {
            logger.warning(
                "the scheduling policy's status could not be written",
                metadata: [
                    "error": "\(error.message)"
                ])
            return false
        }
        return true
    }
}

extension ResourceAddress {
    /// The address of the object that has the subresource.
    var withoutSubresource: ResourceAddress {
        ResourceAddress(type, namespace: namespace, name: name)
    }
}

extension String {
    /// The beginning of a long text, marked as such.
    fileprivate func shortened(toBytes bytesMax: Int) -> String {
        guard utf8.count > bytesMax else { return self }
        let mark = " ..."
        var text = self
        while text.utf8.count > bytesMax - mark.utf8.count { text.removeLast(max(1, (text.utf8.count - bytesMax) / 4)) }
        return text + mark
    }
}
