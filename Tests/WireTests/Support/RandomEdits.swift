import SeededRandomness
import Wire

/// Changes a few places in free-form JSON, mostly without changing their types.
struct RandomEdits {
    var random: SeededRandom
    /// One of so many values is changed.
    var rarity = 25

    init(seed: UInt64) { random = SeededRandom(seed: seed) }

    mutating func oneIn(_ count: Int) -> Bool { Int.random(in: 0..<count, using: &random) == 0 }

    mutating func edited(_ map: ValueMap) -> ValueMap {
        var map = map
        map.updateEach { key, value in
            if key == "kind" || key == "apiVersion" { return true }
            value = oneIn(4 * rarity) ? .null : edited(value)
            return !oneIn(2 * rarity)
        }
        return map
    }

    private mutating func edited(_ value: Value) -> Value {
        let changes = oneIn(rarity)
        switch value {
        case .map(let map): return .map(changes ? ValueMap() : edited(map))
        case .list(var list):
            if changes { list.shuffle(using: &random) }
            if oneIn(rarity) { list = list.dropLast() }
            if oneIn(4 * rarity) { list += list.prefix(1) }
            return .list(list.map { edited($0) })
        case .string where changes: return .string(oneIn(4) ? "" : oneIn(2) ? "1" : "1000m")
        case .int where changes: return oneIn(8) ? .double(0.5) : .int(oneIn(2) ? 0 : 443)
        case .bool(let flag) where changes: return .bool(!flag)
        default: return value
        }
    }
}
