/// Divides the server's seats among priority levels: by their shares, and among those that can use them by demand.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/apf_controller.go and conc_alloc.go.
struct SeatAllocation: Sendable {
    /// The seats of a level by its settings.
    struct Bounds: Equatable, Sendable {
        /// The level's own seats.
        var nominal = 0
        /// What remains if it lends all it can.
        var lower = 0
        /// What it has if it borrows all it can.
        var upper = 0
    }

    /// What a level gets.
    struct Share: Equatable, Sendable {
        var seats = 0
        /// What it would get if all demand could be met.
        var target = 0.0
    }

    /// Returns the bounds of levels.
    static func bounds(_ levels: [PriorityLevel], serverSeats: Int) -> [Bounds] {
        let shares = Double(max(1, levels.reduce(0) { $0 + $1.shares }))
        return levels.map { level in
            let nominal = Int((Double(serverSeats) * Double(level.shares) / shares).rounded(.up))
            func part(_ percent: Int) -> Int { Int((Double(nominal) * Double(percent) / 100).rounded()) }
            return Bounds(
                nominal: nominal, lower: nominal - part(level.lendablePercent),
                upper: nominal + (level.borrowingPercentMax.map(part) ?? serverSeats))
        }
    }

    /// Returns what each level gets, and the part of its target that each one gets which no bound keeps from it.
    static func shares(
        _ levels: [(isExempt: Bool, bounds: Bounds, demand: SeatDemand.Summary)]
    ) -> (shares: [Share], fairFraction: Double) {
        let total = levels.reduce(0) { $0 + $1.bounds.nominal }
        // What a level has used lately within its own seats can't be taken from it.
        let used = levels.map { level in
            max(
                level.bounds.lower,
                level.isExempt ? level.demand.highest : min(level.bounds.nominal, level.demand.highest))
        }
        let limited = levels.indices.filter { !levels[$0].isExempt }
        let rest = total - levels.indices.reduce(0) { $0 + (levels[$1].isExempt ? used[$1] : 0) }
        let lowerSum = limited.reduce(0) { $0 + levels[$1].bounds.lower }
        let usedSum = limited.reduce(0) { $0 + used[$1] }
        var shares = levels.indices.map { index in
            Share(seats: used[index], target: max(Double(used[index]), levels[index].demand.smoothed))
        }
        guard rest > usedSum else {
            // The exempt levels have taken so much that the others get less than they have used.
            let part = rest > lowerSum ? Double(rest - lowerSum) / Double(usedSum - lowerSum) : 0
            for index in limited {
                let lower = levels[index].bounds.lower
                shares[index].seats = lower + Int((Double(used[index] - lower) * part).rounded())
            }
            return (shares, 0)
        }
        let items = limited.map { index in
            Item(
                target: max(shares[index].target, Item.targetMin), lower: Double(used[index]),
                upper: Double(levels[index].bounds.upper))
        }
        let fraction = fairFraction(of: Double(total), items)
        for (index, item) in zip(limited, items) { shares[index].seats = Int(item.seats(fraction).rounded()) }
        return (shares, fraction)
    }

    /// A level that can get more or less.
    struct Item: Sendable {
        /// Above zero.
        var target: Double
        var lower: Double
        var upper: Double

        static let targetMin = 0.001

        func seats(_ fraction: Double) -> Double { max(lower, min(upper, target * fraction)) }
    }

    /// Returns the fraction of their targets at which items get `total` together, or come closest to it.
    static func fairFraction(of total: Double, _ items: [Item]) -> Double {
        // What all get grows with the fraction, evenly between the fractions at which one reaches a bound.
        let corners = items.flatMap { [$0.lower / $0.target, $0.upper / $0.target] }.sorted()
        guard var last = corners.first else { return 0 }
        func sum(_ fraction: Double) -> Double { items.reduce(0) { $0 + $1.seats(fraction) } }
        var lastSum = sum(last)
        for corner in corners where corner > last {
            let cornerSum = sum(corner)
            if cornerSum >= total {
                guard cornerSum > lastSum else { return last }
                return last + (corner - last) * max(0, total - lastSum) / (cornerSum - lastSum)
            }
            (last, lastSum) = (corner, cornerSum)
        }
        return last
    }
}
