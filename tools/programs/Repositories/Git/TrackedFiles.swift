/// The files that git stores as they are. Whoever reads the repository knows their values, so these may be printed.
struct TrackedFiles: Sendable {
    /// Also has the directories above the files.
    private var paths: Set<Substring> = []
    /// Set if the earlier version may be outside of git.
    var trees: Trees?

    /// Adds the files of a work tree.
    ///
    /// - Parameter place: The work tree, or a copy of it.
    mutating func add(from git: Git, at place: Path) async {
        // git-crypt and similar tools encrypt through a filter.
        for entry in await git.files("-v", "--recurse-submodules", "--", ":(attr:!filter)") {
            let file = "\(place)/\(String(decoding: entry.utf8.dropFirst(2), as: UTF8.self))"
            var path = Substring(file)
            while paths.insert(path).inserted, let slash = path.lastIndex(of: "/") { path = path[..<slash] }
            // With skip-worktree or assume-unchanged, git does not look at the content.
            if entry.first == "S" || entry.first?.isLowercase == true { paths.remove(file[...]) }
        }
    }

    /// Adds the files of the repositories that have the paths.
    mutating func add(around places: [String], environment: [String: String]) async {
        for root in Set(places.compactMap { Path(resolving: $0).gitRoot }) {
            await add(from: Git(root: root, environment: environment), at: root)
        }
    }

    func contains(_ path: Path) -> Bool { paths.contains(path.description[...]) }

    /// Whether a path or its current version is a part of the repository, which says nothing about its values.
    func knows(_ path: Path) -> Bool { contains(path) || trees.map { contains($0.current(path)) } == true }

    /// Returns a file that the rendering of a unit can read, and that git does not track.
    func untrackedInput(of unit: Unit, _ charts: LocalCharts) -> Path? {
        var inputs: [Path] = unit.inputs + unit.kustomizations.map(\.file)
        if let deployment = unit.deployment { inputs.append(deployment.file) }
        if let found = untracked(at: inputs).first { return found }
        let all: [Chart] = unit.chart.map(charts.closure) ?? []
        return untracked(at: all.map(\.directory)).first { file in
            !all.contains { $0.directory.contains(file) && !$0.hasStandardPart(file) }
                || all.contains(where: \.mayReadAnyFile)
        }
    }

    /// Follows links. A downloaded dependency is as public as the chart that names it.
    private func untracked(at places: [Path]) -> [Path] {
        var pending: [Path] = places
        var seen: Set<Path> = []
        var found: [Path] = []
        while let path = pending.popLast() {
            guard path.name != ".git", seen.insert(path).inserted else { continue }
            let real: Path = path.resolved
            if real != path {
                if contains(real) { pending.append(real) } else if real.exists { found.append(path) }
            } else if path.isDirectory {
                pending += path.entries
            } else if path.exists, !contains(path), !Chart.isDownload(path) {
                found.append(path)
            }
        }
        return found
    }
}
