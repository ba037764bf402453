import Manifests
import OfflineValidation
import Wire

/// Renders units, and adds a unit for each deployment among their objects, until there are no more.
///
/// A unit of the layout is rendered last, and only if nothing deploys its files.
struct DeploymentSearch {
    /// A deployment below one unit of the layout. One that deploys itself leads to the same ones again.
    private struct Found: Hashable {
        let root: Unit.ID
        let definition: [Value]
    }

    private let written: WrittenObjects
    /// The units of the layout whose files are deployed.
    private(set) var replaced: Set<Unit.ID> = []
    /// The units of the layout whose deployments another unit leads to as well.
    private var repeated: Set<Unit.ID> = []
    private var all: [Unit]
    private let renderer: Renderer
    private let selection: Selection
    private let graph: IncludeGraph
    private let options: RepositoryCheck.Options
    private var found: Set<Found> = []
    private var ids: Set<Unit.ID> = []
    /// The units that were given to the renderer, or cannot be.
    private var attempted: Set<Unit.ID> = []
    /// The units whose deployments are all known.
    private var followed: Set<Unit.ID> = []
    /// The units whose text suggests deployments that can depend on the change.
    private var deployers: Set<Unit.ID> = []
    private var traits: [Path: ChartTraits] = [:]
    /// Of the changed objects that a HelmRelease can refer to.
    private let changedNames: [String]

    /// A chart can install itself under ever new names.
    private static let depthMax = 8
    private static let deploymentsMax = 20_000

    /// - Parameter files: All YAML and JSON files of the repository, other than templates.
    init(
        _ units: [Unit], files: [Path], renderer: Renderer, selection: Selection, graph: IncludeGraph,
        _ options: RepositoryCheck.Options
    ) {
        all = units
        written = WrittenObjects(files)
        self.renderer = renderer
        self.selection = selection
        self.graph = graph
        self.options = options
        let changed = WrittenObjects(options.changedPaths == nil ? [] : files.filter { selection.has($0) })
        changedNames = ["ConfigMap", "Secret", "HelmRepository", "OCIRepository"].flatMap(changed.all).map(
            \.identity.name)
        for unit in units { learn(unit) }
    }

    var units: [Unit] {
        // Defaults that do not render cannot be installed alone, so another release of the chart stands for them.
        let rendered = Set(all.filter(\.isRendered).map(\.file))
        return all.filter { isNeeded($0) && !($0.needsValues && rendered.contains($0.file)) }
    }

    mutating func run() async throws {
        try await follow { unit, deploys in deploys && unit.release?.isFallback != true }
        try await follow { unit, _ in unit.release?.isFallback != true }
        try await follow { _, deploys in deploys }
        try await follow { _, _ in true }
    }

    /// Selects and renders further units. Returns whether there were any.
    mutating func select(where isAffected: (Unit) -> Bool) async throws -> Bool {
        let indices: [Int] = all.indices.filter { !all[$0].isSelected && isNeeded(all[$0]) && isAffected(all[$0]) }
        guard !indices.isEmpty else { return false }
        for index in indices { all[index].isSelected = true }
        try await run()
        return true
    }

    private func isNeeded(_ unit: Unit) -> Bool {
        unit.ancestors.first.map { !repeated.contains($0) } ?? !replaced.contains(unit.id)
    }

    private mutating func learn(_ unit: Unit) {
        if let chart = unit.chart {
            if traits[chart.directory] == nil { traits[chart.directory] = ChartTraits(chart, renderer.charts) }
            if traits[chart.directory]?.deploys == true { deployers.insert(unit.id) }
        } else if unit.needsRendering {
            let deploys: Bool = unit.files.lazy.map { Path(resolving: $0.path) }.contains { file in
                Deployments.mayDeploy(file)
                    || changedNames.contains { file.mentions("helm.toolkit.fluxcd.io/v") && file.mentions($0) }
            }
            if deploys { deployers.insert(unit.id) }
        }
    }

