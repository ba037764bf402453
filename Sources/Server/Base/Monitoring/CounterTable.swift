private import Synchronization

/// Counts of events by their properties, incremented by several threads.
public final class CounterTable<Properties: Hashable & Sendable>: Sendable {
    public typealias Labels = [(name: String, value: String)]

    /// The maximum number of counters. Events with other properties are not counted.
    public static var countersMax: Int { 4096 }

    private let counts = Mutex<[Properties: Int64]>([:])

    public init() {}

    public func increment(_ properties: Properties, by amount: Int = 1) {
        counts.withLock { counts in
            guard counts[properties] != nil || counts.count < Self.countersMax else { return }
            counts[properties, default: 0] += Int64(amount)
        }
    }

    /// Returns the counts, sorted by their labels, which differ where the properties do.
    public func samples(_ labels: (Properties) -> Labels) -> [MetricFamily.Sample] {
        counts.withLock { $0 }.map { MetricFamily.Sample(labels($0), .integer($1)) }
            .sorted { $0.labels.map(\.value).lexicographicallyPrecedes($1.labels.map(\.value)) }
    }
}
