private import Synchronization

/// A histogram that several threads can update.
public final class HistogramRecorder: Sendable {
    private let histogram: Mutex<Histogram>

    public init(_ buckets: Buckets) { histogram = Mutex(Histogram(buckets)) }

    public func observe(_ duration: Duration) { histogram.withLock { $0.observe(duration) } }

    /// The current counts.
    public var current: Histogram { histogram.withLock { $0 } }
}

/// A counter that several threads can increment.
public final class Counter: Sendable {
    private let count = Atomic<Int64>(0)

    public init() {}

    public func increment() { count.add(1, ordering: .relaxed) }
    public var current: Int64 { count.load(ordering: .relaxed) }
}
