/// What a repository may make Martlet, helm and kustomize do.
package struct Permissions: Sendable {
    package var network = false
    package var plugins = false
    /// Whether the kernel can confine helm and kustomize.
    var hasSandbox: Bool = RenderSandbox.isAvailable
    /// The directories whose files may be read, since a finding can quote them.
    private(set) var roots: [Path] = []

    /// The roots that are git repositories, or copies of one.
    private(set) var repositories: Set<Path> = []

    static let outsideRemedy = "move it into the repository, or name its directory on the command line"
    static let downloadRemedy = "--allow-network downloads it"

    /// Permits the git repositories of directories. Without one, permits the working directory if it is above them.
    mutating func permitReading(around directories: [Path]) {
        let current = Path(resolving: ".")
        for directory in directories {
            let isBelowCurrent: Bool = current.contains(directory) && !current.components.isEmpty
            let root: Path = directory.gitRoot ?? (isBelowCurrent ? current : directory)
            if !roots.contains(root) { roots.append(root) }
            if directory.gitRoot != nil { repositories.insert(root) }
        }
    }

    /// Permits the earlier version of a root, which may be inside of it.
    mutating func permitCopy(_ trees: Trees) {
        roots = [trees.previous] + roots.filter { $0 != trees.previous }
        if repositories.contains(trees.current) { repositories.insert(trees.previous) }
    }

    func root(of path: Path) -> Path? { roots.first { $0.contains(path) } }

    func permitsReading(_ path: Path) -> Bool {
        // The result must not tell whether a path behind a link exists.
        let real: Path = path.nearestExisting.resolved
        // A CI system may keep its token in `.git/config`.
        return roots.contains { $0.contains(real) && !real.components[$0.components.count...].contains(".git") }
    }
}