    /// Renders the units that are due, and all that they lead to.
    private mutating func follow(_ isDue: (Unit, _ deploys: Bool) -> Bool) async throws {
        while true {
            try addDeployments()
            var charts: Set<Path> = []
            let needsKinds: Bool = all.contains { $0.isSelected && $0.manifests.contains(where: \.identity.isCustom) }
            let pending: [Int] = all.indices.filter { index in
                let unit: Unit = all[index]
                guard unit.needsRendering, isNeeded(unit) else { return false }
                let isFirst: Bool = charts.insert(unit.file).inserted
                return !attempted.contains(unit.id) && isWanted(unit, isFirstOfChart: isFirst, needsKinds: needsKinds)
                    && isDue(unit, deployers.contains(unit.id))
            }
            // A deployment may replace a unit of the layout, which then needs no rendering.
            let deployed: [Int] = pending.filter { all[$0].deployment != nil }
            let next: [Int] = deployed.isEmpty ? pending : deployed
            guard !next.isEmpty else { return }
            attempted.formUnion(next.map { all[$0].id })
            for (index, unit) in zip(next, try await renderer.rendered(next.map { all[$0] })) { all[index] = unit }
            if next.contains(where: { all[$0].isOutside && !all[$0].isRendered }) { findReplaced() }
        }
    }

    /// A unit that is not checked can still deploy others, define kinds, or set up namespaces.
    private func isWanted(_ unit: Unit, isFirstOfChart: Bool, needsKinds: Bool) -> Bool {
        if deployers.contains(unit.id) { return true }
        guard !unit.isOutside else {
            return unit.isSelected && unit.deployedFiles.contains(where: isNamed)
        }
        if unit.isSelected { return true }
        guard let chart = unit.chart, let traits = traits[chart.directory] else { return options.confirmsFindings }
        guard options.confirmsFindings else { return traits.definesKinds && isFirstOfChart && needsKinds }
        return traits.definesKinds || traits.hasDependencies && isFirstOfChart
    }

    private func isNamed(_ path: Path) -> Bool { renderer.names.directories.contains { $0.contains(path) } }

    private mutating func addDeployments() throws(RepositoryError) {
        let count: Int = found.count
        let parents: [Unit] = all.filter { unit in
            !followed.contains(unit.id) && !repeated.contains(unit.ancestors.first ?? unit.id) && graph.isApplied(unit)
                && unit.manifests.contains { Deployments.kinds.contains($0.identity.qualifiedKind) }
        }
        var byRoot: [Path: Deployments] = [:]
        for parent in parents {
            guard let limit = options.permissions.root(of: parent.directory) else { continue }
            // Without git, the named directory is the repository.
            let isWhole: Bool = options.permissions.repositories.contains(limit) || !limit.contains(renderer.names.base)
            let root: Path = isWhole ? limit : renderer.names.base
            let deployments: Deployments =
                byRoot[root]
                ?? Deployments(
                    root: root, GitRemotes(root: options.currentCheckout ?? root),
                    all.filter { root.contains($0.directory) }, written)
            byRoot[root] = deployments
            let above: [Manifest] = all.filter { parent.ancestors.contains($0.id) }.reversed().flatMap(\.manifests)
            let context = DeployedSource.Context(
                deployments: deployments, neighbors: parent.manifests + above, written: written, options: options)
            addDeployments(of: parent, context)
            guard found.count <= Self.deploymentsMax else {
                throw RepositoryError(
                    .invalidInput,
                    "\(parent.title(renderer.names)) leads to more than \(Self.deploymentsMax) deployments: exclude its path"
                )
            }
        }
        if found.count > count { findReplaced() }
    }

    private mutating func addDeployments(of parent: Unit, _ context: DeployedSource.Context) {
        followed.insert(parent.id)
        for manifest in parent.manifests where Deployments.kinds.contains(manifest.identity.qualifiedKind) {
            guard !options.settings.excludes(Path(resolving: manifest.origin.file), object: manifest.identity) else {
                continue
            }
            for (number, deployed) in DeployedSource.all(of: manifest, context).flatMap({ $0.enumerated() }) {
                add(deployed, number: number, declaredBy: manifest, in: parent)
            }
        }
    }

