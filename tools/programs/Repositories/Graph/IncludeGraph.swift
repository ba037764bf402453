import Manifests

/// What includes what in a repository.
struct IncludeGraph {
    struct Edge {
        enum Kind {
            /// Helm or kustomize reads the target to render the file.
            case input
            /// Flux or Argo CD deploys the target, from this repository or from another one.
            case deployment
            /// The target belongs to a test tool.
            case test
        }

        let kind: Kind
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

    /// Has the edges of kustomizations and charts. The others are known once the objects are read.
    init(_ layout: Layout) {
        kustomizations = layout.kustomizations
        for kustomization in kustomizations.values {
            let bases: [Path] = kustomization.children.map { layout.kustomizations[$0]?.file ?? $0 }
            let inputs: [Path] = (kustomization.inputs + kustomization.omittedInputs).map(\.resolved)
            add(.input, from: kustomization.file, to: bases + inputs)
        }
        for chart in layout.charts.all {
            let dependencies: [Path] = chart.dependencies.compactMap {
                layout.charts.source(of: $0, in: chart)?.file ?? chart.path(of: $0)
            }
            let linked: [Path] = chart.directory.allLinks.map(\.resolved)
            add(.input, from: chart.file, to: dependencies + linked)
            edges.append(Edge(kind: .input, file: chart.file, target: chart.directory, chart: chart))
        }
    }

    mutating func add(_ kind: Edge.Kind, from file: Path, to targets: [Path]) {
        edges += targets.map { Edge(kind: kind, file: file, target: $0) }
    }

    /// False for objects that a kustomization has yet to patch, or does not list, and for named files.
    func isApplied(_ unit: Unit) -> Bool {
        unit.needsRendering ? unit.isRendered : !unit.isNamed && kustomizations[unit.directory] == nil
    }

    func targets(of kind: Edge.Kind) -> Set<Path> { Set(edges.filter { $0.kind == kind }.map(\.target)) }

    /// Returns the kustomizations and charts that include changed paths, or may have included them before a move.
    func affected(by changed: [Path]) -> Set<Path> { includers(of: changed + dangling(.input, near: changed)) }

    /// Returns the paths with the kustomizations and charts that include them, directly or not.
    func includers(of paths: [Path]) -> Set<Path> {
        let inputs: [Edge] = edges.filter { $0.kind == .input }
        let includers: [Path: [Edge]] = Dictionary(grouping: inputs, by: \.target)
        var pending: [Path] = paths + inputs.filter { paths.contains(where: $0.depends) }.map(\.file)
        var affected: Set<Path> = []
        while let path = pending.popLast() {
            if affected.insert(path).inserted { pending += includers[path]?.map(\.file) ?? [] }
        }
        return affected
    }

    /// Returns the files that name a missing path near a changed one. A hook gets only the new name of what has moved.
    func dangling(_ kind: Edge.Kind, near changed: [Path]) -> [Path] {
        edges.filter {
            $0.kind == kind && !$0.target.exists && changed.contains(where: $0.target.nearestExisting.contains)
        }
        .map(\.file)
    }

    /// Returns those of the manifests and top kustomizations that the kustomization above them seems to forget.
    func unlisted(files: [Path], tops: [Unit]) -> [Unlisted] {
        let inputs: Set<Path> = targets(of: .input)
        let deployed: Set<Path> = targets(of: .deployment)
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
