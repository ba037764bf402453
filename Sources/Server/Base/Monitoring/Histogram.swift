/// The upper bounds of a histogram's buckets, ascending.
public struct Buckets: Sendable {
    /// The bounds as they are printed, in seconds.
    let seconds: [String]
    fileprivate let nanoseconds: [Int64]

    /// - Parameter seconds: Numbers separated by spaces, such as `0.005 0.025 1`.
    public init(seconds: String) {
        self.seconds = seconds.split(separator: " ").map(String.init)
        nanoseconds = self.seconds.map { text in
            guard let number = Double(text) else { preconditionFailure("\(text) is no number") }
            return Int64((number * 1e9).rounded())
        }
    }
}

/// Durations counted in buckets, in Prometheus' format.
public struct Histogram: Sendable {
    let buckets: Buckets
    /// Number of durations in each bucket, without those of lower buckets. The last element counts those above
    /// all bounds.
    private(set) var counts: [UInt64]
    private var sumNanoseconds: Int128 = 0
    /// The sum of what was counted elsewhere.
    private var sumElsewhere = 0.0

    public init(_ buckets: Buckets) {
        self.buckets = buckets
        counts = Array(repeating: 0, count: buckets.nanoseconds.count + 1)
    }

    /// Creates a histogram of what was counted elsewhere.
    ///
    /// - Parameter counts: One for each bucket, and one for what is above all bounds.
    public init(_ buckets: Buckets, counts: [UInt64], sum: Double) {
        precondition(counts.count == buckets.nanoseconds.count + 1)
        (self.buckets, self.counts, sumElsewhere) = (buckets, counts, sum)
    }

    /// Counts a duration.
    ///
    /// - Complexity: O(*n*) in the buckets below it. Short durations are the most frequent and cost least.
    public mutating func observe(_ duration: Duration) {
        let (seconds, attoseconds) = duration.components
        observe(nanoseconds: seconds &* 1_000_000_000 &+ attoseconds / 1_000_000_000)
    }

    /// Counts a duration, or another number as so many seconds.
    public mutating func observe(nanoseconds: Int64, times: Int64 = 1) {
        var index = 0
        while index < buckets.nanoseconds.count, nanoseconds > buckets.nanoseconds[index] { index += 1 }
        counts[index] += UInt64(times)
        sumNanoseconds &+= Int128(nanoseconds) &* Int128(times)
    }

    /// Adds the durations of a histogram with the same buckets.
    mutating func add(_ other: Histogram) {
        for (index, count) in other.counts.enumerated() { counts[index] += count }
        sumNanoseconds &+= other.sumNanoseconds
        sumElsewhere += other.sumElsewhere
    }

    public var count: UInt64 { counts.reduce(0, +) }
    var sumSeconds: Double { Double(sumNanoseconds) / 1e9 + sumElsewhere }
}
