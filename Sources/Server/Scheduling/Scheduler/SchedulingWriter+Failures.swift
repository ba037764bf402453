import APIClient
import APIErrors
import Logging
import SchedulerEngine

extension SchedulingWriter {
    /// The writes that bring a pod to the node that was chosen for it.
    enum BindingStep {
        case volumes, devices, bind

        /// For the log, and for the pod in kube-scheduler's words.
        fileprivate var failure: (log: Logger.Message, pod: String) {
            switch self {
            case .volumes: ("volumes for a pod were not asked for", #"running PreBind plugin "VolumeBinding""#)
            case .devices: ("devices were not allocated", #"running PreBind plugin "DynamicResources""#)
            case .bind: ("a binding failed", #"running Bind plugin "DefaultBinder""#)
            }
        }
    }

    /// Logs a failed step. The pod's status and an event name the cause too, such as a quota or a webhook.
    func report(_ error: APIError, of placement: Placement, step: BindingStep) async {
        logger.info(
            step.failure.log,
            metadata: ["pod": "\(placement.pod)", "node": "\(placement.node)", "error": "\(error.message)"])
        // The next attempt starts from what others have changed.
        guard !error.isConflict, !error.isNotFound else { return }
        // If this fails too, the pod's next attempt reports again.
        _ = await report(PodReport(Rejection(of: placement, failure: "\(step.failure.pod): \(error.message)")))
    }
}
