import FoundationEssentials
import Manifests
import OfflineValidation
import Posix
import Wire

/// Checks files and directories: finds their units, renders them, and checks each unit as its own cluster.
package struct RepositoryCheck {
    package struct Options: Sendable {
        package var validation = Validator.Settings()
        package var settings = RepositorySettings()
        package var permissions = Permissions()
        /// Earlier versions of the paths.
        package var previous: [String] = []
        /// If set, only the units that depend on these files are checked.
        package var changed: [String]?
        /// Paths and URLs, which come before those of the settings.
        package var schemas: [String] = []
        package var clusterDefinitions: [Manifest] = []
        /// Whether named files are treated like the files in a directory.
        package var ignoresNonManifests = false
        /// Whether values are printed even if git does not track their files.
        package var showsValues = false
        /// Whether the user has named the namespace of ``validation``.
        package var knowsNamespace = false
        var tracked = TrackedFiles()
        /// Is set for an earlier version, which has the remotes and the branch of the current one.
        var currentCheckout: Path?
        var allowsEmptyStreams = false
        /// Whether all units that can affect the checked ones are rendered.
        var confirmsFindings = false
        var environment: [String: String] = ProcessInfo.processInfo.environment
        let chartCache = ChartCache()

        package init() {}

        /// Nil if every unit is checked, as after a change of the settings.
        var changedPaths: [Path]? {
            let paths: [Path]? = changed?.map { Path(resolving: $0) }
            return paths?.contains { $0.name == RepositorySettings.fileName } == true ? nil : paths
        }
    }

    let options: Options
    let repository: Repository
    private let previous: PreviousVersions?
    let validator: Validator
    private let definitions: Definitions
    private let setup: SharedSetup
    private var results: Results

    /// - Throws: ``RepositoryError``, ``InputError``.
    package static func run(_ paths: [String], _ options: Options) async throws -> Results {
        var options: Options = options
        await options.tracked.add(around: paths + options.previous, environment: options.environment)
        let directories: [Path] = PathNames(paths).directories
        options.tracked.warnAboutPatterns(in: directories)
        guard options.previous.count == 1, Files.isDirectory(options.previous[0]), !directories.isEmpty else {
            return try await run(paths, without: options.previous, options)
        }
        let given: String = options.previous[0]
        return try await EarlierVersion.using(.directory(given), of: directories, options) { version in
            var options: Options = version.options
            let place: Path = version.trees.previous(PathNames(paths).base)
            options.previous = place.exists ? [place.relative(to: Path(resolving: "."))] : []
            options.permissions.permitReading(around: directories + [version.trees.previous])
            return try await run(paths, without: [given], options)
        }
    }

    private static func run(_ paths: [String], without earlier: [String], _ options: Options) async throws -> Results {
        var options: Options = options
        options.permissions.permitReading(around: PathNames(paths + options.previous).directories)
        let sources: [SchemaSource] = try await schemaSources(options)
        let others: [String] = earlier + sources.compactMap(\.catalogDirectory)
        var repository = try await Repository(paths, without: others, options)
        let previous: PreviousVersions? = try await previousVersions(of: repository, at: paths, options)
        let results: Results = try await check(repository, previous, sources, options)
        // Rendering the other units is slow, so it is done only to confirm findings as a whole run would have them.
        let isPartial: Bool = repository.units.contains { $0.needsRendering && !$0.isSelected }
        guard options.changedPaths != nil, isPartial, results.mayDependOnOtherUnits else { return results }
        options.confirmsFindings = true
        repository = try await Repository(paths, without: others, options)
        return try await check(repository, previous, sources, options)
    }

    /// The sources in the settings have the limits of everything else in the repository.
    static func schemaSources(_ options: Options) async throws -> [SchemaSource] {
        var sources: [SchemaSource] = [SchemaSource(definitions: options.clusterDefinitions)]
        for location in options.schemas { sources.append(try await SchemaSource(location)) }
        var permissions: Permissions = options.permissions
        permissions.permitReading(around: options.settings.root.map { [$0] } ?? [])
        for location in options.settings.schemas where !options.schemas.contains(location) {
            let isURL: Bool = location.contains("://")
            if isURL ? permissions.network : permissions.permitsReading(Path(resolving: location)) {
                sources.append(try await SchemaSource(location, within: permissions))
            } else {
                LogOutput.writeLine(
                    "warning: the schemas at \(location) are outside the repository, and are not used: name them with "
                        + (isURL ? "--schemas, or pass --allow-network" : "--schemas"))
            }
        }
        return sources
    }

    private static func check(
        _ repository: Repository, _ previous: PreviousVersions?, _ sources: [SchemaSource], _ options: Options
    ) async throws -> Results {
        try await using(repository, previous, sources, options) { try await $0.checkUnits() }
    }

    /// Calls `body` with a check, whose temporary directory exists for that long.
    static func using<Outcome>(
        _ repository: Repository, _ previous: PreviousVersions?, _ sources: [SchemaSource], _ options: Options,
        _ body: (inout RepositoryCheck) async throws -> Outcome
    ) async throws -> Outcome {
        do {
            let validator = try Validator(settings: options.validation)
            let units: [Unit] = repository.units.filter { !$0.isIncluded }
            var check = RepositoryCheck(
                options: options, repository: repository, previous: previous, validator: validator,
                definitions: Definitions(units, sources: sources, validator: validator),
                setup: SharedSetup(units, named: repository.names.directories),
                results: Results(of: repository, options.settings))
            let outcome: Outcome
            do { outcome = try await body(&check) } catch {
                try validator.close()
                throw error
            }
            try validator.close()
            return outcome
        } catch { throw error as? RepositoryError ?? .temporaryDirectory(error) }
    }

    private static func previousVersions(
        of current: Repository, at paths: [String], _ options: Options
    ) async throws -> PreviousVersions? {
        guard !options.previous.isEmpty else { return nil }
        var options: Options = options
        let names = PathNames(options.previous)
        let trees = Trees(current: current.names.base, previous: names.base)
        options.settings =
            names.directories.isEmpty ? RepositorySettings() : options.settings.moved(toPreviousOf: trees)
        options.changed = nil
        options.currentCheckout = trees.current.gitRoot
        options.allowsEmptyStreams = true
        let previous = try await Repository(options.previous, without: paths, options)
        // These messages can quote a value, and a run on that version shows them.
        for unit in previous.units {
            for case .failure(let problem) in unit.entries {
                let place = "\(problem.origin.file):\(problem.origin.line ?? 1)"
                LogOutput.writeLine(
                    "warning: --previous: \(place) is not a valid object: validate that version to see why")
            }
            guard !unit.isAsApplied, !unit.isRemote else { continue }
            LogOutput.writeLine(
                "warning: --previous: \(unit.title(names)) is not rendered, so its objects count as new: "
                    + "validate that version to see why")
        }
        return PreviousVersions(previous, of: current, trees, namespace: options.validation.namespace)
    }

    private mutating func checkUnits() async throws -> Results {
        let progress = ProgressBar(total: repository.units.count(where: \.isSelected), unit: "units checked")
        defer { progress.clear() }
        let changed: [Path]? = options.changedPaths
        for (index, unit) in repository.units.enumerated() where unit.isSelected {
            let objects: [Verdict] = try await verdicts(for: unit, at: index).compactMap(\.self)
            let notes: [Verdict] = self.notes(of: unit).map { results.hiding($0, for: unit.privacy) }
            for verdict in unit.isIncluded ? objects.compactMap({ ownErrors(in: $0, of: unit) }) : notes + objects {
                if let changed, !unit.needsRendering {
                    let file = Path(resolving: verdict.origin.file)
                    guard changed.contains(where: { $0.contains(file) }) else { continue }
                }
                results.add(verdict, isOfTemplate: unit.release != nil)
            }
            progress.advance(by: 1)
        }
        func isChanged(_ file: Path) -> Bool { changed?.contains { $0.contains(file) } ?? true }
        for note in repository.notes + repository.syntaxNotes where isChanged(Path(resolving: note.origin.file)) {
            results.add(note)
        }
        let reported: Set<Path> = results.files { $0.rule == .uncheckedFile }
        for entry in repository.unlisted where isChanged(entry.file) || isChanged(entry.kustomization.file) {
            guard !reported.contains(entry.file) else { continue }
            let finding = Finding(
                rule: .unlistedFile, severity: .warning, line: 1,
                message: "\(repository.names[entry.kustomization.file]) does not list "
                    + entry.path.relative(to: entry.kustomization.directory),
                suggestion: "add it to the resources or patches, or delete it")
            results.add(Verdict(file: repository.names[entry.file], finding))
        }
        account(for: changed)
        return results
    }

    /// Reports the YAML files that no unit reads, and the changed files that lead to no object.
    private mutating func account(for changed: [Path]?) {
        let files = ChangedFiles(in: repository, for: repository.units.filter(\.isSelected))
        let reported: Set<Path> = results.files { $0.severity == .error || $0.rule == .notRendered }
        let unread: Set<Path> = Set(repository.unreadFiles).subtracting(reported)
        func report(_ file: Path, _ reason: String, _ remedy: String?) {
            let finding = Finding(
                rule: .uncheckedFile, severity: .warning, line: 1, message: "not checked: \(reason)", suggestion: remedy
            )
            results.add(Verdict(file: repository.names[file], finding))
        }
        for file in unread.sorted() { report(file, ChangedFiles.unread, ChangedFiles.unreadRemedy) }
        for file in changed ?? [] where !file.isDirectory && !reported.contains(file) && !unread.contains(file) {
            switch options.settings.excludes(file) ? .unused : files.use(of: file) {
            case .reachesObject, .inFailedUnit: break
            case .withoutObject(let reason, let remedy) where !files.readers(of: file).allSatisfy(\.isComponent):
                report(file, reason, remedy)
            case .unused, .withoutObject: results.unrelatedFiles.append(repository.names[file])
            }
        }
    }

    /// Returns the errors that only an included kustomization has, if there are any.
    ///
    /// Nothing tells whether it is applied alone, so it counts as not checked. What an overlay sets itself stays an error.
    private func ownErrors(in given: Verdict, of unit: Unit) -> Verdict? {
        let top: Kustomization = unit.kustomizations[0]
        let isOverlay: Bool = unit.kustomizations.dropFirst().contains { !$0.isComponent }
        let remedy =
            "if nothing applies it alone, exclude \(repository.names[top.file]) in \(RepositorySettings.fileName)"
        var verdict: Verdict = given
        verdict.isSkipped = false
        verdict.findings.removeAll { $0.severity == .warning || results.hasFailure(like: $0, of: given) }
        for (index, finding) in verdict.findings.enumerated() {
            let file = Path(resolving: finding.file ?? verdict.origin.file)
            if isOverlay, (top.patches + top.resources + [top.file]).contains(file) { continue }
            verdict.findings[index].excuse(remedy: remedy)
        }
        return verdict.findings.isEmpty ? nil : verdict
    }

    /// A chart that asks for values is broken if its previous version has rendered without them.
    private func notes(of unit: Unit) -> [Verdict] {
        guard unit.needsValues, previous?.unit(unit.id)?.isRendered == true, let last = unit.notes.last,
            let finding = last.findings.first
        else { return unit.notes }
        let message: String = "the previous version renders, but this one is " + finding.message
        return unit.notes.dropLast() + [
            .error(.buildFailed, file: last.origin.file, line: 1, message, finding.suggestion)
        ]
    }

    /// Returns a verdict for each entry, or nil if it belongs to another tool. The validator keeps the unit's kinds.
    mutating func verdicts(for unit: Unit, at index: Int) async throws -> [Verdict?] {
        guard !unit.entries.isEmpty else { return [] }
        let namespace: String = unit.namespace ?? options.validation.namespace
        let shared: [Manifest] = setup.manifests(for: unit, at: index, namespace: namespace)
        let updates = previous?.updated(by: unit) ?? []
        let earlier = updates.first ?? [:]
        let included: [Manifest] = unit.manifests.filter { !results.excludes($0.origin.file, object: $0.identity) }
        try await definitions.provide(for: included + shared + updates.flatMap(\.values), in: unit.directory)
        let check = ClusterCheck(validator: validator, namespace: namespace, variables: options.settings.variables)
        var verdicts: [Verdict] = try await check.verdicts(
            for: unit.entries + shared.map { .success($0) }, previous: earlier)
        for round in updates.dropFirst() where !round.isEmpty {
            let copies = round.sorted { $0.key < $1.key }
            let versions = Dictionary(uniqueKeysWithValues: copies.enumerated().map { ($0, $1.value) })
            let found = try await check.verdicts(for: copies.map { unit.entries[$0.key] }, previous: versions)
            for (copy, verdict) in zip(copies, found) {
                verdicts[copy.key].findings += verdict.findings.filter {
                    $0.isAboutUpdate || $0.rule == .unusablePrevious
                }
            }
        }
        let borrowed = shared.filter { setup.isBorrowedLimitRange($0, by: unit) }
        if !borrowed.isEmpty, verdicts.contains(where: { $0.findings.contains { $0.severity == .error } }) {
            let others = shared.filter { !setup.isBorrowedLimitRange($0, by: unit) }
            let own = try await check.verdicts(for: unit.entries + others.map { .success($0) }, previous: earlier)
            for index in unit.entries.indices { verdicts[index].blame(borrowed, unlessIn: own[index]) }
        }
        let sources = SourceMap(unit, repository.names)
        // The error of an update can quote the earlier version.
        let earlierPrivacy: Privacy? = verdicts.allSatisfy(\.findings.isEmpty) ? nil : previous?.privacy(before: unit)
        return zip(unit.entries, verdicts).map { entry, verdict in
            var verdict: Verdict = verdict
            if let manifest = entry.manifest {
                if definitions.isMissing(manifest.identity), OtherTools.lacksObjectFields(manifest),
                    !unit.isRendered, !unit.isNamed || options.ignoresNonManifests
                {
                    results.otherToolsCount += 1
                    return nil
                }
                explainSchema(&verdict, of: manifest)
                Self.explainHook(&verdict, of: manifest)
                Fragments.excuse(&verdict, of: manifest, in: unit, repository.graph)
                MissingValues.excuse(&verdict, of: manifest, in: unit, repository)
                verdict.findings.removeAll { Self.needsNoAction($0, about: manifest, in: unit) }
                // Flux gives the files of a directory to kustomize, which rejects a repeated object.
                for (index, finding) in verdict.findings.enumerated()
                where finding.rule == .duplicateObject && unit.isOfFlux {
                    verdict.findings[index].severity = .error
                }
            }
            if unit.isRendered { verdict = sources.located(verdict, of: entry.manifest) }
            guard !verdict.findings.isEmpty else { return verdict }
            if let manifest = entry.manifest {
                verdict.findings = verdict.findings.map { $0.withoutSecrets(of: manifest) }
            }
            return results.hiding(verdict, for: repository.privacy(ofFile: entry.file, in: unit) ?? earlierPrivacy)
        }
    }

    private static func needsNoAction(_ finding: Finding, about manifest: Manifest, in unit: Unit) -> Bool {
        switch finding.rule {
        // The files of a plain directory are often alternatives.
        case .duplicateObject:
            !unit.isNamed && !unit.isRendered && !finding.message.contains(" at \(manifest.origin.file):")
        // Argo CD prescribes the names of its finalizers.
        case .suspiciousValue: finding.value?.hasSuffix("finalizer.argocd.argoproj.io") == true
        default: false
        }
    }

    /// A file does not tell whether Helm or kubectl applies it.
    private static func explainHook(_ verdict: inout Verdict, of manifest: Manifest) {
        for (index, finding) in verdict.findings.enumerated()
        where finding.isAboutUpdate && manifest.outline?["metadata"]?["annotations"]?["helm.sh/hook"] != nil {
            verdict.findings[index].suggestion =
                "unless Helm applies this hook and creates it again: then check the chart itself, or exclude the hook"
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
