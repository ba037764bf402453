import Manifests

/// What includes what in a repository.
struct IncludeGraph {
    /// Helm or kustomize reads the target to render the file.
    private struct Edge {
        let file: Path
        let target: Path
        /// Is set if the target is the directory of this chart.
        var chart: Chart?

        func depends(on path: Path) -> Bool {
            path.contains(target) || target.contains(path) && chart?.ignores(path) != true
        }
    }

    /// A manifest, or the kustomization of a subdirectory, that nothing includes.
    struct Unlisted {
        let file: Path
        /// What the kustomization would have to list.
        let path: Path
        let kustomization: Kustomization
    }

    private var edges: [Edge] = []
    private let kustomizations: [Path: Kustomization]
    /// What the kustomizations and charts read.
    let inputs: Set<Path>

    init(_ layout: Layout) {
        kustomizations = layout.kustomizations
        for kustomization in kustomizations.values {
            let bases: [Path] = kustomization.children.map { layout.kustomizations[$0]?.file ?? $0 }
            let files: [Path] = (kustomization.inputs + kustomization.omittedInputs).map(\.resolved)
            edges += (bases + files).map { Edge(file: kustomization.file, target: $0) }
        }
        for chart in layout.charts.all {
            let dependencies: [Path] = chart.dependencies.compactMap {
                layout.charts.source(of: $0, in: chart)?.file ?? chart.path(of: $0)
            }
            edges += (dependencies + chart.directory.allLinks.map(\.resolved)).map {
                Edge(file: chart.file, target: $0)
            }
            edges.append(Edge(file: chart.file, target: chart.directory, chart: chart))
        }
        inputs = Set(edges.map(\.target))
    }

    /// False for objects that a kustomization has yet to patch, or does not list, and for named files.
    func isApplied(_ unit: Unit) -> Bool {
        unit.needsRendering ? unit.isRendered : !unit.isNamed && kustomizations[unit.directory] == nil
    }

    func isBelowKustomization(_ file: Path) -> Bool { file.lineage.contains { kustomizations[$0] != nil } }

    /// Returns the kustomizations and charts that include changed paths, or may have included them before a move.
    func affected(by changed: [Path]) -> Set<Path> {
        includers(of: changed + edges.filter { $0.target.mayHaveMoved(toOneOf: changed) }.map(\.file))
    }

    /// Returns the paths with the kustomizations and charts that include them, directly or not.
    func includers(of paths: [Path]) -> Set<Path> {
        let includers: [Path: [Edge]] = Dictionary(grouping: edges, by: \.target)
        var pending: [Path] = paths + edges.filter { paths.contains(where: $0.depends) }.map(\.file)
        var affected: Set<Path> = []
        while let path = pending.popLast() {
            if affected.insert(path).inserted { pending += includers[path]?.map(\.file) ?? [] }
        }
        return affected
    }

    /// Returns those of the manifests and top kustomizations that the kustomization above them seems to forget.
    ///
    /// - Parameter deployed: The paths that Flux and Argo CD deploy.
    func unlisted(files: [Path], tops: [Unit], deployed: Set<Path>) -> [Unlisted] {
        func owner(of path: Path) -> Kustomization? {
            for directory in path.lineage {
                if directory != path, let found = kustomizations[directory] {
                    return found.problem == nil ? found : nil
                }
                if inputs.contains(directory) || deployed.contains(directory) { return nil }
            }
            return nil
        }
        var found: [Unlisted] = []
        for file in files {
            guard let owner = owner(of: file) else { continue }
            // A subdirectory counts if the kustomization lists its other files, or the same file of its siblings.
            let isExpected: Bool =
                file.parent == owner.directory
                || owner.resources.contains {
                    $0.parent == file.parent || $0.name == file.name && $0.parent.parent == file.parent.parent
                }
            if isExpected { found.append(Unlisted(file: file, path: file, kustomization: owner)) }
        }
        // Where most files are not listed, they are examples or alternatives.
        let counts: [Path: Int] = Dictionary(grouping: found, by: \.kustomization.file).mapValues(\.count)
        found.removeAll { counts[$0.kustomization.file, default: 0] > max(3, $0.kustomization.references.count) }
        for top in tops where !top.kustomizations[0].isComponent {
            guard let owner = owner(of: top.directory),
                owner.children.contains(where: { $0.parent == top.directory.parent }),
                // An overlay is an alternative to what it builds on.
                !top.kustomizations.contains(where: { $0.file == owner.file || owner.children.contains($0.directory) })
            else { continue }
            found.append(Unlisted(file: top.file, path: top.directory, kustomization: owner))
        }
        return found
    }
}
