import Encodings
import Manifests
import PKI
import Posix
import Synchronization

/// What git has and what it ignores. Whoever reads the repository knows its content, so that may be printed.
struct TrackedFiles: Sendable {
    /// The IDs that git would give a file. They are needed for each of its objects.
    private final class FileIDs: Sendable {
        let known = Mutex<[Path: [String]]>([:])
    }

    /// The IDs of the files in the indexes, and in the compared commit.
    private var blobs: Set<String> = []
    private let ids = FileIDs()
    /// The work trees that git has listed.
    private var roots: Set<Path> = []
    /// The tracked files and directories whose names begin with a dot.
    private var hidden: Set<Path> = []
    /// A directory stands for its content.
    var ignored: Set<Path> = []

    /// Adds a work tree and its submodules.
    mutating func add(from git: Git) async {
        guard let entries = await git.files("--stage") else { return }
        roots.insert(git.root)
        for entry in entries {
            // The mode, the ID, the stage, a tab and the path.
            blobs.insert(String(entry.dropFirst(7).prefix(while: \.isHexDigit)))
            let isSubmodule: Bool = entry.hasPrefix("160000")
            guard isSubmodule || entry.contains("\t.") || entry.contains("/.") else { continue }
            let path: Path = git.root.appending(String(entry.drop { $0 != "\t" }.dropFirst()))
            hidden.formUnion(path.lineage.filter { $0.name.hasPrefix(".") })
            if isSubmodule, path != git.root, path.resolved.gitRoot == path {
                await add(from: Git(root: path, environment: git.environment))
            }
        }
        let names: [String] = await git.files("--others", "--ignored", "--exclude-standard", "--directory") ?? []
        ignored.formUnion(names.map(git.root.appending))
    }

    /// Adds the repositories that have the paths. A user who names an ignored directory wants it read.
    mutating func add(around names: [String], environment: [String: String]) async {
        let paths: [Path] = names.map { Path(resolving: $0) }
        for case (let root?, let places) in Dictionary(grouping: paths, by: \.gitRoot) {
            let git = Git(root: root, environment: environment)
            await add(from: git)
            for place in places where place != root && place.isDirectory {
                guard await git.ignoresContent(of: place) else { continue }
                ignored = ignored.filter { $0 == place || !place.contains($0) }
            }
        }
    }

    /// Warns about each `.gitignore` that git has not read, since it is missing or does not accept the directory.
    func warnAboutPatterns(in directories: [Path]) {
        for root in Set(directories.map { $0.gitRoot ?? $0 }).subtracting(roots).sorted()
        where root.appending(".gitignore").isFile {
            LogOutput.writeLine(
                "warning: `git ls-files` does not work in \(root), so its .gitignore has no effect: "
                    + "set up git there, or exclude those paths in \(RepositorySettings.fileName)")
        }
    }

    /// Gives the previous tree, which git does not know, the hidden and the ignored paths of the current one.
    mutating func mirror(_ trees: Trees) {
        hidden.formUnion(hidden.filter(trees.current.contains).map(trees.previous(_:)))
        ignored.formUnion(ignored.filter(trees.current.contains).map(trees.previous(_:)))
    }

    /// Says why an entry of a directory is not read.
    func reasonToSkip(_ path: Path) -> SkippedFiles.Reason? {
        guard path.name.hasPrefix("."), !hidden.contains(path) else { return ignored.contains(path) ? .ignored : nil }
        return .hidden
    }

    /// Whether git has the bytes of a file, apart from its line endings. An edit or a filter changes them.
    func contains(_ file: Path) -> Bool {
        guard !blobs.isEmpty, file.isFile else { return false }
        let own: [String] = ids.known.withLock { $0[file] } ?? Self.ids(of: file)
        ids.known.withLock { $0[file] = own }
        return own.contains(where: blobs.contains)
    }

    /// A file that cannot be read has none.
    private static func ids(of file: Path) -> [String] {
        guard let bytes = try? Files.read(file.description) else { return [] }
        let forms: [[UInt8]] = [bytes] + (bytes.contains(0x0d) ? [bytes.replacing([0x0d, 0x0a], with: [0x0a])] : [])
        return forms.map { Array("blob \($0.count)\0".utf8) + $0 }.flatMap {
            [Hexadecimal.encode(SHA1.digest($0)), Hexadecimal.encode(SHA256.digest($0))]
        }
    }

    /// Returns a file that the rendering of a unit can read, and whose content git does not have.
    func untrackedInput(of unit: Unit, _ charts: LocalCharts) -> Path? {
        let all: [Chart] = unit.chart.map(charts.closure) ?? []
        var pending: [Path] = unit.inputs + unit.kustomizations.map(\.file)
        pending += all.contains(where: \.mayReadAnyFile) ? all.map(\.directory) : all.flatMap(\.standardParts)
        var seen: Set<Path> = []
        while let path = pending.popLast() {
            guard path.name != ".git", path.exists, seen.insert(path.resolved).inserted else { continue }
            guard charts.permissions.permitsReading(path) else { return path }
            pending += path.entries
            // A downloaded dependency is as public as the chart that names it.
            if !path.isDirectory, !Chart.isDownload(path), !contains(path) { return path }
        }
        return nil
    }
}
