/// How one pod of a drain spends `--timeout`. All times count from the start of the drain.
///
/// How long a pod takes to end is not known in advance, so its whole grace period is reserved.
struct PodDeadline: Equatable, Sendable {
    /// How often a disruption budget makes evictions wait for replacements, as it does for `kubectl drain`.
    struct BudgetWaits {
        /// Enough for most image pulls.
        static let unknownStart: Duration = .seconds(120)

        var count: Int = 0
        /// How long a replacement is expected to take until it is ready.
        var start: Duration = .zero
        /// Whether a replacement starts only after its pod has ended.
        var includesEnding: Bool = false
    }

    /// For the requests around an eviction, and for the kubelet to report the end.
    private static let margin: Duration = .seconds(5)

    /// From then on, it is evicted without waiting for a replacement, unless that causes unaccepted downtime.
    let evictsAfter: Duration
    /// Whether a disruption budget limits how many pods leave at once, and the replacements have room.
    var isPaced: Bool
    /// Together, the probations of a workload take at most half of the time that is not reserved.
    private let probationMax: Duration
    /// A replacement that is late still gets this, since the old pod may be the last one that serves.
    private let probationMin: Duration
    private let probationEnd: Duration

    /// - Parameter rounds: How many moves of its workload follow each other.
    init(timeout: Duration, graceSeconds: Int, rounds: Int, waits: BudgetWaits = BudgetWaits()) {
        let ending: Duration = .seconds(max(0, Int32(clamping: graceSeconds))) + Self.margin
        let count: Int = max(1, rounds)
        // Most pods end long before their grace period, so a replacement gets some time in any case.
        let least: Duration = timeout / 10
        probationEnd = max(least, timeout - ending)
        let wait: Duration = waits.start + (waits.includesEnding ? ending : Self.margin)
        evictsAfter = max(.zero, min(timeout / 2, probationEnd) - wait * waits.count)
        isPaced = waits.count > 0
        probationMin = least / count
        probationMax = max(least, (timeout - ending * count) / 2) / count
    }

    func probation(_ wanted: Duration, after elapsed: Duration) -> Duration {
        min(wanted, elapsed < probationEnd ? probationMax : probationMin)
    }
}
