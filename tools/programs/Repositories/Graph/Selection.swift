import Manifests

/// Decides which units depend on changed files.
struct Selection {
    /// Nil if all units are selected.
    private let changed: [Path]?
    /// The kustomizations and charts that include a changed file.
    private let affected: Set<Path>

    init(_ changed: [Path]?, _ graphs: [IncludeGraph]) {
        self.changed = changed
        affected = changed.map { paths in Set(graphs.flatMap { $0.affected(by: paths) }) } ?? []
    }

    func has(_ file: Path) -> Bool { changed?.contains { $0.contains(file) } ?? true }

    func has(_ unit: Unit) -> Bool {
        guard let changed, !unit.isNamed, !affected.contains(unit.file), !has(unit.directory) else { return true }
        guard unit.needsRendering else {
            return changed.contains { $0.parent == unit.directory }
                || unit.files.contains { has(Path(resolving: $0.path)) }
        }
        // A hook gets only the new name of a file that has moved.
        return (unit.release?.files ?? []).contains { file in
            has(file) || !file.exists && changed.contains(where: file.nearestExisting.contains)
        }
    }
}