    private mutating func add(_ given: DeployedSource, number: Int, declaredBy manifest: Manifest, in parent: Unit) {
        var deployed: DeployedSource = given
        let key = Found(
            root: parent.ancestors.first ?? parent.id, definition: given.deployment.definition + [.int(Int64(number))])
        guard found.insert(key).inserted else { return }
        if parent.ancestors.count >= Self.depthMax {
            deployed.leaveOut("it is more than \(Self.depthMax) levels deep", at: "spec")
            deployed.source = .unavailable
        }
        let text = String(decoding: Value.list(key.definition).json, as: UTF8.self)
        if parent.unknownVariables.contains(where: { text.contains("${\($0)") }) {
            deployed.leaveOut("it has variables without a known value", at: "spec")
        }
        guard var unit = unit(for: deployed, number: number, in: parent), !options.settings.excludes(unit.file)
        else { return }
        // Objects of one name can be meant for different clusters.
        while !ids.insert(unit.id).inserted { unit.variant += "+" }
        learn(unit)
        unit.notes = deployed.findings.sorted { $0.severity == .warning && $1.severity == .error }.map { finding in
            let note = Verdict(file: manifest.origin.file, finding)
            var located: Verdict =
                parent.isRendered ? SourceMap(parent, renderer.names).located(note, of: manifest) : note
            located.unit = unit.title(renderer.names)
            return located
        }
        if unit.isUnavailable || unit.hasErrors { attempted.insert(unit.id) }
        if case .files = unit.source, unit.files.isEmpty { unit.isRendered = true }
        all.append(unit)
    }

    private func unit(for deployed: DeployedSource, number: Int, in parent: Unit) -> Unit? {
        guard let source = deployed.source else { return nil }
        let deployment: Deployment = deployed.deployment
        var unit = Unit(source: source, directory: deployed.directory)
        unit.deployment = deployment
        // The files of a plain directory are often alternatives.
        let start: Path = parent.needsRendering ? parent.directory : deployment.file
        let place: String = parent.deployment == nil ? start.relative(to: deployment.root) : ""
        unit.variant = "\(parent.variant) \(place) \(deployed.manifest.identity.title) \(number)"
        unit.ancestors = parent.ancestors + [parent.id]
        unit.owners = parent.owners + [deployed.manifest.identity]
        unit.privacy = parent.privacy ?? Privacy(ofFile: deployment.file, options)
        unit.deployer = parent.deployer ?? Unit.Deployer(path: start, values: parent.release?.values ?? [])
        if let chart = unit.chart {
            unit.files = all.first { $0.file == chart.file }?.files ?? []
            unit.deployedFiles =
                [chart.file] + chart.dependencies.compactMap { renderer.charts.source(of: $0, in: chart)?.file }
        } else {
            let files: [Path] = deployed.files.map(\.resolved) + unit.kustomizations.flatMap(\.resources)
            unit.files = files.map { InputFile(renderer.names[$0], isNamed: deployed.files.isEmpty) }
            unit.deployedFiles = files + unit.kustomizations.map(\.file)
        }
        unit.mayBeRedefined =
            selection.has(deployment.file) || deployed.spec["valuesFrom"] != nil && parent.isSelected
            || parent.needsRendering && (parent.mayBeRedefined || selection.hasAll(of: parent))
        unit.isSelected = selection.has(unit)
        unit.isOutside =
            parent.isOutside && !isNamed(deployment.file) && !isNamed(unit.directory)
            && !(unit.isRemote && unit.inputs.contains(where: isNamed))
        return unit
    }

    private mutating func findReplaced() {
        // A failure outside the named paths is not reported, so it must not hide deployments inside of them.
        let files = DeployedFiles(all.filter { !$0.isOutside || $0.isRendered || !attempted.contains($0.id) })
        let starts = Set(all.compactMap(\.ancestors.first))
        let roots: [Unit] = all.filter { starts.contains($0.id) }
        var others: Set<Unit.ID> = []
        // The second pass restores a unit that only a repeated one has led to.
        for root in roots + roots {
            let isRepeated: Bool = files.replace(root) { $0 != root.id && !others.contains($0) }
            if isRepeated { others.insert(root.id) } else { others.remove(root.id) }
        }
        repeated = others
        let needed: [Unit] = all.filter(isNeeded)
        let everywhere = DeployedFiles(needed)
        let named = DeployedFiles(needed.filter { !$0.isOutside })
        replaced = Set(all.filter { ($0.isOutside ? everywhere : named).replace($0) }.map(\.id))
    }
}
