/// Assigns items to bins with several dimensions.
///
/// Puts every item in a bin, even if that overflows. Then moves and swaps items while that lowers the weighted overflow.
/// When no step does, the dimensions that still overflow get more weight.
struct Packing {
    struct Item {
        /// Scaled, so that dimensions are comparable.
        var sizes: [(dimension: Int, amount: Double)]
        /// By bin.
        var isAllowed: [Bool]
    }

    private static let roundsMax = 100
    private static let tolerance: Double = 1e-12

    private let items: [Item]
    private let bins: [Int]
    private let dimensions: Int
    /// Element [bin * dimensions + dimension].
    private var room: [Double]
    private var weights: [Double]
    private var binOfItem: [Int] = []

    /// - Parameters:
    ///   - bins: Those that may be used.
    ///   - room: By bin, then by dimension. Not negative.
    init(_ items: [Item], into bins: [Int], room: [[Double]]) {
        self.items = items
        self.bins = bins
        dimensions = room.first?.count ?? 0
        self.room = Array(room.joined())
        weights = Array(repeating: 1, count: self.room.count)
    }

    /// Returns the bin of each item; nil if no assignment was found.
    ///
    /// - Parameter stepsLeft: Limits the work.
    mutating func solve(stepsLeft: inout Int) -> [Int]? {
        for item in items.indices {
            stepsLeft -= bins.count
            guard let bin = bestBin(for: item)?.bin else { return nil }
            add(item, to: bin, 1)
            binOfItem.append(bin)
        }
        for _ in 0..<Self.roundsMax where stepsLeft > 0 {
            var hasImproved = false
            for item in items.indices where overflows(item) {
                stepsLeft -= bins.count + items.count
                if move(item) || swap(item) { hasImproved = true }
            }
            guard items.indices.contains(where: overflows) else { return binOfItem }
            guard !hasImproved else { continue }
            for index in room.indices where room[index] < -Self.tolerance { weights[index] *= 2 }
        }
        return nil
    }

    private func overflows(_ item: Int) -> Bool {
        items[item].sizes.contains { room[binOfItem[item] * dimensions + $0.dimension] < -Self.tolerance }
    }

    /// Adds an item to a bin, or removes it with the sign -1. Returns the change of the weighted overflow.
    @discardableResult
    private mutating func add(_ item: Int, to bin: Int, _ sign: Double) -> Double {
        var change: Double = 0
        for (dimension, amount) in items[item].sizes {
            let index: Int = bin * dimensions + dimension
            let before: Double = min(0, room[index])
            room[index] -= sign * amount
            change += weights[index] * (before - min(0, room[index]))
        }
        return change
    }

    /// For an item that is in no bin.
    private mutating func bestBin(for item: Int) -> (bin: Int, change: Double)? {
        var best: (bin: Int, change: Double)?
        for bin in bins where items[item].isAllowed[bin] {
            let change: Double = add(item, to: bin, 1)
            add(item, to: bin, -1)
            if change < best?.change ?? .infinity { best = (bin, change) }
        }
        return best
    }

    private mutating func move(_ item: Int) -> Bool {
        let old: Int = binOfItem[item]
        let gain: Double = add(item, to: old, -1)
        if let best = bestBin(for: item), gain + best.change < -Self.tolerance { binOfItem[item] = best.bin }
        add(item, to: binOfItem[item], 1)
        return binOfItem[item] != old
    }

    private mutating func swap(_ item: Int) -> Bool {
        for other in items.indices where binOfItem[other] != binOfItem[item] {
            guard items[item].isAllowed[binOfItem[other]], items[other].isAllowed[binOfItem[item]] else { continue }
            if exchange(item, other) < -Self.tolerance { return true }
            _ = exchange(item, other)
        }
        return false
    }

    private mutating func exchange(_ one: Int, _ other: Int) -> Double {
        let gain: Double = add(one, to: binOfItem[one], -1) + add(other, to: binOfItem[other], -1)
        binOfItem.swapAt(one, other)
        return gain + add(one, to: binOfItem[one], 1) + add(other, to: binOfItem[other], 1)
    }
}
