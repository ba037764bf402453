import Manifests
import OfflineValidation
import Wire

/// Renders units, and adds a unit for each release that their objects install, until there are no more.
///
/// The defaults of a chart are rendered last, and only if nothing deploys the chart.
struct ReleaseSearch {
    /// A release below one unit that nothing deploys. A chart that installs itself leads to the same ones again.
    private struct Found: Hashable {
        let root: Unit.ID
        let release: Release
    }

    private(set) var units: [Unit]
    private let renderer: Renderer
    private let selection: Selection
    private let graph: IncludeGraph
    private let options: RepositoryCheck.Options
    private var found: Set<Found> = []
    /// The units that were given to the renderer, or cannot be.
    private var attempted: Set<Unit.ID> = []
    /// The releases whose Application or HelmRelease may have changed.
    private var redefined: Set<Unit.ID> = []
    private var traits: [Path: ChartTraits] = [:]
    /// What Flux and Argo CD deploy, also from other revisions or with generators.
    private var deployedPaths: Set<Path> = []

    /// A chart can install itself under ever new names.
    private static let depthMax = 8
    private static let releasesMax = 20_000

    init(
        _ units: [Unit], renderer: Renderer, selection: Selection, graph: IncludeGraph,
        _ options: RepositoryCheck.Options
    ) {
        self.units = units
        self.renderer = renderer
        self.selection = selection
        self.graph = graph
        self.options = options
    }

    mutating func run() async throws {
        for chart in units.compactMap(\.chart) { learn(chart) }
        try await follow { unit, _ in unit.release?.isFallback != true }
        try await follow { _, traits in traits?.deploys == true }
        doubtDefaults()
        try await follow { _, _ in true }
        // A chart that asks for values is checked if one of its other releases has them.
        let rendered = Set(units.filter(\.isRendered).map(\.file))
        units.removeAll { $0.needsValues && rendered.contains($0.file) }
    }

    private mutating func learn(_ chart: Chart) {
        if traits[chart.directory] == nil { traits[chart.directory] = ChartTraits(chart, renderer.charts) }
    }

    /// Renders the units that are due, and all releases that they lead to.
    private mutating func follow(_ isDue: (Unit, ChartTraits?) -> Bool) async throws {
        repeat {
            var charts: Set<Path> = []
            let pending: [Int] = units.indices.filter { index in
                let unit: Unit = units[index]
                guard unit.needsRendering else { return false }
                let isFirst: Bool = charts.insert(unit.file).inserted
                return !attempted.contains(unit.id) && isWanted(unit, isFirstOfChart: isFirst)
                    && (unit.release?.isDeployment == true || isDue(unit, unit.chart.flatMap { traits[$0.directory] }))
            }
            attempted.formUnion(pending.map { units[$0].id })
            for (index, unit) in zip(pending, try await renderer.rendered(pending.map { units[$0] })) {
                units[index] = unit
            }
        } while try addReleases()
    }

    /// A unit that is not checked can still install charts, define kinds, set up namespaces, or patch other objects.
    private func isWanted(_ unit: Unit, isFirstOfChart: Bool) -> Bool {
        let isNamed: Bool = !unit.isOutside
        if isNamed, unit.isSelected { return true }
        guard let chart = unit.chart, let traits = traits[chart.directory] else {
            return isNamed && options.confirmsFindings
                || !traits.isEmpty && unit.files.contains { Deployments.mayInstallCharts(Path(resolving: $0.path)) }
        }
        if traits.deploys { return true }
        guard isNamed else { return false }
        guard options.confirmsFindings else { return traits.definesKinds && isFirstOfChart }
        return traits.definesKinds || traits.patchesObjects || traits.hasDependencies && isFirstOfChart
    }

