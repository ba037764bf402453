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
    private(set) var graph: IncludeGraph
    /// By the root of each repository.
    private var deployments: [Path: Deployments] = [:]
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

    /// Larger files without objects are data, whose syntax is not checked.
    private static let otherFileBytesMax = 64 * 1024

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
        reader.skipsIgnored = true
        layout = try Layout(paths, without: PathNames(others).directories, reader: &reader, options)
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
        removeTestFiles()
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
        restrictLoading(in: wholeLayout)
        try readUnits { !$0.isAsApplied }
        let remoteValues = Set(units.filter(\.isRemote).flatMap { $0.release?.values ?? [] })
        for index in units.indices where !units[index].needsRendering && !units[index].isNamed {
            units[index].entries.removeAll { deployedFiles.contains(Path(resolving: $0.file)) }
            // Their syntax is not only a warning.
            units[index].notes.removeAll { remoteValues.contains(Path(resolving: $0.origin.file)) }
        }
        followDeployments(search.written)
        notes += ValuesFiles.notes(in: layout, units: units, deployed: remoteValues, selection, names, options)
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

    /// The values files in the named directories that no release and no kustomization names.
    var unusedValues: Set<Path> {
        let all: [Unit] = units + outsideUnits
        let sources: [Path] = Set(all.flatMap { $0.entries.map(\.file) }).map { Path(resolving: $0) }
        let used: Set<Path> = graph.targets(of: .input).union(graph.targets(of: .test))
            .union(wholeGraph?.targets(of: .input) ?? []).union(all.flatMap(\.inputs) + sources)
        let others: [Path] = layout.dataFiles.filter { file in
            !used.contains(file) && names.directories.contains { $0.contains(file) }
        }
        return Set(ValuesFiles.find(among: others, for: wholeLayout.charts.all))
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

    /// Nil for objects that are not applied as they are.
    func deployments(of unit: Unit) -> Deployments? {
        graph.isApplied(unit) && !unit.isIncluded
            ? options.permissions.root(of: unit.directory).flatMap { deployments[$0] } : nil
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

    private mutating func restrictLoading(in layout: Layout) {
        var restrictions: [Path: LoadRestrictions] = [:]
        for (index, unit) in units.enumerated() where unit.isSelected && !unit.isOutside {
            guard unit.kustomizations.contains(where: { !LoadRestrictions.outsideFiles(of: $0).isEmpty }),
                let root = options.permissions.root(of: unit.directory)
            else { continue }
            let found: LoadRestrictions =
                restrictions[root]
                ?? LoadRestrictions(root: root, files: layout.dataFiles + layout.charts.all.flatMap(\.templates))
            restrictions[root] = found
            units[index].notes.insert(contentsOf: found.notes(about: unit, names), at: 0)
        }
    }

    private mutating func removeTestFiles() {
        let owned: Set<Path> = graph.targets(of: .test)
        for (index, unit) in units.enumerated() where !unit.needsRendering && !unit.isNamed {
            let files: [InputFile] = unit.files.filter { file in
                let path = Path(resolving: file.path)
                return owned.contains(path) || TestFiles.isAssertion(path)
            }
            units[index].entries.removeAll { [base = names.base] entry in
                files.contains { $0.name == entry.file }
                    || entry.manifest.map { TestFiles.isResponse($0, below: base) } == true
            }
            otherToolsCount += unit.entries.count - units[index].entries.count
        }
    }

    /// Completes the graph with the paths in the objects.
    private mutating func followDeployments(_ written: WrittenObjects) {
        deployments = Deployments.byRoot(of: units + outsideUnits, written, options.permissions, base: names.base)
        for unit in units where !unit.isNamed {
            guard let found = options.permissions.root(of: unit.directory).flatMap({ deployments[$0] }) else {
                continue
            }
            for manifest in unit.manifests where manifest.identity.isCustom {
                let paths: [Path] = found.paths(of: manifest) + found.missingCharts(of: manifest).map(\.file)
                if !paths.isEmpty { graph.add(.deployment, from: Path(resolving: manifest.origin.file), to: paths) }
            }
        }
        let plain: [Manifest] = units.filter { !$0.needsRendering && !$0.isNamed }.flatMap(\.manifests)
        let files: [String] = Set(plain.filter { !OtherTools.lacksObjectFields($0) }.map(\.origin.file)).sorted()
        unlisted = graph.unlisted(
            files: files.map { Path(resolving: $0) },
            tops: units.filter { $0.deployment == nil && !$0.kustomizations.isEmpty })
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
        if skipsOthers { removeOtherTools(from: &entries) }
        if isStream, entries.isEmpty, !options.allowsEmptyStreams {
            throw RepositoryError(
                .invalidInput, "there is no object in \(file.name): check the command that writes to it")
        }
        if skipsOthers, !isStream, units[index].isSelected, !units[index].needsRendering,
            let note = noteAboutSyntax(of: file, entries)
        {
            units[index].notes.append(note)
        } else {
            units[index].entries += entries
        }
    }

    private mutating func removeOtherTools(from entries: inout [ManifestReader.Entry]) {
        for manifest in entries.compactMap(\.manifest) {
            let files: [Path] = TestFiles.named(by: manifest)
            if !files.isEmpty { graph.add(.test, from: Path(resolving: manifest.origin.file), to: files) }
        }
        let count: Int = entries.count
        // kubectl fails on a file that has an object and a document that is none.
        let hasObject: Bool = entries.contains { $0.manifest.map(OtherTools.owns(_:)) == false }
        entries.removeAll { OtherTools.owns(entry: $0) && ($0.manifest != nil || !hasObject) }
        otherToolsCount += count - entries.count
    }

    /// Returns what replaces the entries of a template, or of a YAML file that is too broken to show objects.
    private func noteAboutSyntax(of file: InputFile, _ entries: [ManifestReader.Entry]) -> Verdict? {
        // The reader has reported files that cannot be read, so the reads below fail only for large ones.
        if let note = Verdict.template(file, entries) { return note }
        let path = Path(resolving: file.path)
        guard entries.isEmpty, path.isYAML, !ValuesFiles.has(path),
            let bytes = (try? Files.read(file.path, bytesMax: Self.otherFileBytesMax)).map(Documents.utf8)
        else { return nil }
        do throws(ConfigurationFile.Problem) { _ = try ConfigurationFile(whole: bytes) } catch {
            if !TemplateText.explainsSyntaxError(in: bytes) { return .syntax(file: file.name, error, .warning) }
        }
        return nil
    }
}
