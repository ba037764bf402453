/// The part of a ``CrashHistory`` about strategies' libraries, by their SHA-256.
///
/// A library in the process can damage any memory, so every unclean exit counts against it. After two within ten
/// minutes, it is blocked until a user selects it again.
package struct LibraryExits: Equatable, Sendable {
    private static let windowSeconds: Int64 = 600
    private static let librariesMax: Int = 64

    /// The times of the last two starts after an unclean exit.
    private var starts: [String: [Int64]] = [:]

    /// Each line is `ended SHA256 SECONDS...`.
    var text: String {
        starts.map { "ended \($0.key) \($0.value.map(String.init).joined(separator: " "))\n" }.sorted().joined()
    }

    /// Reads the lines of ``text``, and returns the others. Earlier versions left `in-use SHA256` at an exit.
    mutating func read(_ lines: [Substring], nowSeconds: Int64) -> [Substring] {
        var others: [Substring] = []
        var inUse: Set<String> = []
        for line in lines {
            let words = line.split(separator: " ").map(String.init)
            let seconds = words.dropFirst(2).compactMap { Int64($0) }.filter { $0 >= 0 }
            if words.count == 2, words[0] == "in-use" {
                inUse.insert(words[1])
            } else if words.first == "ended", !seconds.isEmpty {
                starts[words[1]] = seconds.suffix(2)
            } else {
                others.append(line)
            }
        }
        starts = starts.filter { isBlocked($0.key) || $0.value.contains { $0 >= nowSeconds - Self.windowSeconds } }
        recordExit(with: inUse, seconds: nowSeconds)
        return others
    }

    package mutating func recordExit(with libraries: Set<String>, seconds: Int64) {
        for library in libraries where starts[library] != nil || starts.count < Self.librariesMax {
            starts[library] = starts[library, default: []].suffix(1) + [max(0, seconds)]
        }
    }

    package func isBlocked(_ library: String) -> Bool {
        guard let seconds = starts[library], seconds.count == 2 else { return false }
        return seconds[1] - seconds[0] <= Self.windowSeconds
    }

    /// Returns whether the library had an exit.
    package mutating func forgive(_ library: String) -> Bool { starts.removeValue(forKey: library) != nil }
}