    /// Returns whether there are new ones.
    private mutating func addReleases() throws(RepositoryError) -> Bool {
        let count: Int = found.count
        let all: [Path: Deployments] = Deployments.byRoot(of: units, options.permissions, base: renderer.names.base)
        for parent in units where parent.ancestors.count < Self.depthMax && graph.isApplied(parent) {
            guard let deployments = options.permissions.root(of: parent.directory).flatMap({ all[$0] }) else {
                continue
            }
            let manifests: [Manifest] = parent.manifests
            for manifest in manifests where manifest.identity.isCustom {
                deployedPaths.formUnion(deployments.paths(of: manifest))
                let releases: [DeployedRelease] = DeployedRelease.all(of: manifest, among: manifests, deployments)
                for (index, deployed) in releases.enumerated() { add(deployed, number: index, of: parent) }
            }
            guard found.count <= Self.releasesMax else {
                throw RepositoryError(
                    .invalidInput,
                    "\(parent.title(renderer.names)) leads to more than \(Self.releasesMax) releases: exclude its path")
            }
        }
        removeReplacedFallbacks()
        return found.count > count
    }

    private mutating func add(_ deployed: DeployedRelease, number: Int, of parent: Unit) {
        let release: Release = deployed.release
        let manifest: Manifest = deployed.manifest
        guard found.insert(Found(root: parent.ancestors.first ?? parent.id, release: release)).inserted,
            let chart = Chart(in: release.chart, options.permissions), !options.settings.excludes(chart.file),
            !options.settings.excludes(Path(resolving: manifest.origin.file), object: manifest.identity)
        else { return }
        learn(chart)
        let file = Path(resolving: manifest.origin.file)
        var unit = Unit(source: .chart(chart, release), directory: chart.directory)
        // The files of a plain directory are often alternatives.
        let source: Path = parent.needsRendering ? parent.directory : file
        let object: ObjectIdentity = manifest.identity
        unit.variant =
            "\(parent.variant) \(source.relative(to: deployed.deployments.root)) "
            + "\(object.kind) \(object.namespace)/\(object.name) \(number)"
        unit.ancestors = parent.ancestors + [parent.id]
        unit.deployer = parent.deployer ?? Unit.Deployer(path: source, values: parent.release?.values ?? [])
        unit.files = units.first { $0.file == chart.file }?.files ?? []
        let mayDiffer: Bool =
            manifest.outline?["spec"]?["valuesFrom"] != nil
            ? parent.isSelected
            : selection.has(file)
                || parent.needsRendering && (redefined.contains(parent.id) || selection.hasAll(of: parent))
        if mayDiffer { redefined.insert(unit.id) }
        unit.isSelected = mayDiffer || selection.has(unit)
        unit.isOutside = !renderer.names.directories.contains { $0.contains(chart.directory) }
        if !deployed.problems.isEmpty {
            attempted.insert(unit.id)
            unit.isOutside = unit.isOutside && parent.isOutside
            var verdict = Verdict(origin: manifest.origin, identity: nil, findings: deployed.problems)
            if parent.isRendered { verdict = SourceMap(parent, renderer.names).located(verdict, of: manifest) }
            unit.notes = [verdict]
        }
        units.append(unit)
    }

    /// Also removes what only such a unit has deployed. A chart that installs itself still needs a start.
    private mutating func removeReplacedFallbacks() {
        guard !found.isEmpty else { return }
        for fallback in units where fallback.release?.isFallback == true {
            let isReplaced: Bool = units.contains { unit in
                guard let root = unit.ancestors.first, root.directory != fallback.directory else { return false }
                return unit.directory == fallback.directory
                    || traits[unit.directory]?.dependencies.contains(fallback.directory) == true
            }
            if isReplaced { units.removeAll { $0.id == fallback.id || $0.ancestors.first == fallback.id } }
        }
    }

    /// Marks the defaults of charts that are evidently deployed with other values, in a way that is not known.
    private mutating func doubtDefaults() {
        for (index, unit) in units.enumerated() {
            guard case .chart(let chart, var release) = unit.source, release.origin == .defaults else { continue }
            release.mayLackValues =
                !chart.otherValues.isEmpty && (!found.isEmpty || deployedPaths.contains(chart.directory))
            units[index].source = .chart(chart, release)
        }
    }
}
