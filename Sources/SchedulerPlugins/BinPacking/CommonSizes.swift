import StrategyKit

/// The few sizes of pods without extended resources that request most of the cluster's cpu or memory.
///
/// Free cores then need no free GPU to be useful, but must add up from these sizes: on a node with 192 cores, pods with
/// 96 and 64 cores leave 32 that neither can use.
struct CommonSizes {
    /// Requests for the row that is measured, and for the other one of cpu and memory.
    private var sizes: [(own: Double, other: Double)] = []
    private let row: Int

    private static var sizesMax: Int { 6 }
    /// A common size has this many pods, which request this part of the total.
    private static var podsMin: Double { 8 }
    private static var partMin: Double { 0.05 }

    /// Returns nil unless such pods request more than half of the row, which is that of cpu or memory.
    init?(row: Int, _ mix: StrategyInput.Mix) {
        self.row = row
        var covered = 0.0
        for shape in mix.shapes where mix.pods(shape) >= Self.podsMin && sizes.count < Self.sizesMax {
            let amount = mix.pods(shape) * mix.request(shape, row)
            guard amount > Self.partMin * mix.requested(row),
                !mix.rows.contains(where: { $0 >= StrategyInput.firstExtendedRow && mix.request(shape, $0) > 0 })
            else { continue }
            sizes.append((mix.request(shape, row), max(mix.request(shape, 1 - row), 1)))
            covered += amount
        }
        guard covered > mix.requested(row) / 2 else { return nil }
    }

    /// How much more of the row these pods could not use on a node. Negative if the pod takes such a remainder.
    func stranded(on node: Int, _ input: StrategyInput) -> Double {
        let own = input.amounts(row: row, node)
        let other = input.amounts(row: 1 - row, node)
        return remainder(of: own.left, other: other.left) - remainder(of: own.free, other: other.free)
    }

    /// The least that stays free after one pod of any size, and as many pods of another size as fit.
    private func remainder(of free: Double, other: Double) -> Double {
        var least = free
        for first in sizes where first.own <= free && first.other <= other && least > 0 {
            for next in sizes {
                let count = min((free - first.own) / next.own, (other - first.other) / next.other, 1e9)
                least = min(least, free - first.own - Double(Int(count)) * next.own)
            }
        }
        return least
    }
}
