import Manifests
import OfflineValidation
import Posix

/// Renders two versions of files and directories, and compares their objects.
package struct RepositoryDiff {
    package enum Previous: Sendable {
        case directory(String)
        /// Of the git repository that has the paths.
        case revision(String)
    }

    private let trees: Trees
    private let paths: [String]
    private let previousPaths: [String]
    private var options: RepositoryCheck.Options

    private static let directoryPrefix = "martlet-diff-"

    /// - Throws: ``RepositoryError``, ``InputError``.
    package static func run(_ paths: [String], against previous: Previous, _ options: RepositoryCheck.Options)
        async throws -> DiffReport
    {
        let places: [Path] = paths.map { Path(resolving: $0) }
        switch previous {
        case .directory(let name):
            guard Files.isDirectory(name) else {
                throw RepositoryError(.unreadable, "--previous: \(name) is not a directory: name the earlier version")
            }
            return try await RepositoryDiff(paths, Trees(of: places, previous: Path(resolving: name)), options).run()
        case .revision(let name):
            guard let root = Trees.directory(of: places).gitRoot else {
                throw RepositoryError(
                    .settings, "--base needs paths in one git repository: pass a copy with --previous")
            }
            Files.removeAbandonedDirectories(prefix: directoryPrefix)
            let directory: String
            do { directory = try Files.makeTemporaryDirectory(prefix: directoryPrefix) } catch {
                throw RepositoryError.temporaryDirectory(error)
            }
            let result: Result<DiffReport, any Error>
            do {
                let revision = GitRevision(revision: name, root: root, environment: options.environment)
                let trees = Trees(current: root, previous: try await revision.write(in: Path(resolving: directory)))
                result = .success(try await RepositoryDiff(paths, trees, options).run())
            } catch { result = .failure(error) }
            try Files.removeDirectory(directory)
            return try result.get()
        }
    }

    private init(_ given: [String], _ trees: Trees, _ options: RepositoryCheck.Options) throws(RepositoryError) {
        if let missing = given.first(where: { !Files.exists($0) && !trees.previous(Path(resolving: $0)).exists }) {
            throw RepositoryError(.unreadable, "\(missing) is in neither version: name a file or a directory")
        }
        self.trees = trees
        paths = given.filter(Files.exists)
        previousPaths = given.map { trees.previous(Path(resolving: $0)).description }.filter(Files.exists)
        self.options = options
        self.options.ignoresNonManifests = true
        self.options.permissions.permitReading(around: [trees.current])
    }

    private func run() async throws -> DiffReport {
        let sources: [SchemaSource] = try await RepositoryCheck.schemaSources(options)
        let catalogs: [String] = sources.compactMap(\.catalogDirectory)
        // Within a part of a repository, a unit can depend on a changed file outside of both trees.
        var changed: [Path]? = options.permissions.roots.contains(trees.current) ? trees.changedPaths() : nil
        while true {
            let (current, previous) = try await versions(changed, without: catalogs)
            // A file can belong to a unit in only one version.
            let oneSided: [Path] = current.units.filter { unit in
                previous.unit(unit.id).map { $0.isSelected != unit.isSelected } ?? false
            }.map(\.file).filter { changed?.contains($0) == false }
            guard oneSided.isEmpty else {
                changed? += oneSided
                continue
            }
            RepositoryCheck.warnIfUnconfined(current, options)
            return try await RepositoryCheck.using(current, previous, sources, options) { check in
                var comparison = UnitComparison(current, previous, options.settings)
                return try await comparison.report(&check)
            }
        }
    }

    /// Renders the units that depend on the changed paths.
    private func versions(_ changed: [Path]?, without catalogs: [String]) async throws -> (Repository, PreviousVersions)
    {
        var new: RepositoryCheck.Options = options
        new.changed = changed?.map(\.description)
        var old: RepositoryCheck.Options = options
        old.changed = changed?.map { trees.previous($0).description }
        old.settings = options.settings.moved(toPreviousOf: trees)
        old.permissions.permitReading(around: [trees.previous])
        if options.permissions.roots.contains(trees.current) { old.permissions.permitCopy(trees) }
        let current = try await Repository(paths, without: [trees.previous.description] + catalogs, new)
        let previous = try await Repository(previousPaths, without: [trees.current.description] + catalogs, old)
        return (current, PreviousVersions(previous, of: current, trees, namespace: options.validation.namespace))
    }
}
