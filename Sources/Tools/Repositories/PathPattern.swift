import Glibc

/// A relative path in the settings, in which `*`, `?` and `[a-z]` match in a name, and `**` any directories.
struct PathPattern: Sendable {
    let text: String
    let hasWildcards: Bool

    /// The name of an existing file is no pattern.
    init(_ text: String, in root: Path) {
        self.text = text
        hasWildcards = text.contains { "*?[".contains($0) } && !root.appending(text).exists
    }

    /// Returns the existing paths in order. Wildcards match nothing that is hidden, or outside of `root`.
    func matches(in root: Path) -> [Path] {
        guard hasWildcards else { return [root.appending(text).resolved].filter(\.exists) }
        var found: [Path] = [root]
        for name in text.split(separator: "/").map(String.init) where name != "." {
            let next: [Path] =
                name == "**"
                ? found.flatMap(Self.directories)
                : found.flatMap(\.entries).filter { unsafe fnmatch(name, $0.name, FNM_PERIOD) == 0 }
            var seen: Set<Path> = []
            found = next.map(\.resolved).filter { root.contains($0) && seen.insert($0).inserted }
        }
        return found
    }

    private static func directories(at path: Path) -> [Path] {
        guard path.isDirectory else { return [] }
        return [path] + path.entries.filter { !$0.name.hasPrefix(".") && !$0.isLink }.flatMap(directories)
    }
}
