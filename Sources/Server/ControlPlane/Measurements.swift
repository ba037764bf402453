import APIClient
import Controllers
import Monitoring
import Posix
import Scheduler
import Synchronization

/// The metrics of the process, for /metrics.
final class Measurements: Sendable {
    let disk: MeasuredDisk
    let workQueues = WorkQueueMetrics()
    let controllers: ControllerMetrics = ControllerMetrics()
    let scheduler = SchedulerMetrics()
    let network: NetworkMonitor = NetworkMonitor()
    let features: MetricFamily
    let certificates: CertificateMonitor
    /// Set when there is an API server for its events.
    let crashGuard = Mutex<CrashGuard?>(nil)

    init(disk: MeasuredDisk, features: MetricFamily, certificates: CertificateMonitor) {
        self.disk = disk
        self.features = features
        self.certificates = certificates
    }

    var families: [MetricFamily] {
        disk.families + workQueues.families + controllers.families + scheduler.families + [features]
            + certificates.families + network.families + (crashGuard.withLock { $0 }?.families ?? []) + [fileWarnings]
    }

    private var fileWarnings: MetricFamily {
        MetricFamily(
            "martlet_settings_ignored", .gauge, "Parts of configuration files that have no effect.",
            FileWarnings.shared.all.map {
                .init([("file", $0.file), ("problem", $0.problem)], .integer(1))
            })
    }
}
