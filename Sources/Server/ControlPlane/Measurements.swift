import APIClient
import Controllers
import Monitoring
import Scheduler

/// The metrics of the process, for /metrics.
struct Measurements: Sendable {
    let disk: MeasuredDisk
    let workQueues = WorkQueueMetrics()
    let volumeConflicts = VolumeConflictMetrics()
    let scheduler = SchedulerMetrics()
    let features: MetricFamily

    var families: [MetricFamily] {
        disk.families + workQueues.families + volumeConflicts.families + scheduler.families + [features]
    }
}
