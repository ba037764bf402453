import Glibc
import Posix
import Wire

/// A path that is absolute and has no `.` or `..`. Paths are equal if their bytes are.
///
/// It keeps its components and its text, since paths are compared far more often than they are made.
struct Path: Hashable, Comparable, Sendable, CustomStringConvertible {
    static let root: Path = Path(components: [])

    let components: [String]
    let description: String

    private init(components: [String]) {
        self.components = components
        description = "/" + components.joined(separator: "/")
    }

    /// Follows symbolic links, so that each file has one path.
    init(resolving text: String) { self = Self.root.appending(Files.absolute(Files.resolved(text))) }

    static func == (a: Path, b: Path) -> Bool { a.description == b.description }
    static func < (a: Path, b: Path) -> Bool { a.description < b.description }

    func hash(into hasher: inout Hasher) { hasher.combine(description) }

    var name: String { components.last ?? "" }
    var isYAML: Bool { name.hasSuffix(".yaml") || name.hasSuffix(".yml") }
    var parent: Path { Path(components: components.dropLast()) }
    var resolved: Path { Path(resolving: description) }
    var isFile: Bool { Files.isFile(description) }
    var isDirectory: Bool { Files.isDirectory(description) }
    var exists: Bool { Files.exists(description) }

    /// This path, and then the directories above it.
    var lineage: some Sequence<Path> { sequence(first: self) { $0 == .root ? nil : $0.parent } }
    var gitRoot: Path? { lineage.first { $0.appending(".git").exists } }
    /// This path if it exists, or else the nearest directory above it that does.
    var nearestExisting: Path {
        if exists { return self }
        // From the top, since the missing part can be of any length.
        var found = Self.root
        for component in components {
            let next = Path(components: found.components + [component])
            guard next.exists else { break }
            found = next
        }
        return found
    }

    /// The entries of a directory in order; none if it cannot be listed.
    var entries: [Path] { ((try? Files.names(in: description)) ?? []).sorted().map(appending) }

    var isLink: Bool {
        var status = stat()
        return unsafe lstat(description, &status) == 0 && status.st_mode & S_IFMT == S_IFLNK
    }

    /// The files at or below this path, without links.
    var allFiles: [Path] { isLink ? [] : isFile ? [self] : entries.flatMap(\.allFiles) }

    /// The links at or below this path.
    var allLinks: [Path] { isLink ? [self] : name == ".git" ? [] : entries.flatMap(\.allLinks) }

    /// Whether the path is in a submodule that is not checked out.
    var isInEmptySubmodule: Bool {
        let directory: Path = nearestExisting
        guard directory.isDirectory, directory.entries.isEmpty, let root = directory.gitRoot else { return false }
        let modules = root.appending(".gitmodules")
        return !modules.isLink && modules.mentions("= \(directory.relative(to: root))")
    }

    /// Whether git-crypt has not unlocked the file.
    var isEncrypted: Bool {
        let magic = Array("\0GITCRYPT".utf8)
        let file: Int32 = isFile ? unsafe open(description, O_RDONLY | O_CLOEXEC) : -1
        guard file >= 0 else { return false }
        defer { close(file) }
        var start = [UInt8](repeating: 0, count: magic.count)
        return unsafe Glibc.read(file, &start, magic.count) == magic.count && start == magic
    }

    /// Whether the path is missing, and near a changed one. A hook gets only the new name of what has moved.
    func mayHaveMoved(toOneOf changed: [Path]) -> Bool { !exists && changed.contains(where: nearestExisting.contains) }

    /// An absolute path replaces this one.
    func appending(_ text: String) -> Path {
        // No file has a NUL in its name, and a system call would end the path there.
        let valid: String = text.replacing("\0", with: "\u{fffd}")
        var names: [String] = valid.hasPrefix("/") ? [] : components
        for name in valid.split(separator: "/").map(String.init) where name != "." {
            if name == ".." { _ = names.popLast() } else { names.append(name) }
        }
        return Path(components: names)
    }

    /// Whether `other` is this path or below it.
    func contains(_ other: Path) -> Bool {
        components.isEmpty
            || other.components.count >= components.count && other.description.hasPrefix(description)
                && other.components[components.count - 1] == name
    }

    func commonAncestor(with other: Path) -> Path {
        Path(components: zip(components, other.components).prefix { $0 == $1 }.map(\.0))
    }

    func relative(to base: Path) -> String {
        let common: Int = commonAncestor(with: base).components.count
        let parts: [String] = Array(repeating: "..", count: base.components.count - common) + components[common...]
        return parts.isEmpty ? "." : parts.joined(separator: "/")
    }

    /// Returns the file's content as UTF-8.
    func read() throws(FileError) -> [UInt8] { Documents.utf8(try Files.read(description)) }

    /// The keys that begin a line of a YAML file, even if it is a template or is broken.
    var topKeys: Set<String> {
        let lines: [ArraySlice<UInt8>] = isFile ? ((try? read()) ?? []).split(separator: UInt8(ascii: "\n")) : []
        return Set(
            lines.compactMap { line -> String? in
                guard line.first.map({ Character(Unicode.Scalar($0)).isLetter }) == true,
                    let colon = line.firstIndex(of: UInt8(ascii: ":"))
                else { return nil }
                return String(decoding: line[..<colon], as: UTF8.self)
            })
    }

    var hasObjectKeys: Bool { topKeys.isSuperset(of: ["apiVersion", "kind"]) }

    /// Whether the file can be read and has one of the texts.
    func mentions(_ texts: String...) -> Bool {
        guard isFile, let bytes = try? read() else { return false }
        let content = String(decoding: bytes, as: UTF8.self)
        return texts.contains { content.contains($0) }
    }
}

/// Shows paths the way the command line names them.
struct PathNames: Sendable {
    private let roots: [(given: String, path: Path)]
    private let current = Path(resolving: ".")
    /// If set, a path of the earlier tree gets the name of the current one. Such a name is only for showing.
    var trees: Trees?

    init(_ given: [String]) { roots = given.filter(Files.isDirectory).map { ($0, Path(resolving: $0)) } }

    var directories: [Path] { roots.map(\.path) }

    /// The directory that contains all named directories.
    var base: Path { directories.reduce(directories.first ?? current) { $0.commonAncestor(with: $1) } }

    subscript(given: Path) -> String {
        let path: Path = trees?.current(given) ?? given
        guard let root = roots.first(where: { $0.path.contains(path) }) else { return path.relative(to: current) }
        guard path != root.path else { return root.given }
        return root.given + (root.given.hasSuffix("/") ? "" : "/") + path.relative(to: root.path)
    }
}
