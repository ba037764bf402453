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
    private(set) var reader = ObjectFiles()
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
        if let changed = options.changedPaths {
            for index in units.indices { units[index].isSelected = changed.contains(where: units[index].depends(on:)) }
        }
        try await render()
        var covered = Set(units.filter(\.isRendered).flatMap { $0.files.map(\.path) })
        let unread: [Int] = units.indices.filter { !units[$0].isRendered }
        for index in unread.filter({ units[$0].isSelected }) + unread.filter({ !units[$0].isSelected }) {
            for file in units[index].files where units[index].isNamed || covered.insert(file.path).inserted {
                try read(file, into: index)
            }
        }
    }

    private mutating func render() async throws {
        let wanted: [Int] = units.indices.filter { units[$0].isSelected && units[$0].needsRendering }
        let renderer = Renderer(names: names, permissions: options.permissions, validation: options.validation)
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
        do throws(ToolFile.Problem) { _ = try ToolFile(bytes) } catch {
            if !TemplateText.explainsSyntaxError(in: bytes) { return .syntax(file: file.name, error, .warning) }
        }
        return nil
    }
}
