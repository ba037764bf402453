import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// A dry run that has failed.
struct MoveRejection: Error {
    var cause: APIError
    var message: String
    var moveFailure: MoveFailure

    /// - Parameter predicate: What cannot happen to the pod.
    fileprivate init(_ move: PodMove, _ predicate: String, _ cause: APIError, _ moveFailure: MoveFailure) {
        self.cause = cause
        message = "pod \(move.pod) \(predicate): \(cause.message)"
        // The pod may just have been deleted.
        self.moveFailure = cause.isNotFound ? .passing(.seconds(10)) : moveFailure
    }
}

/// A dry run that lets a move begin.
struct MoveTrial {
    /// As admission has changed it; nil if it was rejected.
    var replacement: PodDescription?
    /// Why the move may fail. The controller sends another request at another time, which may succeed.
    var doubt: String?
}

extension RebalancedCluster {
    /// Sends the requests of a move as dry runs, and also the creation that it leaves to a controller.
    func dryRun(_ move: PodMove, _ terms: MoveTerms) async throws(MoveRejection) -> MoveTrial {
        let old: CoreV1.Pod
        var set: AppsV1.ReplicaSet?
        do throws(APIError) {
            old = try await client.get(CoreV1.Pod.self, namespace: move.pod.namespace, name: move.pod.name)
            if move.surges { set = try await client.replicaSet(of: old) }
        } catch { throw MoveRejection(move, "cannot be read", error, .passing(.seconds(10))) }
        var trial: MoveTrial = MoveTrial()
        if let set, move.hasTarget {
            trial = try await trySurge(move, of: old, in: set)
        } else if move.hasTarget || old.metadata.controllerReference != nil && !old.hasEnded {
            trial = try await tryReplacement(of: old, move, terms)
        }
        if let set, !move.hasTarget {
            let record: ReplicaSetSurgeRecord = ReplicaSetSurgeRecord(move, of: set, pods: [old])
            let patch: Patch = record.detaching(old, from: set, lease: SurgeLease().renewal(now: now))
            try await tryPatch(old, patch, move, "cannot be detached from its ReplicaSet")
        }
        do throws(APIError) { try await evict(move, isDryRun: true) } catch {
            // That counts when it is the pod's turn.
            if terms.waits(after: error) { return trial }
            let mayPass: Bool = terms.triesOtherWays && !error.isRejection
            throw MoveRejection(move, "cannot be evicted", error, mayPass ? .passing(.seconds(10)) : .evictionDenied)
        }
        return trial
    }

    private func trySurge(
        _ move: PodMove, of old: CoreV1.Pod, in set: AppsV1.ReplicaSet
    ) async throws(MoveRejection) -> MoveTrial {
        try await checkDeletionCosts(beside: move, in: set)
        // No real replacement has this name.
        let name: String = SurgeRecord.replacementName(inSet: set.metadata.name, podUIDs: ["dry run", move.uid])
        let record: SurgeRecord = SurgeRecord(
            move: move, replacement: name, setName: set.metadata.name, setUID: set.metadata.uid, mover: request.mover)
        let ordinary: CoreV1.Pod
        do throws(APIError) { ordinary = try await tryCreation(of: old.replacement(from: set.spec.template)) } catch {
            throw MoveRejection(move, "cannot be replaced", error, .tryNextMethod)
        }
        let new: CoreV1.Pod
        do throws(APIError) {
            new = try await tryCreation(of: record.newPod(of: set, lease: SurgeLease().renewal(now: now)))
            // Both the end of a surge and its undoing delete a pod.
            let options: DeleteOptions = DeleteOptions(uid: move.uid, isDryRun: true)
            try await client.delete(CoreV1.Pod.self, namespace: move.pod.namespace, name: move.pod.name, options)
        } catch { throw MoveRejection(move, "cannot surge to a named node", error, .tryNextMethod) }
        if let loss = new.loss(since: old, besides: ordinary) {
            let cause: APIError = .failure("a pod that Martlet creates would lack \(loss)")
            throw MoveRejection(move, "cannot surge to a named node", cause, .tryNextMethod)
        }
        try await tryPatch(old, record.marking(old), move, "cannot be changed")
        // The replacement does not exist yet, so the old pod shows whether a pod may get another controller.
        let handover: Patch = old.patch(mover: nil, [:], controller: set.deploymentReference)
        try await tryPatch(old, handover, move, "cannot be given another controller")
        return MoveTrial(replacement: describe(new))
    }

