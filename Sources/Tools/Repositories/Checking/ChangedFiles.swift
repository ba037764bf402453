import Manifests

/// Says whether a changed file leads to an object, for `validate --changed` and for `diff`.
struct ChangedFiles {
    enum Use: Equatable {
        case reachesObject
        /// Its unit is not rendered. `validate` reports an error, or checks the file as it is written.
        case inFailedUnit
        /// No unit reads it.
        case unused
        case withoutObject(reason: String, remedy: String? = nil)
    }

    private let repository: Repository
    private let units: [(unit: Unit, inputs: Set<Path>)]
    private let sources: Set<Path>
    private let unrenderedSources: Set<Path>

    static let remedy = "name the values that you deploy under charts in \(RepositorySettings.fileName)"
    static let unread = "no release or kustomization reads the file"
    static let unreadRemedy =
        "exclude it in \(RepositorySettings.fileName), or name it under charts there if it has values"
    private static let inputExtensions: Set<String> = ObjectFiles().extensions.union([
        "tpl", "tmpl", "gotmpl", "j2", "jinja", "jsonnet", "libsonnet", "cue", "k", "pkl", "dhall", "star", "env",
        "tgz",
    ])
    private static let inputNames: Set<String> = Set(
        Chart.lockNames + ["helmfile.lock", "Kustomization", ".sourceignore"])

    /// - Parameter selected: The units that count.
    init(in repository: Repository, for selected: [Unit]) {
        self.repository = repository
        units = selected.filter { $0.needsRendering && !$0.isUnavailable }.map { ($0, Set($0.inputs)) }
        func files(of units: [Unit]) -> Set<Path> {
            Set(Set(units.flatMap { $0.entries.map(\.file) }).map { Path(resolving: $0) })
        }
        sources = files(of: selected.filter(\.isAsApplied))
        unrenderedSources = files(of: selected.filter { !$0.isAsApplied })
    }

    /// Whether the name is that of a manifest, a values file, a template or a lock, also of another generator.
    static func mayBeInput(_ file: Path) -> Bool {
        inputNames.contains(file.name)
            || file.name.lowercased().split(separator: ".").dropFirst().contains {
                inputExtensions.contains(String($0))
            }
    }

    func readers(of file: Path) -> [Unit] {
        let includers: Set<Path> = repository.includers(of: file)
        return units.filter { includers.contains($0.unit.file) || $0.inputs.contains(file) }.map(\.unit)
    }

    func use(of file: Path) -> Use {
        if sources.contains(file) { return .reachesObject }
        if unrenderedSources.contains(file) { return .inFailedUnit }
        let users: [Unit] = readers(of: file)
        guard let first = users.first else { return .unused }
        if !file.exists || users.contains(where: { $0.hasErrors && !$0.isRendered }) { return .inFailedUnit }
        let title: String = first.title(repository.names)
        if !users.contains(where: \.isRendered) { return .withoutObject(reason: "\(title) is not rendered") }
        let charts: LocalCharts = repository.renderer.charts
        if users.allSatisfy({ $0.chart.map { charts.isArchived(file, in: $0) } == true }) {
            return .withoutObject(
                reason: "\(title) has a committed archive of this chart, which Helm renders instead",
                remedy: "run `helm dependency build` after each change of the chart")
        }
        if Chart.isTemplate(file), users.allSatisfy({ $0.chart != nil }) {
            return .withoutObject(reason: "no release has an object from this template", remedy: Self.remedy)
        }
        return users.allSatisfy(\.entries.isEmpty) ? .withoutObject(reason: "\(title) has no object") : .reachesObject
    }
}
