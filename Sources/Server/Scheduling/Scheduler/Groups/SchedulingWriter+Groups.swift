import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

extension SchedulingWriter {
    /// Writes to a PodGroup whether its pods have nodes. Returns false if the write is to be repeated.
    func report(_ report: GroupReport) async -> Bool {
        let now = Timestamp(seconds: time.now.seconds)
        do throws(APIError) {
            try await changeStatus(of: report.group) { (group: inout SchedulingV1alpha2.PodGroup) in
                group.metadata.uid == report.uid && group.record(report, now: now)
            }
        } catch  where error.isNotFound || Task.isCancelled {
            // The group was deleted, or the scheduler is stopping.
        } catch {
            logger.warning(
                "a group of pods was not told whether it has nodes",
                metadata: ["podGroup": "\(report.group)", "error": "\(error.message)"])
            return false
        }
        return true
    }
}

extension SchedulingV1alpha2.PodGroup {
    /// Sets the condition PodGroupScheduled. Returns whether anything has changed.
    ///
    /// A group that was placed once stays so: pods that come later may find no node.
    mutating func record(_ report: GroupReport, now: Timestamp) -> Bool {
        let type = "PodGroupScheduled"
        let index = status.conditions.firstIndex { $0.type == type }
        let old = index.map { status.conditions[$0] }
        if old?.isTrue == true { return false }
        let condition = MetaV1.Condition {
            $0.type = type
            $0.status = report.isPlaced ? "True" : "False"
            $0.observedGeneration = metadata.generation
            $0.lastTransitionTime = old?.status == "False" && !report.isPlaced ? old?.lastTransitionTime : now
            $0.reason = report.isPlaced ? "Scheduled" : "Unschedulable"
            $0.message = report.isPlaced ? "" : "pod group is unschedulable"
        }
        guard condition != old else { return false }
        if let index { status.conditions[index] = condition } else { status.conditions.append(condition) }
        return true
    }
}
