import FoundationEssentials
import Manifests
import Posix
import Wire

/// The earlier version of a repository. It gets the inputs that git ignores, since they are no part of a change.
package struct EarlierVersion {
    package enum Source: Sendable {
        case directory(String)
        /// Of the git repository that has the paths.
        case revision(String)
    }

    /// The previous tree may be a temporary copy.
    let trees: Trees
    /// The directory that the previous tree is, or is a copy of.
    let original: Path
    /// Know the tracked files of the previous tree.
    let options: RepositoryCheck.Options

    private static let directoryPrefix = "martlet-diff-"

    /// Calls `body` with the earlier version of paths, whose temporary directory exists for that long.
    static func using<Outcome>(
        _ source: Source, of paths: [Path], _ options: RepositoryCheck.Options,
        _ body: (EarlierVersion) async throws -> Outcome
    ) async throws -> Outcome {
        Files.removeAbandonedDirectories(prefix: directoryPrefix)
        let directory: String
        do { directory = try Files.makeTemporaryDirectory(prefix: directoryPrefix) } catch {
            throw RepositoryError.temporaryDirectory(error)
        }
        let result: Result<Outcome, any Error>
        do {
            try Files.lockUntilExit(directory: directory)
            let copy: Path = Path(resolving: directory).appending("previous")
            let version: EarlierVersion =
                switch source {
                case .directory(let name): try await found(in: name, of: paths, copy: copy, options)
                case .revision(let name): try await checkedOut(name, of: paths, to: copy, options)
                }
            result = .success(try await body(version))
        } catch { result = .failure(error) }
        try Files.removeDirectory(directory)
        return try result.get()
    }

    private static func checkedOut(
        _ revision: String, of paths: [Path], to copy: Path, _ given: RepositoryCheck.Options
    ) async throws -> EarlierVersion {
        guard let root = Trees.directory(of: paths).gitRoot else {
            throw RepositoryError(.settings, "--base needs paths in one git repository: pass a copy with --previous")
        }
        var options: RepositoryCheck.Options = given
        let index: Path = copy.parent.appending("index")
        try await Git(root: root, environment: options.environment, index: index).checkOut(revision, to: copy)
        await options.tracked.add(from: Git(root: copy, environment: options.environment, index: index))
        let trees = Trees(current: root, previous: copy)
        try share(missingInputs(trees, options), trees, &options.tracked)
        return EarlierVersion(trees: trees, original: copy, options: options)
    }

    /// The directory is copied only if it lacks inputs.
    private static func found(in name: String, of paths: [Path], copy: Path, _ given: RepositoryCheck.Options)
        async throws -> EarlierVersion
    {
        guard Files.isDirectory(name) else {
            throw RepositoryError(.unreadable, "--previous: \(name) is not a directory: name the earlier version")
        }
        var options: RepositoryCheck.Options = given
        let trees = Trees(of: paths, previous: Path(resolving: name))
        await options.tracked.add(around: [name], environment: options.environment)
        if trees.previous.gitRoot != trees.previous { options.tracked.mirror(trees) }
        let missing: [Path] = try missingInputs(trees, options)
        guard !missing.isEmpty else { return EarlierVersion(trees: trees, original: trees.previous, options: options) }
        try Files.makeDirectory(copy.description, sync: .skipped)
        for entry in trees.previous.entries where entry != trees.current {
            if entry.name == ".git", entry.isDirectory {
                try Git.link(copy, to: entry)
            } else {
                try FileManager.default.copyItem(
                    atPath: entry.description, toPath: copy.appending(entry.name).description)
            }
        }
        options.tracked.mirror(Trees(current: trees.previous, previous: copy))
        let copied = Trees(current: trees.current, previous: copy)
        try share(missing, copied, &options.tracked)
        return EarlierVersion(trees: copied, original: trees.previous, options: options)
    }

    /// Returns the ignored files that a unit of either version can read, and that the previous tree lacks.
    private static func missingInputs(_ trees: Trees, _ options: RepositoryCheck.Options) throws -> [Path] {
        let ignored: Set<Path> = options.tracked.ignored.filter {
            trees.current.contains($0) && !$0.contains(trees.previous)
        }
        guard !ignored.isEmpty, trees.current.gitRoot == trees.current else { return [] }
        var current: RepositoryCheck.Options = options
        current.permissions = Permissions()
        current.permissions.permitReading(around: [trees.current, trees.previous])
        var earlier: RepositoryCheck.Options = current
        earlier.settings = options.settings.moved(toPreviousOf: trees)
        let read: [Path] =
            try inputs(below: trees.current, without: trees.previous, current)
            + inputs(below: trees.previous, without: trees.current, earlier).map { trees.current($0) }
        let shared: [Path] = ignored.flatMap { path -> [Path] in
            // Flux and Argo CD can name any YAML file. Of an ignored directory, only what is read counts.
            path.isYAML || read.contains { $0.contains(path) } ? [path] : read.filter(path.contains)
        }
        return Set(shared.flatMap { $0.allFiles + $0.allLinks }).filter { file in
            let old: Path = trees.previous(file)
            return !old.exists && !old.isLink && !file.components.contains(".git")
                && (!Chart.isDownload(file) || hasSameDependencies(file, trees))
        }.sorted()
    }

    private static func inputs(below root: Path, without other: Path, _ options: RepositoryCheck.Options) throws
        -> [Path]
    {
        let layout = try Layout([root.description], without: [other], options)
        let kustomizations: [Path] = layout.kustomizations.values.flatMap { $0.inputs + $0.children + [$0.file] }
        let all: [Path] = kustomizations + layout.charts.all.map(\.directory) + layout.units.flatMap(\.inputs)
        return all.filter(root.contains)
    }

    /// What `helm dependency build` has written holds for both versions only if they ask for the same.
    private static func hasSameDependencies(_ download: Path, _ trees: Trees) -> Bool {
        let chart: Path = download.parent.name == "charts" ? download.parent.parent : download.parent
        return ([Chart.fileName, Chart.requirementsName] + Chart.lockNames).map(chart.appending).allSatisfy { file in
            let old: ConfigurationFile? = try? ConfigurationFile(at: trees.previous(file))
            let new: ConfigurationFile? = try? ConfigurationFile(at: file)
            return old == nil || old?.maps.first?["dependencies"] == new?.maps.first?["dependencies"]
        }
    }

    private static func share(_ files: [Path], _ trees: Trees, _ tracked: inout TrackedFiles) throws {
        for file in files {
            let target: Path = trees.previous(file)
            let place: Path = target.parent.nearestExisting
            // Nothing is written through a link.
            guard place.resolved == place, place.isDirectory else { continue }
            try FileManager.default.createDirectory(
                atPath: target.parent.description, withIntermediateDirectories: true)
            try FileManager.default.copyItem(atPath: file.description, toPath: target.description)
            tracked.ignored.insert(target)
        }
    }
}
