/// Finds the name that was meant.
package enum Spelling {
    /// Longer words are no names, and would be slow to compare.
    private static let lengthMax = 100

    /// Returns the candidate that differs least from a word, ignoring case; nil if none is similar.
    package static func closest(to word: String, in candidates: some Sequence<String>) -> String? {
        let letters = normalized(word)
        guard letters.count <= lengthMax else { return nil }
        var best: String?
        var bestDistance = min(3, max(1, letters.count / 4)) + 1
        for candidate in candidates where candidate != word {
            let other = normalized(candidate)
            guard abs(other.count - letters.count) < bestDistance else { continue }
            let distance = distance(letters, other)
            guard distance < bestDistance else { continue }
            best = candidate
            bestDistance = distance
        }
        return best
    }

    private static func normalized(_ word: String) -> [UInt8] {
        word.lowercased().utf8.filter { $0 != UInt8(ascii: "_") && $0 != UInt8(ascii: "-") }
    }

    /// The number of insertions, deletions, replacements and swaps of neighbors that turn one word into the other.
    private static func distance(_ one: [UInt8], _ other: [UInt8]) -> Int {
        var rows: [[Int]] = [Array(0...other.count)]
        for i in one.indices {
            var row: [Int] = [i + 1]
            for j in other.indices {
                var cost = min(rows[i][j + 1] + 1, row[j] + 1, rows[i][j] + (one[i] == other[j] ? 0 : 1))
                if i > 0, j > 0, one[i] == other[j - 1], one[i - 1] == other[j] {
                    cost = min(cost, rows[i - 1][j - 1] + 1)
                }
                row.append(cost)
            }
            rows.append(row)
        }
        return rows[one.count][other.count]
    }
}
