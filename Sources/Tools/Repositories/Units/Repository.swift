import Manifests
import OfflineValidation
import Posix
import Wire

/// The units of files and directories, with their objects.
struct Repository {
    let names: PathNames
    private(set) var units: [Unit]
    /// The units outside the named paths that were searched for deployments.
    private(set) var outsideUnits: [Unit] = []
    let renderer: Renderer
    let excludedCount: Int
    private(set) var otherToolsCount = 0
    private(set) var reader = ObjectFiles()
    let graph: IncludeGraph
    /// The files that have objects, also those of other tools.
    private var objectFiles: Set<Path> = []
    private(set) var unlisted: [IncludeGraph.Unlisted] = []
    /// Findings that belong to no unit.
    private(set) var notes: [Verdict] = []
    /// The units of the layout whose files are deployed.
    private(set) var replaced: Set<Unit.ID> = []
    private let options: RepositoryCheck.Options
    private let layout: Layout
    /// Of the whole repository, also if only a part is named.
    private let wholeLayout: Layout
    private let wholeGraph: IncludeGraph?
    private let selection: Selection

    init(_ paths: [String], without others: [String], _ options: RepositoryCheck.Options) async throws {
        try self.init(unrendered: paths, without: others, options)
        var search: DeploymentSearch = try await search()
        while try await search.select(where: \.mayBeRedefined) {}
        try adopt(search)
        let included: [Unit] = includedUnits.filter { unit in
            selection.has(unit)
                && names.directories.contains { $0.contains(unit.directory) }
        }
        // What does not build alone is not applied alone.
        units += try await renderer.rendered(included).filter(\.isRendered)
    }

    /// Has the units of the layout, until it adopts the result of its search.
    init(unrendered paths: [String], without others: [String], _ options: RepositoryCheck.Options) throws {
        self.options = options
        names = PathNames(paths)
        layout = try Layout(paths, without: PathNames(others).directories, options)
        reader.skipped = layout.skipped
        excludedCount = layout.excludedCount
        units = layout.units
        graph = IncludeGraph(layout)
        notes = layout.outsideLinks.map {
            .notRendered(file: $0, "the link leads out of the repository", remedy: Permissions.outsideRemedy)
        }
        renderer = Renderer(layout, names: names, options)
        let surroundings: Surroundings? = try Surroundings(of: names, without: others, options)
        wholeLayout = surroundings?.layout ?? layout
        wholeGraph = surroundings?.graph
        selection = Selection(options.changedPaths, [graph] + (surroundings.map { [$0.graph] } ?? []))
        units += surroundings?.units ?? []
        for index in units.indices { units[index].isSelected = selection.has(units[index]) }
        try readUnits { !$0.needsRendering }
    }

    /// Finds the deployments, and renders the units that read a changed file.
    func search() async throws -> DeploymentSearch {
        var search = DeploymentSearch(
            units, files: wholeLayout.dataFiles, renderer: renderer, selection: selection, graph: graph, options)
        try await search.run()
        return search
    }

    mutating func adopt(_ search: DeploymentSearch) throws {
        // Files without objects keep their notes.
        notes += units.filter { search.replaced.contains($0.id) && !$0.isOutside }.flatMap(\.notes)
        units = search.units.filter { !$0.isOutside }
        outsideUnits = search.units.filter(\.isOutside)
        replaced = search.replaced
        let deployedFiles = DeployedFiles(units)
        restrictLoading()
        try readUnits { !$0.isAsApplied }
        for index in units.indices where !units[index].needsRendering && !units[index].isNamed {
            units[index].entries.removeAll { deployedFiles.contains(Path(resolving: $0.file)) }
        }
        let plain: [Manifest] = units.filter { !$0.needsRendering && !$0.isNamed }.flatMap(\.manifests)
        let files: [String] = Set(plain.filter { !OtherTools.lacksObjectFields($0) }.map(\.origin.file)).sorted()
        let deployed: [Path] = units.flatMap { unit in
            unit.deployment.map { $0.inputs + (unit.isRemote ? [] : [unit.directory]) } ?? []
        }
        unlisted = graph.unlisted(
            files: files.map { Path(resolving: $0) },
            tops: units.filter { $0.deployment == nil && !$0.kustomizations.isEmpty }, deployed: Set(deployed))
        objectFiles.formUnion(Set(units.flatMap { $0.entries.map(\.file) }).map { Path(resolving: $0) })
    }

    /// A unit for each kustomization that others include, and that no known deployment uses.
    var includedUnits: [Unit] {
        let tops: [Unit] = units.filter { $0.deployment == nil && $0.isRendered }
        var seen = Set(tops.map(\.file) + units.flatMap(\.deployedFiles))
        return tops.flatMap { $0.kustomizations.dropFirst() }.filter { one in
            !one.isComponent && !options.settings.excludes(one.file) && seen.insert(one.file).inserted
        }.map { one in
            let all: [Kustomization] = one.closure { layout.kustomizations[$0] }
            return Unit(
                source: .kustomization(all), directory: one.directory, variant: "kustomization", isIncluded: true)
        }
    }

    /// The invalid YAML and the repeated keys in the files without objects.
    var syntaxNotes: [Verdict] {
        ValuesFiles.notes(among: layout.dataFiles, units: units, names) {
            selection.has($0) && !objectFiles.contains($0) && options.permissions.permitsReading($0)
        }
    }

