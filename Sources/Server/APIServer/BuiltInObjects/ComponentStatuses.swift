import Kubernetes
import Wire

extension BuiltInObject {
    /// The health of the control plane's components, for `kubectl get componentstatuses`.
    ///
    /// The store is always reported as healthy, because the request that reads the status needs it.
    static func componentStatuses(runsControllers: Bool, runsScheduler: Bool) -> [BuiltInObject] {
        [
            ("etcd-0", true), ("controller-manager", runsControllers), ("scheduler", runsScheduler),
        ].map { name, isRunning in
            let condition = CoreV1.ComponentCondition {
                $0.type = "Healthy"
                $0.status = isRunning ? "True" : "False"
                $0.message = isRunning ? "ok" : "switched off by --disable"
            }
            return BuiltInObject(
                CoreV1.ComponentStatus {
                    $0.metadata.name = name
                    $0.conditions = [condition]
                },
                revise: { $0.conditions = [condition] })
        }
    }
}