    /// After the handover, the ReplicaSet must prefer to delete the old pod.
    private func checkDeletionCosts(beside move: PodMove, in set: AppsV1.ReplicaSet) async throws(MoveRejection) {
        let pods: [CoreV1.Pod]
        do throws(APIError) { pods = try await client.pods(of: set) } catch {
            throw MoveRejection(move, "cannot be read", error, .passing(.seconds(10)))
        }
        let others: [MetaV1.ObjectMeta] = pods.map(\.metadata).filter {
            $0.uid != move.uid && !$0.isBeingDeleted && $0.label(SurgeRecord.moverLabel) == nil
        }
        let costs: [String] = (others + [set.spec.template.metadata]).compactMap {
            $0.annotation(CoreV1.Pod.deletionCostAnnotation)
        }
        guard costs.contains(where: { Int32($0) == Int32.min }) else { return }
        let cause: APIError = .failure("another pod of its ReplicaSet has the lowest pod-deletion-cost")
        throw MoveRejection(move, "cannot surge to a named node", cause, .tryNextMethod)
    }

    private func tryReplacement(
        of old: CoreV1.Pod, _ move: PodMove, _ terms: MoveTerms
    ) async throws(MoveRejection) -> MoveTrial {
        let new: CoreV1.Pod
        let isComparable: Bool
        do throws(APIError) {
            let replacement: (pod: CoreV1.Pod, isComparable: Bool) = try await client.replacement(for: old)
            isComparable = replacement.isComparable
            new = try await tryCreation(of: replacement.pod)
        } catch {
            // Only an eviction makes room in a quota.
            guard terms.triesOtherWays, !move.surges || !error.isOfQuota else {
                throw MoveRejection(move, "cannot be replaced", error, .tryNextMethod)
            }
            return MoveTrial(doubt: error.isOfQuota ? nil : "its replacement may be rejected: \(error.message)")
        }
        guard isComparable, let loss = new.loss(since: old, comparesSecurity: false) else {
            return MoveTrial(replacement: describe(new))
        }
        // It may depend on who creates the pod, which a surge finds out without harm.
        if move.surges, !new.lacksContainer(of: old) {
            return MoveTrial(replacement: describe(new), doubt: "it stays if its replacement lacks \(loss)")
        }
        let cause: APIError = .failure("its replacement would lack \(loss); check the mutating webhooks and policies")
        throw MoveRejection(move, "cannot be replaced", cause, .replacementDiffers)
    }

    private func tryCreation(of pod: CoreV1.Pod) async throws(APIError) -> CoreV1.Pod {
        let namespace: String = pod.metadata.namespace
        let address: ResourceAddress = ResourceAddress(CoreV1.Pod.messageType, namespace: namespace)
        do throws(APIError) {
            return CoreV1.Pod(unchecked: try await client.create(pod.tree, at: address, WriteOptions(isDryRun: true)))
        } catch { throw await explain(error, ofCreationIn: namespace) }
    }

    private func tryPatch(
        _ pod: CoreV1.Pod, _ patch: Patch, _ move: PodMove, _ predicate: String
    ) async throws(MoveRejection) {
        do throws(APIError) {
            _ = try await client.patch(ResourceAddress(of: pod.tree), patch, WriteOptions(isDryRun: true))
        } catch {
            // The kubelet may just have changed the pod.
            if !error.isConflict { throw MoveRejection(move, predicate, error, .tryNextMethod) }
        }
    }
}
