import FoundationEssentials
import Manifests
import OfflineValidation
import Posix
import Wire

/// The units of files and directories, with their objects.
struct Repository {
    let names: PathNames
    private(set) var units: [Unit]
    let excludedCount: Int
    private(set) var otherToolsCount = 0
    private(set) var encryptedCount = 0
    private(set) var reader = ObjectFiles()
    private(set) var graph: IncludeGraph
    /// By the root of each repository.
    private var deployments: [Path: Deployments] = [:]
    private(set) var unlisted: [IncludeGraph.Unlisted] = []
    /// Findings that belong to no unit.
    private(set) var notes: [Verdict] = []
    private let options: RepositoryCheck.Options

    /// Larger files without objects are data, whose syntax is not checked.
    private static let otherFileBytesMax = 64 * 1024

    init(_ paths: [String], without others: [String], _ options: RepositoryCheck.Options) async throws {
        self.options = options
        names = PathNames(paths)
        reader.skipsIgnored = true
        let layout = try Layout(
            paths, without: PathNames(others).directories, reader: &reader, options.settings, options.permissions)
        excludedCount = layout.excludedCount
        units = layout.units
        graph = IncludeGraph(layout)
        notes = layout.outsideLinks.map {
            .notRendered(file: $0, "the link leads out of the repository", remedy: Permissions.outsideRemedy)
        }
        if let changed = options.changedPaths { select(changed) }
        try await render(layout)
        var covered = Set(units.filter(\.isRendered).flatMap { $0.files.map(\.path) })
        let unread: [Int] = units.indices.filter { !units[$0].isRendered }
        for index in unread.filter({ units[$0].isSelected }) + unread.filter({ !units[$0].isSelected }) {
            for file in units[index].files where units[index].isNamed || covered.insert(file.path).inserted {
                try read(file, into: index)
            }
        }
        removeTestFiles()
        followDeployments()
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

    /// Nil for objects that are not applied as they are: those that a kustomization patches, or does not list.
    func deployments(of unit: Unit) -> Deployments? {
        let isPlain: Bool = !unit.isNamed && !unit.needsRendering && !graph.hasKustomization(in: unit.directory)
        guard unit.isRendered || isPlain else { return nil }
        return options.permissions.root(of: unit.directory).flatMap { deployments[$0] }
    }

    private mutating func select(_ changed: [Path]) {
        let affected: Set<Path> = graph.affected(by: changed)
        for (index, unit) in units.enumerated() {
            units[index].isSelected =
                affected.contains(unit.file)
                || changed.contains {
                    $0.contains(unit.directory) || !unit.needsRendering && $0.parent == unit.directory
                }
        }
    }

    private mutating func removeTestFiles() {
        let owned: Set<Path> = graph.targets(of: .test)
        for (index, unit) in units.enumerated() where !unit.needsRendering && !unit.isNamed {
            let files: [InputFile] = unit.files.filter { file in
                let path = Path(resolving: file.path)
                return owned.contains(path) || TestFiles.isAssertion(path)
            }
            units[index].entries.removeAll { entry in files.contains { $0.name == entry.file } }
            otherToolsCount += unit.entries.count - units[index].entries.count
        }
    }

    /// Completes the graph with the paths in the objects.
    private mutating func followDeployments() {
        for root in options.permissions.roots {
            let manifests: [Manifest] = units.filter { !$0.isNamed && root.contains($0.directory) }
                .flatMap(\.manifests).filter { $0.identity.isCustom }
            let found = Deployments(manifests, root: root)
            deployments[root] = found
            for manifest in manifests {
                let paths: [Path] = found.paths(of: manifest)
                if !paths.isEmpty { graph.add(.deployment, from: Path(resolving: manifest.origin.file), to: paths) }
            }
        }
        let plain: [Manifest] = units.filter { !$0.needsRendering && !$0.isNamed }.flatMap(\.manifests)
        let files: [String] = Set(plain.filter { !OtherTools.lacksObjectFields($0) }.map(\.origin.file)).sorted()
        unlisted = graph.unlisted(
            files: files.map { Path(resolving: $0) }, tops: units.filter { !$0.kustomizations.isEmpty })
    }

    /// A unit that is not checked can still define kinds, set up namespaces, or patch the objects of others.
    private func isWanted(_ unit: Unit) -> Bool {
        guard !unit.isSelected else { return unit.needsRendering }
        guard let chart = unit.chart else { return unit.needsRendering && options.confirmsFindings }
        let templates: [Path] = chart.templates
        let definesKinds: Bool = templates.contains { $0.mentions("CustomResourceDefinition") }
        guard options.confirmsFindings else { return definesKinds && unit.variant == "0" }
        return definesKinds || templates.contains { $0.mentions("fluxcd.io/", "argoproj.io/") }
            || unit.variant == "0" && (!chart.dependencies.isEmpty || chart.directory.appending("charts").exists)
    }

    private mutating func render(_ layout: Layout) async throws {
        let wanted: [Int] = units.indices.filter { isWanted(units[$0]) }
        guard !wanted.isEmpty else { return }
        try await render(wanted, with: Renderer(layout, names: names, options))
        // A chart that asks for values is checked if one of its other releases has them.
        let rendered = Set(units.filter(\.isRendered).map(\.file))
        units.removeAll { $0.needsValues && rendered.contains($0.file) }
    }

    private mutating func render(_ wanted: [Int], with renderer: Renderer) async throws {
        let progress = ProgressBar(total: wanted.count, unit: "charts and kustomizations rendered")
        defer { progress.clear() }
        try await withThrowingTaskGroup(of: (Int, Unit).self) { group in
            var pending: ArraySlice<Int> = wanted[...]
            var idle: Int = min(8, ProcessInfo.processInfo.activeProcessorCount)
            while true {
                while idle > 0, let index = pending.popFirst() {
                    let unit: Unit = units[index]
                    group.addTask { (index, try await renderer.rendered(unit)) }
                    idle -= 1
                }
                guard let (index, unit) = try await group.next() else { return }
                units[index] = unit
                idle += 1
                progress.advance(by: 1)
            }
        }
    }

    private mutating func read(_ file: InputFile, into index: Int) throws {
        let isStream: Bool = file.path == "-" || !Files.isFile(file.path)
        let skipsOthers: Bool = !units[index].isNamed || options.ignoresNonManifests
        guard units[index].isNamed || !Path(resolving: file.path).isEncrypted else { return encryptedCount += 1 }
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
        entries.removeAll { entry in
            switch entry {
            case .success(let manifest): OtherTools.owns(manifest)
            case .failure(let problem): if case .foreign = problem.cause { true } else { false }
            }
        }
        otherToolsCount += count - entries.count
    }

    /// Returns what replaces the entries of a template, or of a YAML file that is too broken to show objects.
    private func noteAboutSyntax(of file: InputFile, _ entries: [ManifestReader.Entry]) -> Verdict? {
        // The reader has reported files that cannot be read, so the reads below fail only for large ones.
        for case .failure(let problem) in entries {
            guard case .syntax = problem.cause else { continue }
            guard let bytes = try? Path(resolving: file.path).read(), TemplateText.explainsSyntaxError(in: bytes)
            else { return nil }
            return .notRendered(
                file: file.name, line: problem.origin.line ?? 1, "the file is a template",
                remedy: "pipe its rendered form into this command")
        }
        guard entries.isEmpty, file.path.hasSuffix(".yaml") || file.path.hasSuffix(".yml"),
            let bytes = (try? Files.read(file.path, bytesMax: Self.otherFileBytesMax)).map(Documents.utf8)
        else { return nil }
        do throws(ConfigurationFile.Problem) { _ = try ConfigurationFile(whole: bytes) } catch {
            if !TemplateText.explainsSyntaxError(in: bytes) { return .syntax(file: file.name, error, .warning) }
        }
        return nil
    }
}
