import Manifests

/// Divides files and directories into units.
struct Layout {
    private(set) var units: [Unit] = []
    /// The number of files that the settings exclude.
    private(set) var excludedCount = 0
    /// By their directories.
    private(set) var kustomizations: [Path: Kustomization] = [:]
    private(set) var charts: LocalCharts
    /// The YAML and JSON files, other than templates.
    private(set) var dataFiles: [Path] = []
    /// The links that lead out of the repository, as the search has found them.
    private(set) var outsideLinks: [String] = []
    let skipped: SkippedFiles

    /// - Parameter others: Directories that are not entered, unless they are named.
    init(_ paths: [String], without others: [Path], _ options: RepositoryCheck.Options) throws(InputError) {
        let (settings, permissions) = (options.settings, options.permissions)
        let names = PathNames(paths)
        var charts: [Chart] = []
        var directories: [Path] = []
        var outside: [String] = []
        func permits(_ name: String) -> Bool {
            let directory = Path(resolving: name)
            guard !others.contains(directory) || names.directories.contains(directory) else { return false }
            guard permissions.permitsReading(directory) else {
                outside.append(name)
                return false
            }
            return true
        }
        func enters(_ name: String, _ entries: [String]) -> Bool {
            guard permits(name) else { return false }
            let directory = Path(resolving: name)
            guard !charts.contains(where: { $0.owns(directory) }) else { return true }
            if entries.contains(Chart.fileName), let chart = Chart(in: directory, permissions) { charts.append(chart) }
            if entries.contains(where: Kustomization.fileNames.contains) { directories.append(directory) }
            return true
        }
        var reader = ObjectFiles()
        reader.skipping = { name in
            let path: Path = Path.root.appending(name)
            if path.name == "vendor", path.appending("modules.txt").exists { return .vendored }
            if path.name.hasPrefix("."), OtherTools.isConfiguration(path) { return .hidden }
            return options.tracked.reasonToSkip(path)
        }
        let found: [InputFile] = try reader.files(at: paths, entering: enters, following: permits)
        skipped = reader.skipped
        self.charts = LocalCharts(all: charts, permissions: permissions, ignored: options.tracked.ignored)
        var files: [(input: InputFile, path: Path)] = []
        for input in found {
            let path = Path(resolving: input.path)
            if !input.isNamed, !permissions.permitsReading(path) {
                outside.append(input.path)
            } else if input.path != "-", settings.excludes(path) {
                excludedCount += 1
            } else {
                files.append((input, path))
            }
        }
        outsideLinks = outside
        let templates: [Path] = charts.map { $0.directory.appending("templates") }
        dataFiles = files.map(\.path).filter { file in !templates.contains { $0.contains(file) } }
        load(directories, permissions)
        let candidates: [Kustomization] = directories.compactMap { kustomizations[$0] }
        addKustomizations(candidates.filter { !settings.excludes($0.file) }, names)
        let used = Set(kustomizations.values.flatMap { ($0.inputs + [$0.file]).map(\.resolved) })
        let releases: [(variant: String, release: Release)] = settings.charts.enumerated().flatMap { index, setting in
            setting.releases().map { ("settings \(index)\($0)", $1) }
        }
        for chart in charts where !chart.isLibrary && !settings.excludes(chart.file) {
            let definitions = files.filter { chart.owns($0.path) && $0.path.parent.name == "crds" }
            let own = releases.filter { $0.release.chart == chart.directory }
            add(chart, own.isEmpty ? fallbacks(of: chart, besides: used) : own, definitions.map(\.input), settings)
        }
        let plain = files.filter { file in
            !file.input.isNamed && !used.contains(file.path) && !charts.contains { $0.owns(file.path) }
        }
        addDirectories(of: plain.map(\.input))
        let named: [InputFile] = files.map(\.input).filter(\.isNamed)
        if !named.isEmpty { units.append(Unit(source: .named, directory: names.base, variant: "named", files: named)) }
    }

    /// Reads the kustomizations of directories, and those that they include.
    private mutating func load(_ directories: [Path], _ permissions: Permissions) {
        var pending: [Path] = directories
        while let directory = pending.popLast() {
            guard kustomizations[directory] == nil, let found = Kustomization(in: directory, permissions) else {
                continue
            }
            kustomizations[directory] = found
            pending += found.children
        }
    }

    private mutating func addKustomizations(_ candidates: [Kustomization], _ names: PathNames) {
        let included = Set(candidates.flatMap(\.children))
        var covered: Set<Path> = []
        var named = Set(names.directories).subtracting(candidates.filter(\.isComponent).map(\.directory))
        // Only the named ones and those in a cycle are left after the top ones.
        for top in candidates.filter({ !included.contains($0.directory) }) + candidates
        where named.remove(top.directory) != nil || !covered.contains(top.directory) {
            let all: [Kustomization] = top.closure { kustomizations[$0] }
            covered.formUnion(all.map(\.directory))
            let files: [InputFile] = all.flatMap(\.resources).map { InputFile(names[$0]) }
            units.append(
                Unit(source: .kustomization(all), directory: top.directory, variant: "kustomization", files: files))
        }
    }

    /// The defaults, and each file in the chart's directory that may have values.
    private func fallbacks(of chart: Chart, besides used: Set<Path>) -> [(variant: String, release: Release)] {
        let tests: [Path] = chart.testValues
        let environments: [(variant: String, release: Release)] = dataFiles.filter { file in
            chart.directory.contains(file) && Chart.directory(above: file) == chart.directory && !used.contains(file)
                && !tests.contains(file) && ValuesFiles.mayBeUnread(file) && ValuesFiles.suitsHelm(file)
        }.map { file in
            let release = Release(chart: chart.directory, origin: .environment, values: [file], mayLackValues: true)
            return (file.relative(to: chart.directory), release)
        }
        return [("defaults", Release(chart: chart.directory, isOverridden: !environments.isEmpty))] + environments
    }

    private mutating func add(
        _ chart: Chart, _ releases: [(variant: String, release: Release)], _ definitions: [InputFile],
        _ settings: RepositorySettings
    ) {
        var variants: [(variant: String, release: Release)] = releases
        for file in chart.testValues
        where !settings.excludes(file) && !releases.contains(where: { $0.release.values == [file] }) {
            var release: Release = releases[0].release
            release.origin = .test
            release.values = [file]
            release.mayLackValues = false
            release.isOverridden = false
            variants.append(("ci/\(file.name)", release))
        }
        for (name, release) in variants {
            units.append(
                Unit(source: .chart(chart, release), directory: chart.directory, variant: name, files: definitions))
        }
    }

    private mutating func addDirectories(of files: [InputFile]) {
        let current = Path(resolving: ".")
        let groups: [Path: [InputFile]] = Dictionary(grouping: files) { current.appending($0.path).parent }
        for (directory, files) in groups.sorted(by: { $0.key.components.lexicographicallyPrecedes($1.key.components) })
        {
            units.append(Unit(source: .directory, directory: directory.resolved, files: files))
        }
    }
}
