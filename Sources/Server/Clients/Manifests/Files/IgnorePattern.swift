import Glibc
import Wire

/// A line of a `.gitignore` file.
package struct IgnorePattern: Sendable {
    package let isNegated: Bool
    private let needsDirectory: Bool
    /// Whether it describes the whole path, and not only its last name.
    private let isAnchored: Bool
    private let components: [String]

    package static func all(in file: [UInt8]) -> [IgnorePattern] {
        String(decoding: Documents.utf8(file), as: UTF8.self).split(whereSeparator: \.isNewline).compactMap(Self.init)
    }

    /// Returns nil for a blank line or a comment.
    private init?(_ line: Substring) {
        var text = line
        while text.hasSuffix(" "), !text.hasSuffix("\\ ") { text.removeLast() }
        isNegated = text.hasPrefix("!")
        if isNegated { text.removeFirst() }
        needsDirectory = text.hasSuffix("/")
        isAnchored = text.dropLast().contains("/")
        let components = text.split(separator: "/").map(String.init)
        guard !components.isEmpty, !line.hasPrefix("#") else { return nil }
        // `a/**` matches what is in the directory, but not the directory.
        self.components = components.last == "**" ? components + ["*"] : components
    }

    /// - Parameter names: The path from the directory of the pattern.
    package func matches(_ names: ArraySlice<String>, isDirectory: Bool) -> Bool {
        guard isDirectory || !needsDirectory, let last = names.last else { return false }
        guard isAnchored else { return unsafe fnmatch(components[0], last, 0) == 0 }
        // The positions in the path up to which the components so far can match.
        var ends: [Int] = [names.startIndex]
        for component in components {
            guard let first = ends.first else { return false }
            if component == "**" {
                ends = Array(first...names.endIndex)
            } else {
                ends = ends.filter { unsafe $0 < names.endIndex && fnmatch(component, names[$0], 0) == 0 }.map {
                    $0 + 1
                }
            }
        }
        return ends.last == names.endIndex
    }
}
