import Monitoring

/// For how long a number was how high, as a part of its limit.
struct RatioGauge: Sendable {
    /// The upper bounds of the buckets, ascending.
    private let bounds: [Double]
    private let buckets: Buckets
    /// The nanoseconds in each bucket, and above all bounds.
    private var nanoseconds: [UInt64]
    private var sum = 0.0
    private var ratio = 0.0
    private var bucket = 0
    /// The limit.
    var denominator = 1.0

    /// - Parameter bounds: Numbers separated by spaces.
    init(_ bounds: String) {
        buckets = Buckets(seconds: bounds)
        self.bounds = bounds.split(separator: " ").compactMap { Double($0) }
        nanoseconds = Array(repeating: 0, count: self.bounds.count + 1)
    }

    mutating func pass(nanoseconds time: Int64) {
        nanoseconds[bucket] &+= UInt64(truncatingIfNeeded: time)
        sum += ratio * Double(time)
    }

    mutating func change(to number: Int) {
        ratio = Double(number) / denominator
        bucket = 0
        while bucket < bounds.count, ratio > bounds[bucket] { bucket += 1 }
    }

    var histogram: Histogram { Histogram(buckets, counts: nanoseconds, sum: sum) }
}
