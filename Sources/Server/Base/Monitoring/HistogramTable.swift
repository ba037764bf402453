private import Synchronization

/// Durations by the properties of what was measured, recorded by several threads.
public final class HistogramTable<Properties: Hashable & Sendable>: Sendable {
    public typealias Labels = [(name: String, value: String)]

    /// The maximum number of histograms. What has other properties is not recorded.
    public static var histogramsMax: Int { 4096 }

    private let buckets: Buckets
    private let histograms = Mutex<[Properties: Histogram]>([:])

    public init(_ buckets: Buckets) { self.buckets = buckets }

    public func observe(_ duration: Duration, _ properties: Properties) {
        histograms.withLock { add(duration, properties, to: &$0) }
    }

    /// Takes the lock once.
    public func observe(all measured: [(duration: Duration, properties: Properties)]) {
        guard !measured.isEmpty else { return }
        histograms.withLock { histograms in
            for (duration, properties) in measured { add(duration, properties, to: &histograms) }
        }
    }

    private func add(_ duration: Duration, _ properties: Properties, to histograms: inout [Properties: Histogram]) {
        guard histograms.count < Self.histogramsMax || histograms[properties] != nil else { return }
        histograms[properties, default: Histogram(buckets)].observe(duration)
    }

    /// Returns a histogram for each set of labels. What has the same labels is added up; what has none is left out.
    public func durations(_ labels: (Properties) -> Labels?) -> [MetricFamily.Sample] {
        sums(labels).map { MetricFamily.Sample($0, .histogram($1)) }
    }

    /// The same with the number of durations only.
    public func counts(_ labels: (Properties) -> Labels?) -> [MetricFamily.Sample] {
        sums(labels).map { MetricFamily.Sample($0, .integer(Int64($1.count))) }
    }

    private func sums(_ labels: (Properties) -> Labels?) -> [(Labels, Histogram)] {
        var sums: [[String]: (labels: Labels, histogram: Histogram)] = [:]
        for (properties, histogram) in histograms.withLock({ $0 }) {
            guard let shown = labels(properties) else { continue }
            sums[shown.map { $0.value }, default: (shown, Histogram(buckets))].histogram.add(histogram)
        }
        return sums.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { ($0.value.labels, $0.value.histogram) }
    }
}
