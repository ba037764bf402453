import APIErrors
import Store
import StoreCore
import Synchronization

extension Registry {
    /// Why this member may lack the cluster's newest changes; nil if it has confirmed a read lately.
    package var cutOffProblem: String? { hub.confirmation.withLock { $0.problem } }

    /// Confirms reads until the task is cancelled, and ends the watches of other processes while that fails.
    ///
    /// - Parameter report: Gets the reason when the member is cut off, and nil when that is over.
    package func probeReads(report: (String?) -> Void) async {
        guard storage.mayBeBehind else { return }
        var wasCutOff = false
        while true {
            do { try await Task.sleep(for: .seconds(1)) } catch { return }
            // A shutdown does not wait for the probe.
            if tickConfirmation() { Task { await probeRead() } }
            let problem = cutOffProblem
            if wasCutOff != (problem != nil) { report(problem) }
            wasCutOff = problem != nil
        }
    }

    /// Returns whether a probe is due.
    package func tickConfirmation() -> Bool {
        let (isDue, isCutOff) = hub.confirmation.withLock { ($0.tick(), $0.isCutOff) }
        // At each tick, because a watch may have been starting during the previous one.
        if isCutOff { hub.endRemote() }
        return isDue
    }

    package func probeRead() async {
        var failure: String?
        do throws(StoreError) { try await storage.confirmNewest() } catch { failure = reason(for: error) }
        hub.confirmation.withLock { [failure] in $0.recordProbe(failure: failure) }
    }

    private func reason(for error: StoreError) -> String {
        let store = hub.store
        if let problem = store.upstreamProblem { return problem }
        if store.writability == .diskFull { return "the disk is full" }
        guard error == .noLeader, let status = store.memberStatus else { return APIError(store: error).message }
        return status.leader == nil ? "no leader is known" : "this member cannot reach the leader, or is far behind it"
    }
}

extension APIError {
    /// The response to a new watch on a member that is cut off. On 429, informers repeat the watch without a new list.
    static let cutOff: APIError = APIError.tooManyRequests(
        "this server is cut off from the cluster's storage: watch on another server, or try again later"
    ).triggered(by: .cutOff)
}
