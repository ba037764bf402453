import ByteText
public import Monitoring
import Synchronization

/// Statistics of a work queue since its creation.
public struct WorkQueueStatistics: Sendable {
    /// From a nanosecond to 1,000 seconds.
    private static let buckets = Buckets(
        seconds: "1e-08 1e-07 1e-06 1e-05 0.0001 0.001 0.01 0.1 1 10 100 1000")

    /// Number of keys that were passed to workers.
    var givenOut: Int64 = 0
    var retries: Int64 = 0
    /// Number of waiting keys.
    var depth: Int64 = 0
    /// Time that keys spent in the queue.
    var waiting = Histogram(Self.buckets)
    /// Processing time of keys.
    var working = Histogram(Self.buckets)
}

/// The work queues of a process by name, with the metric names of Kubernetes' client library.
public final class WorkQueueMetrics: Sendable {
    private let queues = Mutex<[String: @Sendable () -> WorkQueueStatistics?]>([:])

    public init() {}

    /// Adds a queue to the metrics. Replaces an earlier one with the same name.
    ///
    /// - Parameter statistics: Returns nil when the queue no longer exists.
    public func show(_ name: String, _ statistics: @escaping @Sendable () -> WorkQueueStatistics?) {
        queues.withLock { $0[name] = statistics }
    }

    public var families: [MetricFamily] {
        var all: [(name: String, queue: WorkQueueStatistics)] = []
        for (name, statistics) in queues.withLock({ $0 }).sorted(by: { $0.key < $1.key }) {
            if let queue = statistics() { all.append((name, queue)) }
        }
        func samples(
            _ value: (WorkQueueStatistics) -> MetricFamily.Value
        ) -> [MetricFamily.Sample] {
            all.map { MetricFamily.Sample([(name: "name", value: $0.name)], value($0.queue)) }
        }
        return [
            MetricFamily(
                "workqueue_adds_total", .counter, "Keys added to a work queue.",
                samples { .integer($0.givenOut + $0.depth) }),
            MetricFamily(
                "workqueue_depth", .gauge, "Keys that wait in a work queue.",
                samples { .integer($0.depth) }),
            MetricFamily(
                "workqueue_queue_duration_seconds", .histogram,
                "How long keys wait before they are worked on.", samples { .histogram($0.waiting) }),
            MetricFamily(
                "workqueue_work_duration_seconds", .histogram, "How long the work on a key takes.",
                samples { .histogram($0.working) }),
            MetricFamily(
                "workqueue_retries_total", .counter, "Keys whose work has failed.",
                samples { .integer($0.retries) }),
        ]
    }
}
