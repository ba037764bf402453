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
    /// Number of keys that have a worker.
    var running: Int = 0
    /// The sum of the ages of all work that has begun and not ended, and the largest of them.
    var unfinished: Duration = .zero
    var longestUnfinished: Duration = .zero
    var stalls: [Stall] = []

    /// Why the work on a key makes no progress.
    public enum StallCause: String, Sendable {
        /// Its write does not appear in the informer.
        case informer
        /// Each attempt fails.
        case failing
        /// Its writes are undone.
        case looping
        /// It polls for something that does not change.
        case waiting
    }

    struct Stall: Sendable {
        let cause: StallCause
        let count: Int
        let oldest: (key: ObjectKey, age: Duration)
    }

    /// Shorter stalls are ordinary, and would add a time series each.
    private static let stallMin: Duration = .seconds(30)

    /// Records for how long some keys have made no progress.
    public mutating func addStall(_ cause: StallCause, _ ages: some Sequence<(ObjectKey, Duration)>) {
        let long: [(ObjectKey, Duration)] = ages.filter { $0.1 >= Self.stallMin }
        guard let oldest = long.max(by: { ($0.1, $1.0) < ($1.1, $0.0) }) else { return }
        stalls.append(Stall(cause: cause, count: long.count, oldest: oldest))
    }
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

    var statistics: [(name: String, queue: WorkQueueStatistics)] {
        queues.withLock { $0 }.sorted { $0.key < $1.key }.compactMap { name, read in read().map { (name, $0) } }
    }

    public var families: [MetricFamily] {
        let all: [(name: String, queue: WorkQueueStatistics)] = statistics
        let stalls = all.flatMap { name, queue in
            queue.stalls.map { (labels: [(name: "cause", value: $0.cause.rawValue), ("name", name)], stall: $0) }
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
            MetricFamily(
                "workqueue_unfinished_work_seconds", .gauge, "The sum of the ages of all work that has not ended.",
                samples { .number($0.unfinished / .seconds(1)) }),
            MetricFamily(
                "workqueue_longest_running_processor_seconds", .gauge, "The age of the oldest work that has not ended.",
                samples { .number($0.longestUnfinished / .seconds(1)) }),
            MetricFamily(
                "martlet_controller_stalled_objects", .gauge,
                "Objects on which a controller has made no progress for 30 seconds or more.",
                stalls.map { MetricFamily.Sample($0.labels, .integer(Int64($0.stall.count))) }),
            MetricFamily(
                "martlet_controller_stalled_seconds", .gauge,
                "For how long a controller has made no progress on the object that has stalled longest.",
                stalls.map { labels, stall in
                    MetricFamily.Sample(
                        labels + [("object", "\(stall.oldest.key)")], .integer(stall.oldest.age.components.seconds))
                }),
        ]
    }
}
