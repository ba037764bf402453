import Manifests
import OfflineValidation
import Posix

/// Renders two versions of files and directories, and compares their objects.
package struct RepositoryDiff {
    private let version: EarlierVersion
    /// Those of the command line, also if they no longer exist.
    private let named: [Path]
    private let paths: [String]
    private let previousPaths: [String]
    private var options: RepositoryCheck.Options

    private var trees: Trees { version.trees }

    /// - Throws: ``RepositoryError``, ``InputError``.
    package static func run(
        _ paths: [String], against previous: EarlierVersion.Source, _ options: RepositoryCheck.Options
    ) async throws -> DiffReport {
        var options: RepositoryCheck.Options = options
        await options.tracked.add(around: paths, environment: options.environment)
        options.tracked.warnAboutPatterns(in: PathNames(paths).directories)
        return try await EarlierVersion.using(previous, of: paths.map { Path(resolving: $0) }, options) { version in
            try await RepositoryDiff(paths, version).run()
        }
    }

    private init(_ given: [String], _ version: EarlierVersion) throws(RepositoryError) {
        let trees: Trees = version.trees
        if let missing = given.first(where: { !Files.exists($0) && !trees.previous(Path(resolving: $0)).exists }) {
            throw RepositoryError(.unreadable, "\(missing) is in neither version: name a file or a directory")
        }
        self.version = version
        named = given.map { Path(resolving: $0) }
        paths = given.filter(Files.exists)
        previousPaths = given.map { trees.previous(Path(resolving: $0)).description }.filter(Files.exists)
        options = version.options
        options.ignoresNonManifests = true
        options.permissions.permitReading(around: [trees.current])
    }

    private func run() async throws -> DiffReport {
        let sources: [SchemaSource] = try await RepositoryCheck.schemaSources(options)
        let changed: [Path] = trees.changedPaths().filter { path in
            path != version.original && (!options.tracked.ignored.contains(path) || trees.previous(path).exists)
        }
        let (report, current) = try await compare(changed, sources)
        let included = IncludedKustomizations.affected(by: changed, in: current, trees).map { current.names[$0] }
        guard !included.isEmpty else { return report }
        // What cannot be built alone is not deployed alone, so its omissions do not count.
        let (alone, _) = try await RepositoryDiff(included, version).compare(changed, sources)
        let further: [UnitChange] = IncludedKustomizations.units(of: alone, missingFrom: report)
        return DiffReport(units: report.units + further, omissions: report.omissions)
    }

    private func compare(_ changed: [Path], _ sources: [SchemaSource]) async throws -> (DiffReport, Repository) {
        let catalogs: [String] = sources.compactMap(\.catalogDirectory)
        // Within a part of a repository, a unit can depend on a changed file outside of both trees.
        let isWhole: Bool = options.permissions.roots.contains(trees.current)
        let (current, previous) = try await versions(isWhole ? changed : nil, without: catalogs)
        var comparison = UnitComparison(current, previous, options)
        let report: DiffReport = try await RepositoryCheck.using(current, previous, sources, options) { check in
            try await comparison.report(&check)
        }
        let files: [Omission] = UncomparedFiles(
            current: current, previous: previous, coverage: comparison.coverage, options: options
        ).omissions(among: changed, named: named, besides: report)
        return (DiffReport(units: report.units, omissions: report.omissions + files), current)
    }

    /// Renders the units that depend on the changed paths.
    private func versions(_ changed: [Path]?, without catalogs: [String]) async throws -> (
        Repository, PreviousVersions
    ) {
        var new: RepositoryCheck.Options = options
        new.changed = changed?.map(\.description)
        var old: RepositoryCheck.Options = options
        old.changed = changed?.map { trees.previous($0).description }
        old.currentCheckout = trees.current.gitRoot
        old.settings = options.settings.moved(toPreviousOf: trees)
        old.permissions.permitReading(around: [trees.previous])
        if options.permissions.roots.contains(trees.current) { old.permissions.permitCopy(trees) }
        var current = try Repository(unrendered: paths, without: [version.original.description] + catalogs, new)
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
        return (current, earlier)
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
