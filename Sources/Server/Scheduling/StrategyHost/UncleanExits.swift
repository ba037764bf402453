import ByteText

/// Records which strategies were in use when the process ended without a clean stop.
///
/// The cause of such an exit is unknown. A strategy that was in use at two exits within ``window`` is not
/// loaded again until a user selects it again.
struct UncleanExits: Equatable, Sendable {
    static let windowSeconds: Int64 = 600
    static let endsMax = 2
    /// Largest number of libraries whose exits are stored.
    static let librariesMax = 64

    /// SHA-256 of the libraries in use.
    var inUse: Set<String> = []
    /// Times of the starts after unclean exits, by library, newest last.
    private(set) var ends: [String: [Int64]] = [:]

    init() {}

    /// Parses the format of ``text``. Ignores invalid lines.
    init(_ text: String) {
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            if words.count == 2, words[0] == "in-use" {
                inUse.insert(words[1])
            } else if words.count >= 3, words[0] == "ended" {
                let seconds = words[2...].compactMap { Int64($0) }
                if !seconds.isEmpty { ends[words[1]] = Array(seconds.suffix(Self.endsMax)) }
            }
        }
    }

    /// One record on each line: `in-use SHA256`, `ended SHA256 SECONDS...`.
    var text: String {
        let uses = inUse.sorted().map { "in-use \($0)\n" }
        let ends = ends.sorted { $0.key < $1.key }.map { library, seconds in
            "ended \(library) \(seconds.map(String.init).joined(separator: " "))\n"
        }
        return (uses + ends).joined()
    }

    /// Called at the start of the process. The libraries in ``inUse`` were in use at the last exit.
    mutating func start(atSeconds now: Int64) {
        ends = ends.filter { isSuspect($0.key) || now - ($0.value.last ?? 0) <= Self.windowSeconds }
        for library in inUse where ends[library] != nil || ends.count < Self.librariesMax {
            ends[library] = Array(((ends[library] ?? []) + [now]).suffix(Self.endsMax))
        }
        inUse = []
    }

    func isSuspect(_ library: String) -> Bool {
        guard let seconds = ends[library], seconds.count == Self.endsMax else { return false }
        return seconds[seconds.count - 1] - seconds[0] <= Self.windowSeconds
    }

    /// Called when a user selects the library again.
    mutating func clear(_ library: String) { ends[library] = nil }
}
