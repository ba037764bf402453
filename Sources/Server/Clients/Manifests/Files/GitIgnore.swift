import Glibc
import Posix
import Wire

/// What git ignores in one directory, by the `.gitignore` files from there up, and by `.git/info/exclude`.
///
/// All paths are absolute and have no links. A file with patterns that cannot be read ignores nothing, as in git.
struct GitIgnore {
    /// The last one that matches decides.
    private var patterns: [(depth: Int, pattern: IgnorePattern)] = []
    private var index: GitIndex?
    /// Whether the directory is ignored, and is searched only for its tracked files.
    private var isInIgnored: Bool = false

    /// The patterns from the parents of a directory. Nil if they or its own patterns ignore all of it: the user
    /// who names such a directory wants it read.
    init?(above directory: String) {
        var parents: [String] = []
        var top = directory
        while top != "/", !Files.exists("\(top)/.git") {
            top = Files.directory(of: top)
            parents.append(top)
        }
        if Files.exists("\(top)/.git") {
            for parent in parents.reversed() {
                self = entering(parent, names: parent == top ? [".git", ".gitignore"] : [".gitignore"])
            }
        }
        // No pattern but a wildcard matches this name.
        let anyFile = "\(directory)/\u{1}.yaml"
        if !parents.isEmpty, entering(directory, names: [".gitignore"]).matches(anyFile, isDirectory: false) {
            return nil
        }
    }

    func entering(_ directory: String, names: [String]) -> GitIgnore {
        var inner = self
        inner.isInIgnored = matches(directory, isDirectory: true)
        if names.contains(".git") {
            inner.patterns = []
            inner.isInIgnored = false
            inner.index = GitIndex(ofWorkTree: directory)
            inner.add(".git/info/exclude", in: directory)
        }
        // Git does not follow a link either.
        if names.contains(".gitignore"), (try? ObjectFiles.type(of: "\(directory)/.gitignore")) == S_IFREG {
            inner.add(".gitignore", in: directory)
        }
        return inner
    }

    /// - Parameter path: An entry of the directory.
    func ignores(_ path: String, isDirectory: Bool) -> Bool {
        matches(path, isDirectory: isDirectory) && index?.tracks(path) != true
    }

    private func matches(_ path: String, isDirectory: Bool) -> Bool {
        guard !isInIgnored, !patterns.isEmpty else { return isInIgnored }
        let names = path.split(separator: "/").map(String.init)
        let last = patterns.last { $0.pattern.matches(names.dropFirst($0.depth), isDirectory: isDirectory) }
        return last?.pattern.isNegated == false
    }

    private mutating func add(_ name: String, in directory: String) {
        let path = "\(directory)/\(name)"
        guard Files.isFile(path), let bytes = try? Files.read(path) else { return }
        let depth = directory.split(separator: "/").count
        patterns += IgnorePattern.all(in: bytes).map { (depth, $0) }
    }
}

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
