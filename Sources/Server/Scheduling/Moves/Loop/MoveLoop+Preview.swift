import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The facts about a move before it begins.
struct MovePreview {
    /// Why the replacement cannot start first; nil if it can.
    var surgeObstacle: String?
    /// nil if no controller replaces the pod.
    var admission: Admission?
    /// The response to the eviction's dry run, unless it is accepted.
    var refusal: APIError?
    var gate: Gate

    /// The labels of the replacement that starts first; nil if none does.
    var surgeLabels: Labels?

    /// What loses its last ready pod or its majority, because no replacement starts first.
    ///
    /// - Parameter unreplaced: Pods that leave, and whose replacements do not start meanwhile. May include this one.
    func outages(without unreplaced: Set<PodName> = []) -> [String] {
        let labels: Labels? = unreplaced.contains(gate.pod.name) ? nil : surgeLabels
        let lost: [Dependent] = gate.dependents.filter {
            unreplaced.isSuperset(of: $0.others) && !$0.isServed(by: labels)
        }
        let left: Int = gate.replicas - ([gate.pod] + gate.siblings).count { unreplaced.contains($0.name) }
        let quorum: [String] = gate.provenMin > max(1, left) ? gate.workload.map { [$0] } ?? [] : []
        return Set(lost.map(\.title) + quorum).sorted()
    }

    /// Why an optional move would fail.
    func setback(of move: Move) -> Setback? {
        let denial: String? = refusal.flatMap { $0.isDenial ? "its eviction is refused: \($0.message)" : nil }
        let objection: String? = admission?.objection ?? (move.planned.surges ? surgeObstacle : nil) ?? denial
        return objection.map {
            Setback(
                admission?.exceedsQuota == true ? .passing : .rejected,
                "pod \(move.pod.name) cannot move, because \($0)")
        }
    }
}

extension MoveLoop {
    /// Sends the requests of all moves as dry runs, and changes nothing. Pods that have left are missing.
    ///
    /// - Returns: By UID.
    mutating func previews() async throws(APIError) -> [String: MovePreview] {
        var previews: [String: MovePreview] = [:]
        for move in running {
            if workloads[move.workload] == nil { _ = try await read(move.workload) }
            guard let state = workloads[move.workload], let pod = state.pod(of: move) else { continue }
            var gate: Gate = state.gate(for: move, pod)
            try await addDependents(to: &gate, of: move)
            var preview = MovePreview(gate: gate)
            if !gate.pod.isDetached {
                preview.surgeObstacle = state.surgeObstacle(for: move, gate)
                if move.owner != nil, !pod.hasEnded { preview.admission = await client.admission(ofReplacing: pod) }
                if preview.surgeObstacle == nil {
                    preview.surgeObstacle = try await dryDetach(pod, state, preview.admission)
                }
            }
            if preview.surgeObstacle == nil {
                preview.surgeLabels = preview.admission?.labels ?? move.pod.replacementLabels(state.owner)
            }
            do throws(APIError) { try await client.evict(move.planned, isDryRun: true) } catch {
                preview.refusal = error
            }
            if preview.refusal?.isNotFound != true { previews[move.uid] = preview }
        }
        return previews
    }

    /// Returns why the pod cannot be detached.
    private func dryDetach(_ pod: CoreV1.Pod, _ state: WorkloadState, _ admission: Admission?) async throws(APIError)
        -> String?
    {
        if let admission, !admission.allowsSurge { return admission.objection }
        let lease: String = state.leases.renewal(now: now)
        do throws(APIError) {
            return try await client.detach(pod, among: state.pods, by: mover, lease: lease, isDryRun: true)
        } catch {
            // The kubelet may just have changed the pod.
            guard error.isConflict || error.isNotFound else { throw error }
            return nil
        }
    }
}
