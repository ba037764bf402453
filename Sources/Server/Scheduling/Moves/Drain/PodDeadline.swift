/// How one pod of a drain spends `--timeout`. All times count from the start of the drain.
///
/// How long a pod takes to end is not known in advance, so its whole grace period is reserved.
struct PodDeadline: Equatable, Sendable {
    /// For the requests around an eviction, and for the kubelet to report the end.
    private static let margin: Duration = .seconds(5)

    /// From then on, it is evicted without waiting for a replacement, unless that causes unaccepted downtime.
    let evictsAfter: Duration
    /// Together, the probations of a workload take at most half of the time that is not reserved.
    private let probationMax: Duration
    /// A replacement that is late still gets this, since the old pod may be the last one that serves.
    private let probationMin: Duration
    private let probationEnd: Duration

    /// - Parameter rounds: How many moves of its workload follow each other.
    init(timeout: Duration, graceSeconds: Int, rounds: Int) {
        let ending: Duration = .seconds(max(0, Int32(clamping: graceSeconds))) + Self.margin
        let count: Int = max(1, rounds)
        // Most pods end long before their grace period, so a replacement gets some time in any case.
        let least: Duration = timeout / 10
        probationEnd = max(least, timeout - ending)
        evictsAfter = min(timeout / 2, probationEnd)
        probationMin = least / count
        probationMax = max(least, (timeout - ending * count) / 2) / count
    }

    func probation(_ wanted: Duration, after elapsed: Duration) -> Duration {
        min(wanted, elapsed < probationEnd ? probationMax : probationMin)
    }
}
