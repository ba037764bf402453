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
    /// Those of the command line, also if they no longer exist.
    private let named: [Path]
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
                try Files.lockUntilExit(directory: directory)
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
        named = given.map { Path(resolving: $0) }
        paths = given.filter(Files.exists)
        previousPaths = given.map { trees.previous(Path(resolving: $0)).description }.filter(Files.exists)
        self.options = options
        self.options.ignoresNonManifests = true
        self.options.permissions.permitReading(around: [trees.current])
    }

    private func run() async throws -> DiffReport {
        let sources: [SchemaSource] = try await RepositoryCheck.schemaSources(options)
        let changed: [Path] = trees.changedPaths()
        let (report, current, mask) = try await compare(changed, sources)
        RepositoryCheck.warnIfUnconfined(current, options)
        let included = IncludedKustomizations.affected(by: changed, in: current, trees).map { current.names[$0] }
        guard !included.isEmpty else { return mask.masked(report) }
        // What cannot be built alone is not deployed alone, so its omissions do not count.
        let (alone, _, ownMask) = try await RepositoryDiff(included, trees, options).compare(changed, sources)
        let further = DiffReport(units: IncludedKustomizations.units(of: alone, missingFrom: report), omissions: [])
        return mask.masked(DiffReport(units: report.units + ownMask.masked(further).units, omissions: report.omissions))
    }

    private func compare(_ changed: [Path], _ sources: [SchemaSource]) async throws -> (
        DiffReport, Repository, SecretMask
    ) {
        let catalogs: [String] = sources.compactMap(\.catalogDirectory)
        // Within a part of a repository, a unit can depend on a changed file outside of both trees.
        let isWhole: Bool = options.permissions.roots.contains(trees.current)
        let (current, previous, values) = try await versions(isWhole ? changed : nil, without: catalogs)
        let report: DiffReport = try await RepositoryCheck.using(current, previous, sources, options) { check in
            var comparison = UnitComparison(current, previous, values, options.settings)
            return try await comparison.report(&check)
        }
        let files: [Omission] = UncomparedFiles(current: current, previous: previous, options: options)
            .omissions(among: changed, named: named, besides: report)
        let secrets: [[UInt8]] = try await KnownSecrets.values(in: current, printing: report.valuesText)
        let mask = SecretMask(secrets + KnownSecrets.values(in: previous.repository))
        return (DiffReport(units: report.units, omissions: report.omissions + files), current, mask)
    }

    /// Renders the units that depend on the changed paths.
    private func versions(_ changed: [Path]?, without catalogs: [String]) async throws -> (
        Repository, PreviousVersions, UnitComparison.Values
    ) {
        var new: RepositoryCheck.Options = options
        new.changed = changed?.map(\.description)
        var old: RepositoryCheck.Options = options
        old.changed = changed?.map { trees.previous($0).description }
        old.settings = options.settings.moved(toPreviousOf: trees)
        old.permissions.permitReading(around: [trees.previous])
        if options.permissions.roots.contains(trees.current) { old.permissions.permitCopy(trees) }
        var current = try Repository(unrendered: paths, without: [trees.previous.description] + catalogs, new)
        var previous = try Repository(unrendered: previousPaths, without: [trees.current.description] + catalogs, old)
        var after: DeploymentSearch = try await current.search()
        var before: DeploymentSearch = try await previous.search()
        let reversed = Trees(current: trees.previous, previous: trees.current)
        while true {
            let hasNew: Bool = try await after.select(where: Self.differs(from: before.units, trees))
            let hasOld: Bool = try await before.select(where: Self.differs(from: after.units, reversed))
            if hasNew || hasOld { continue }
            let old: [Deployment.Reference: [[UInt8]]] = Self.objects(of: before.units)
            let new: [Deployment.Reference: [[UInt8]]] = Self.objects(of: after.units)
            let hasReaders: Bool = try await after.select { unit in
                unit.deployment?.unresolved.contains { old[$0] != new[$0] } == true
            }
            guard hasReaders else { break }
        }
        try current.adopt(after)
        try previous.adopt(before)
        let earlier = PreviousVersions(previous, of: current, trees, namespace: options.validation.namespace)
        return (current, earlier, (old: DeployedValues(in: before), new: DeployedValues(in: after)))
    }

    private static func objects(of units: [Unit]) -> [Deployment.Reference: [[UInt8]]] {
        Dictionary(grouping: units.filter(\.isSelected).flatMap(\.manifests)) {
            Deployment.Reference(kind: $0.identity.kind, name: $0.identity.name)
        }.mapValues { $0.map(\.bytes) }
    }

    /// Returns a test of whether a unit is deployed differently in the other version, or reads a changed file there.
    private static func differs(from others: [Unit], _ trees: Trees) -> (Unit) -> Bool {
        let counterparts: [Unit.ID: [Unit]] = Dictionary(grouping: others) { trees.current($0.id) }
        return { unit in
            guard let other = counterparts[unit.id]?.first else { return unit.deployment != nil }
            return other.isSelected || other.deployment?.definition != unit.deployment?.definition
                || other.isUnavailable != unit.isUnavailable
        }
    }
}
