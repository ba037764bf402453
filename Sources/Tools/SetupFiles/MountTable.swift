import Posix

/// The mount points of this process.
package struct MountTable: Sendable {
    private static let path: String = "/proc/self/mounts"
    /// The backslash is the last, so that its result is not decoded again.
    private static let escapes: [(code: String, text: String)] = [
        (#"\040"#, " "), (#"\011"#, "\t"), (#"\012"#, "\n"), (#"\134"#, "\\"),
    ]

    private let points: [String]

    init(text: String) throws(Refusal) {
        let lines: [[Substring]] = text.split(separator: "\n").map {
            $0.split(separator: " ", omittingEmptySubsequences: false)
        }
        guard !lines.isEmpty, lines.allSatisfy({ $0.count > 2 && $0[1].hasPrefix("/") }) else {
            throw Refusal(description: "\(Self.path) is not a list of mounts: mount /proc")
        }
        points = lines.map { words in
            Self.escapes.reduce(String(words[1])) { $0.replacing($1.code, with: $1.text) }
        }
    }

    package static func read() throws -> MountTable {
        try MountTable(text: String(decoding: try Files.read(path), as: UTF8.self))
    }

    /// Returns a mount point at or below a path without links.
    func first(in path: String) -> String? { points.first { $0 == path || $0.hasPrefix(path + "/") } }
}
