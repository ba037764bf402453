/// The changed lines between two texts, with three lines around them.
///
/// As in the difflib that Kubernetes uses, the longest common run is matched first, and then what is on its two sides.
struct UnifiedDiff {
    /// A run of equal lines.
    private struct Match {
        var old: Int
        var new: Int
        var count: Int = 0
    }

    private static let context: Int = 3
    /// In a text of this length, very frequent lines do not start a match.
    private static let longCount: Int = 200
    /// The number of comparisons after which the remaining lines count as replaced.
    private static let stepsMax: Int = 1_000_000

    private let old: [String]
    private let new: [String]
    private var positions: [String: [Int]] = [:]
    private var steps: Int = 0

    private init(_ old: [String], _ new: [String]) {
        (self.old, self.new) = (old, new)
        for (index, line) in new.enumerated() { positions[line, default: []].append(index) }
        if new.count >= Self.longCount { positions = positions.filter { $0.value.count <= new.count / 100 + 1 } }
    }

    static func text(from old: [String], to new: [String]) -> String {
        var diff = UnifiedDiff(old, new)
        var (position, hunks) = (Match(old: 0, new: 0), [[(old: Range<Int>, new: Range<Int>)]]())
        for match in diff.matches() + [Match(old: old.count, new: new.count)] {
            let change = (old: position.old..<match.old, new: position.new..<match.new)
            position = Match(old: match.old + match.count, new: match.new + match.count)
            guard !change.old.isEmpty || !change.new.isEmpty else { continue }
            if let last = hunks.last?.last, change.old.lowerBound - last.old.upperBound <= 2 * context {
                hunks[hunks.count - 1].append(change)
            } else {
                hunks.append([change])
            }
        }
        return hunks.map(diff.text(of:)).joined()
    }

    private func text(of changes: [(old: Range<Int>, new: Range<Int>)]) -> String {
        guard let first = changes.first, let last = changes.last else { return "" }
        let before: Int = min(Self.context, first.old.lowerBound)
        let after: Int = min(Self.context, old.count - last.old.upperBound)
        func span(_ first: Range<Int>, _ last: Range<Int>) -> String {
            let (start, count) = (first.lowerBound - before, last.upperBound - first.lowerBound + before + after)
            return count == 1 ? "\(start + 1)" : "\(count == 0 ? start : start + 1),\(count)"
        }
        var lines: [String] = ["@@ -\(span(first.old, last.old)) +\(span(first.new, last.new)) @@"]
        var position: Int = first.old.lowerBound - before
        for change in changes {
            lines += old[position..<change.old.lowerBound].map { " " + $0 }
            lines += old[change.old].map { "-" + $0 }
            lines += new[change.new].map { "+" + $0 }
            position = change.old.upperBound
        }
        lines += old[position..<position + after].map { " " + $0 }
        return lines.joined(separator: "\n") + "\n"
    }

    private mutating func matches() -> [Match] {
        var (found, open) = ([Match](), [(old: old.indices, new: new.indices)])
        while steps < Self.stepsMax, let part = open.popLast() {
            let match: Match = longestMatch(part.old, part.new)
            guard match.count > 0 else { continue }
            found.append(match)
            open.append((part.old.lowerBound..<match.old, part.new.lowerBound..<match.new))
            open.append((match.old + match.count..<part.old.upperBound, match.new + match.count..<part.new.upperBound))
        }
        return found.sorted { $0.old < $1.old }
    }

    private mutating func longestMatch(_ olds: Range<Int>, _ news: Range<Int>) -> Match {
        var best = Match(old: olds.lowerBound, new: news.lowerBound)
        var lengths: [Int: Int] = [:]
        for index in olds where steps < Self.stepsMax {
            let candidates: [Int] = positions[old[index]] ?? []
            steps += 1 + candidates.count
            var next: [Int: Int] = [:]
            for other in candidates where news.contains(other) {
                let count: Int = lengths[other - 1, default: 0] + 1
                next[other] = count
                if count > best.count { best = Match(old: index - count + 1, new: other - count + 1, count: count) }
            }
            lengths = next
        }
        func areEqual(_ one: Int, _ other: Int) -> Bool {
            olds.contains(one) && news.contains(other) && old[one] == new[other]
        }
        while areEqual(best.old - 1, best.new - 1) {
            best = Match(old: best.old - 1, new: best.new - 1, count: best.count + 1)
        }
        while areEqual(best.old + best.count, best.new + best.count) { best.count += 1 }
        return best
    }
}
