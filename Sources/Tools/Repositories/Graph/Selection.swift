import Manifests

/// Decides which units depend on changed files.
struct Selection {
    /// Nil if all units are selected.
    private let changed: [Path]?
    /// The kustomizations and charts that include a changed file.
    private let affected: Set<Path>
    /// Those of them whose change is not confined to the objects of the changed templates.
    private let affectedThroughout: Set<Path>

    init(_ changed: [Path]?, _ graphs: [IncludeGraph]) {
        self.changed = changed
        affected = changed.map { paths in Set(graphs.flatMap { $0.affected(by: paths) }) } ?? []
        let others: [Path] = changed?.filter { !Chart.isTemplate($0) || $0.mentions("define ") } ?? []
        affectedThroughout = Set(graphs.flatMap { $0.includers(of: others) })
    }

    func has(_ file: Path) -> Bool { changed?.contains { $0.contains(file) } ?? true }

    func has(_ unit: Unit) -> Bool { has(unit, among: affected) }

    /// Whether any object of the unit may have changed, and not only those of a changed template.
    func hasAll(of unit: Unit) -> Bool { has(unit, among: unit.chart == nil ? affected : affectedThroughout) }

    private func has(_ unit: Unit, among affected: Set<Path>) -> Bool {
        guard let changed, !unit.isNamed, unit.isRemote || !affected.contains(unit.file), !has(unit.directory) else {
            return true
        }
        guard unit.needsRendering else {
            return changed.contains { $0.parent == unit.directory }
                || unit.files.contains { has(Path(resolving: $0.path)) }
        }
        if unit.isUnavailable {
            if affected.contains(where: { file in unit.inputs.contains { $0.contains(file) } }) { return true }
            return changed.contains { path in
                (!path.isFile || ChangedFiles.mayBeInput(path)) && unit.inputs.contains { $0.contains(path) }
            }
        }
        if unit.deployment != nil, unit.inputs.contains(where: { has($0) || affected.contains($0) }) { return true }
        return ((unit.release?.files ?? []) + (unit.deployment?.inputs ?? [])).contains {
            has($0) || $0.mayHaveMoved(toOneOf: changed)
        }
    }
}
