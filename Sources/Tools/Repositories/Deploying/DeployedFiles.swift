/// The charts, kustomizations and manifests that deployments use. The layout's units of these files are not needed.
struct DeployedFiles {
    /// For each file, the units of the layout at which its deployments begin.
    private var roots: [Path: Set<Unit.ID>] = [:]

    init(_ units: [Unit]) {
        for unit in units {
            guard let root = unit.ancestors.first else { continue }
            for file in unit.deployedFiles { roots[file, default: []].insert(root) }
        }
    }

    func contains(_ file: Path) -> Bool { roots[file] != nil }

    /// Whether the deployments that begin at the accepted units have all objects of a unit of the layout.
    func replace(_ unit: Unit, from accepts: (Unit.ID) -> Bool = { _ in true }) -> Bool {
        guard !roots.isEmpty, unit.isFallback else { return false }
        let files: [Path] =
            unit.needsRendering ? [unit.file] : Set(unit.entries.map(\.file)).map { Path(resolving: $0) }
        return !files.isEmpty
            && files.allSatisfy { file in
                // A chart that installs itself still needs a start.
                roots[file]?.contains { accepts($0) && (unit.chart == nil || $0.directory != unit.directory) } == true
            }
    }
}