    /// The YAML files in the named directories that may have values or objects, and that no unit reads.
    var unreadFiles: [Path] {
        // A deployed directory has all its files, also those without objects.
        let inputs: [Path] = (units + outsideUnits).flatMap {
            ($0.release?.files ?? []) + ($0.deployment?.inputs ?? []) + $0.kustomizations.flatMap(\.inputs)
        }
        let used: Set<Path> = graph.inputs.union(wholeGraph?.inputs ?? []).union(objectFiles).union(inputs)
        return layout.dataFiles.filter { file in
            !used.contains(file) && selection.has(file) && names.directories.contains { $0.contains(file) }
                && ValuesFiles.mayBeUnread(file)
        }
    }

    /// Whether a deployment that is not rendered has patches that name a kind, and may deploy the files of a unit.
    func mayPatch(_ kind: String, of unit: Unit) -> Bool {
        (units + outsideUnits).contains { other in
            guard unit.deployment == nil, other.isUnavailable, let deployment = other.deployment,
                other.inputs.contains(where: { $0.contains(unit.directory) })
            else { return false }
            let text = String(decoding: Value.list(deployment.definition).json, as: UTF8.self)
            return text.contains("\"patches\"") && text.contains(kind)
        }
    }

    /// Returns why the values of a file of a unit are not printed, if they are not.
    func privacy(ofFile file: String, in unit: Unit) -> Privacy? {
        unit.needsRendering ? unit.privacy : Privacy(ofFile: Path(resolving: file), options)
    }

    /// The number of templates that no rendered release of their chart has output for.
    var templatesWithoutOutput: Int {
        let rendered: [Unit] = units.filter { $0.chart != nil && $0.isRendered }
        let sources = Set(rendered.flatMap { $0.entries.map(\.file) })
        let charts: [Path: [Unit]] = Dictionary(grouping: rendered.filter(\.isSelected), by: \.directory)
        return charts.values.flatMap { $0[0].chart?.templates ?? [] }.count {
            !sources.contains(names[$0]) && !options.settings.excludes($0)
        }
    }

    /// Returns the charts and kustomizations that read a file, also outside the named paths.
    func includers(of file: Path) -> Set<Path> {
        Chart.leavesUnread(file) ? [] : graph.includers(of: [file]).union(wholeGraph?.includers(of: [file]) ?? [])
    }

    /// A file is read once, and not at all if a unit has rendered it.
    private mutating func readUnits(where isDue: (Unit) -> Bool) throws {
        var covered = Set(units.filter(\.isRendered).flatMap { $0.files.map(\.path) })
        let unread: [Int] = units.indices.filter { isDue(units[$0]) }
        for index in unread.filter({ units[$0].isSelected }) + unread.filter({ !units[$0].isSelected }) {
            for file in units[index].files where units[index].isNamed || covered.insert(file.path).inserted {
                try read(file, into: index)
            }
        }
    }

    private mutating func restrictLoading() {
        let flux: [Unit] = (units + outsideUnits).filter(\.isOfFlux)
        let found: [[Verdict]] = units.map { $0.isSelected ? LoadRestrictions.notes(about: $0, flux: flux, names) : [] }
        guard !found.allSatisfy(\.isEmpty) else { return }
        let files: [Path] = wholeLayout.dataFiles + wholeLayout.charts.all.flatMap(\.templates)
        guard !files.contains(where: { $0.mentions(LoadRestrictions.flag) }) else { return }
        for index in units.indices { units[index].notes.insert(contentsOf: found[index], at: 0) }
    }

    private mutating func read(_ file: InputFile, into index: Int) throws {
        let isStream: Bool = file.path == "-" || !Files.isFile(file.path)
        let skipsOthers: Bool = !units[index].isNamed || options.ignoresNonManifests
        guard units[index].isNamed || !Path(resolving: file.path).isEncrypted else {
            guard !units[index].needsRendering else { return }
            return units[index].notes.append(
                .notRendered(file: file.name, "the file is encrypted", remedy: "run `git-crypt unlock`"))
        }
        var input: InputFile = file
        if file.path == "-" { input.name = "<stdin>" }
        if units[index].isNamed, skipsOthers, !isStream { input.isNamed = false }
        var entries: [ManifestReader.Entry] = []
        try reader.read(input) { entries.append($0) }
        if entries.contains(where: { $0.manifest != nil }) { objectFiles.insert(Path(resolving: file.path)) }
        if skipsOthers { removeOtherTools(from: &entries) }
        if isStream, entries.isEmpty, !options.allowsEmptyStreams {
            throw RepositoryError(
                .invalidInput, "there is no object in \(file.name): check the command that writes to it")
        }
        if skipsOthers, !isStream, units[index].isSelected, !units[index].needsRendering,
            let note = Verdict.template(file, entries)
        {
            units[index].notes.append(note)
        } else {
            units[index].entries += entries
        }
    }

    private mutating func removeOtherTools(from entries: inout [ManifestReader.Entry]) {
        let count: Int = entries.count
        // kubectl fails on a file that has an object and a document that is none.
        let hasObject: Bool = entries.contains { $0.manifest.map(OtherTools.owns(_:)) == false }
        entries.removeAll { OtherTools.owns(entry: $0) && ($0.manifest != nil || !hasObject) }
        otherToolsCount += count - entries.count
    }
}
