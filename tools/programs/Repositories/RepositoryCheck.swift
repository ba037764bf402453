import ByteText
import Manifests
import OfflineValidation
import Posix

/// Checks files and directories: finds their units, renders them, and checks each unit as its own cluster.
package struct RepositoryCheck {
    package struct Options: Sendable {
        package var validation = Validator.Settings()
        package var settings = RepositorySettings()
        package var permissions = RenderPermissions()
        /// Earlier versions of the paths.
        package var previous: [String] = []
        /// If set, only the units that depend on these files are checked.
        package var changed: [String]?
        /// Paths and URLs, which come before those of the settings.
        package var schemas: [String] = []
        package var clusterDefinitions: [Manifest] = []
        /// Whether named files are treated like the files in a directory.
        package var ignoresNonManifests = false
        var allowsEmptyStreams = false

        package init() {}

        /// Nil if every unit is checked, as after a change of the settings.
        var changedPaths: [Path]? {
            let paths: [Path]? = changed?.map { Path(resolving: $0) }
            return paths?.contains { $0.name == RepositorySettings.fileName } == true ? nil : paths
        }
    }

    private let options: Options
    private let repository: Repository
    private let previous: PreviousVersions?
    private let validator: Validator
    private let definitions: Definitions
    private let setup: SharedSetup
    private var fragments: Fragments
    private let patches: ControllerPatches
    private var results: Results

    /// - Throws: ``RepositoryError``, ``InputError``.
    package static func run(_ paths: [String], _ options: Options) async throws -> Results {
        var options: Options = options
        options.permissions.permitReading(around: PathNames(paths + options.previous).directories)
        var sources: [SchemaSource] = [SchemaSource(definitions: options.clusterDefinitions)]
        for location in options.schemas + options.settings.schemas { sources.append(try await SchemaSource(location)) }
        let others: [String] = options.previous + sources.compactMap(\.catalogDirectory)
        let repository = try await Repository(paths, without: others, options)
        let previous: PreviousVersions? = try await previousVersions(of: repository, at: paths, options)
        do {
            let validator = try Validator(settings: options.validation)
            var check = RepositoryCheck(
                options: options, repository: repository, previous: previous, validator: validator,
                definitions: Definitions(repository.units, sources: sources, validator: validator),
                setup: SharedSetup(repository.units, named: repository.names.directories),
                fragments: Fragments(repository), patches: ControllerPatches(repository.units),
                results: Results(of: repository, options.settings))
            do { try await check.checkUnits() } catch {
                try validator.close()
                throw error
            }
            try validator.close()
            return check.results
        } catch { throw error as? RepositoryError ?? .temporaryDirectory(error) }
    }

    private static func previousVersions(
        of current: Repository, at paths: [String], _ options: Options
    ) async throws -> PreviousVersions? {
        guard !options.previous.isEmpty else { return nil }
        var options: Options = options
        let names = PathNames(options.previous)
        options.settings =
            names.directories.isEmpty
            ? RepositorySettings() : options.settings.moved(from: current.names.base, to: names.base)
        options.changed = nil
        options.allowsEmptyStreams = true
        let previous = try await Repository(options.previous, without: paths, options)
        for unit in previous.units {
            for case .failure(let problem) in unit.entries {
                LogOutput.writeLine(
                    "warning: --previous: \(problem.origin.file):\(problem.origin.line ?? 1): \(problem.message)")
            }
            guard unit.needsRendering, !unit.isRendered, let reason = unit.notes.last?.findings.first else { continue }
            LogOutput.writeLine("warning: --previous: \(unit.title(names)): \(reason.message)")
        }
        return PreviousVersions(previous, of: current, namespace: options.validation.namespace)
    }

    private mutating func checkUnits() async throws {
        let progress = ProgressBar(total: repository.units.count(where: \.isSelected), unit: "units checked")
        defer { progress.clear() }
        let changed: [Path]? = options.changedPaths
        for (index, unit) in repository.units.enumerated() where unit.isSelected {
            for verdict in unit.notes + (try await verdicts(for: unit, at: index)) {
                if let changed, !unit.needsRendering {
                    let file = Path(resolving: verdict.origin.file)
                    guard changed.contains(where: { $0.contains(file) }) else { continue }
                }
                results.add(verdict)
            }
            progress.advance(by: 1)
        }
    }

    private mutating func verdicts(for unit: Unit, at index: Int) async throws -> [Verdict] {
        guard !unit.entries.isEmpty else { return [] }
        let namespace: String = unit.release?.namespace ?? options.validation.namespace
        let shared: [Manifest] = setup.manifests(for: unit, at: index, namespace: namespace)
        let earlier: [Int: Manifest] = previous?.manifests(for: unit) ?? [:]
        let included: [Manifest] = unit.manifests.filter { !results.excludes($0.origin.file, object: $0.identity) }
        try await definitions.provide(for: included + shared + earlier.values, in: unit.directory)
        // Nothing replaces text in the output of Helm, and a named file is about to be applied.
        let check = ClusterCheck(
            validator: validator, namespace: namespace, variables: options.settings.variables,
            guesses: unit.release == nil && !unit.isNamed)
        let verdicts: [Verdict] = try await check.verdicts(
            for: unit.entries + shared.map { .success($0) }, previous: earlier)
        let sources = SourceMap(unit, repository.names)
        return zip(unit.entries, verdicts).compactMap { entry, verdict in
            var verdict: Verdict = verdict
            if let manifest = entry.manifest {
                if definitions.isMissing(manifest.identity), OtherTools.lacksObjectFields(manifest),
                    !unit.isRendered, !unit.isNamed || options.ignoresNonManifests
                {
                    results.otherToolsCount += 1
                    return nil
                }
                explainSchema(&verdict, of: manifest)
                patches.excuse(&verdict)
                fragments.excuse(&verdict, of: manifest, in: unit)
            }
            return unit.isRendered ? sources.located(verdict, of: entry.manifest) : verdict
        }
    }

    /// Says that an object has no schema, or one that may differ from its cluster's.
    private func explainSchema(_ verdict: inout Verdict, of manifest: Manifest) {
        if definitions.isMissing(manifest.identity) {
            verdict.isSkipped = true
            verdict.findings.removeAll { $0.rule == .missingSchema }
            verdict.findings.append(
                UnknownKind.missingSchema(of: manifest, similarKind: definitions.similarKind(to: manifest.identity)))
        } else if let file = definitions.catalogFile(of: manifest.identity) {
            for (index, finding) in verdict.findings.enumerated()
            where finding.rule == .unknownField && finding.suggestion == nil {
                verdict.findings[index].suggestion =
                    "if the field is newer than \(file), pass its definition with --schemas"
            }
        }
    }
}
