internal import Saturating

/// Estimates of the work that RE2 does for a part of a pattern.
///
/// RE2 can be neither interrupted nor asked what a search has cost, so budgets pay for the worst case in advance. That is
/// one visit to each active state for each byte. Most states of an anchored pattern are never active together:
/// `^.{0,1000}$` has thousands, but only those of one character at a time.
struct PatternCost {
    /// Instructions of the program.
    private(set) var size: SaturatingInt = 0
    /// Whether a match can start only at the start of the text.
    private(set) var isAnchored: Bool = false
    private var states: SaturatingInt = 0
    /// The most states that are active together, if the part is entered only once.
    private var width: SaturatingInt = 0
    /// After *n* characters, at most `reachable + n * growth` states can have been reached.
    private var reachable: SaturatingInt = 0
    private var growth: SaturatingInt = 0
    /// Instructions that lead to the next part. RE2 takes quadratic time to join them.
    private var exits: SaturatingInt = 1
    /// The largest product of nested counts.
    private var copies: SaturatingInt = 1
    /// Of a match, in characters.
    private var lengthMin: SaturatingInt = 0
    private var lengthMax: SaturatingInt = 0

    private var joinSize: SaturatingInt { exits * exits / 512 }

    /// Go's limit for a count, and for the product of nested ones.
    static let countMax: Int = 1000
    static let empty: PatternCost = PatternCost(size: 1)

    static func character(size: Int) -> PatternCost {
        // A state of a class tests its ranges one after the other.
        let states = SaturatingInt(max(1, min(size, 64) / 4 - 1))
        return PatternCost(
            size: SaturatingInt(size), states: states, width: states, reachable: states, lengthMin: 1, lengthMax: 1)
    }

    static func assertion(isAnchor: Bool) -> PatternCost {
        PatternCost(size: 1, isAnchored: isAnchor, states: 1, width: 1, reachable: 1)
    }

    /// Returns the visits to states for a search of `count` bytes.
    func visits(forBytes count: Int) -> SaturatingInt {
        let length = SaturatingInt(count + 1)
        return length * (isAnchored ? min(width, reachable + length * growth / 2) : states)
    }

    func followed(by next: PatternCost) -> PatternCost {
        var result = adding(next)
        result.size += joinSize
        result.isAnchored = isAnchored || states == 0 && next.isAnchored
        result.exits = next.exits
        result.lengthMin = lengthMin + next.lengthMin
        result.lengthMax = lengthMax + next.lengthMax
        let entries = lengthMax - lengthMin + 1
        let takeTurns = entries == 1 && lengthMin > 0 && next.lengthMin > 0
        result.width = takeTurns ? max(width, next.width) : width + min(next.states, next.width * entries)
        return result
    }

    func or(_ other: PatternCost) -> PatternCost {
        var result = adding(other)
        result.isAnchored = isAnchored && other.isAnchored
        result.exits = exits + other.exits
        result.lengthMin = min(lengthMin, other.lengthMin)
        result.lengthMax = max(lengthMax, other.lengthMax)
        return other.states == 0 ? result.adding(.assertion(isAnchor: false)) : result
    }

    /// - Parameter most: Nil if there is no limit.
    func repeated(least: Int, most: Int?) -> PatternCost {
        // RE2 rejects a larger product before it makes any copy.
        let count = min(SaturatingInt(max(1, least, most ?? 1)), SaturatingInt(Self.countMax) / copies)
        let optionals = SaturatingInt(max(0, (most ?? least + 1) - least))
        // A loop around a part that can be empty has a state of its own.
        let body = lengthMin == 0 ? adding(.assertion(isAnchor: false)) : self
        var result = body
        result.size = (body.size + joinSize) * count + optionals + 1
        result.isAnchored = isAnchored && least > 0
        result.states = body.states * count
        result.copies = copies * count
        result.width = lengthMin > 0 && lengthMin == lengthMax ? width : result.states
        result.exits = exits + optionals
        result.lengthMin = lengthMin * SaturatingInt(least)
        result.lengthMax = lengthMax * (most.map { SaturatingInt($0) } ?? .max)
        if count > 1 {
            result.reachable = lengthMin == 0 ? result.states : states
            result.growth = states
        }
        return result
    }

    private func adding(_ other: PatternCost) -> PatternCost {
        var result = self
        result.size += other.size
        result.states += other.states
        result.width += other.width
        result.reachable += other.reachable
        result.growth += other.growth
        result.copies = max(copies, other.copies)
        return result
    }
}
