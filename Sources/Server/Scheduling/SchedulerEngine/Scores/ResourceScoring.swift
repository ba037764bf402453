/// The scoring strategy of NodeResourcesFit.
public struct ResourceScoring: Hashable, Sendable {
    public enum Strategy: Hashable, Sendable {
        /// What stays free is good.
        case leastAllocated
        /// What is used is good.
        case mostAllocated
        /// The score depends on the part in use, and is linear between the points, which are in ascending order.
        case requestedToCapacityRatio([Point])

        public var name: String {
            switch self {
            case .leastAllocated: "LeastAllocated"
            case .mostAllocated: "MostAllocated"
            case .requestedToCapacityRatio: "RequestedToCapacityRatio"
            }
        }
    }

    public struct Point: Hashable, Sendable {
        /// In percent.
        public var utilization: Int64
        /// From 0 to 100.
        public var score: Int64

        public init(utilization: Int64, score: Int64) { (self.utilization, self.score) = (utilization, score) }
    }

    public struct Resource: Hashable, Sendable {
        public var name: String
        public var weight: Int64

        public init(_ name: String, weight: Int64) { (self.name, self.weight) = (name, weight) }
    }

    public var strategy = Strategy.leastAllocated
    public var resources = [Resource("cpu", weight: 1), Resource("memory", weight: 1)]

    public init() {}

    /// - Parameter used: What is in use of the capacity, with the pod to be placed.
    func score(_ used: SaturatingInt, of capacity: SaturatingInt) -> Int64 {
        func percent(_ part: SaturatingInt) -> Int64 {
            let scaled: SaturatingInt = part * 100
            // Above 92 PB the last digits are irrelevant.
            return Int64(scaled == .max ? part / (capacity / 100) : scaled / capacity)
        }
        switch strategy {
        case .leastAllocated: return used > capacity ? 0 : percent(capacity - used)
        case .mostAllocated: return percent(min(used, capacity))
        case .requestedToCapacityRatio(let points): return Self.score(points, used > capacity ? 100 : percent(used))
        }
    }

    private static func score(_ points: [Point], _ utilization: Int64) -> Int64 {
        guard let next = points.firstIndex(where: { utilization <= $0.utilization }) else {
            return points.last?.score ?? 0
        }
        guard next > 0 else { return points[0].score }
        let (one, other) = (points[next - 1], points[next])
        return one.score
            + (other.score - one.score) * (utilization - one.utilization) / (other.utilization - one.utilization)
    }

    /// The mean of the resources' scores.
    struct Mean {
        private var (sum, weights): (Int64, Int64) = (0, 0)
        private let isForRatio: Bool

        init(_ strategy: Strategy) {
            if case .requestedToCapacityRatio = strategy { isForRatio = true } else { isForRatio = false }
        }

        mutating func add(_ score: Int64, weight: Int64) {
            // As in Kubernetes, a resource with the score 0 does not count for a ratio.
            guard !isForRatio || score > 0 else { return }
            sum += score * weight
            weights += weight
        }

        var value: Int32 {
            if weights == 0 { return 0 }
            return Int32(isForRatio ? (2 * sum + weights) / (2 * weights) : sum / weights)
        }
    }
}
