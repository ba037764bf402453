/// The files that git stores as they are. Whoever reads the repository knows their values, so these may be printed.
struct TrackedFiles: Sendable {
    /// Also has the directories above the files.
    private var paths: Set<Substring> = []

    /// Adds the files of a work tree.
    ///
    /// - Parameter place: The work tree, or a copy of it.
    mutating func add(from git: Git, at place: Path) async {
        // git-crypt and similar tools encrypt through a filter.
        for name in await git.files("--recurse-submodules", "--", ":(attr:!filter)") {
            var path = Substring("\(place)/\(name)")
            while paths.insert(path).inserted, let slash = path.lastIndex(of: "/") { path = path[..<slash] }
        }
    }

    /// Adds the files of the repositories that have the paths.
    mutating func add(around places: [String], environment: [String: String]) async {
        for root in Set(places.compactMap { Path(resolving: $0).gitRoot }) {
            await add(from: Git(root: root, environment: environment), at: root)
        }
    }

    func contains(_ path: Path) -> Bool { paths.contains(path.description[...]) }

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
