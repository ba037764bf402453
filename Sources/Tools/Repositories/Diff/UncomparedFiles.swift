import Manifests
import Wire

/// Names the changed files whose effect a comparison may lack: each one that no compared unit has read.
struct UncomparedFiles {
    let current: Repository
    let previous: PreviousVersions
    /// The units that are compared.
    let coverage: (old: [Unit], new: [Unit])
    let options: RepositoryCheck.Options

    /// - Parameter named: The paths on the command line.
    func omissions(among changed: [Path], named: [Path], besides report: DiffReport) -> [Omission] {
        let trees: Trees = previous.trees
        let files: Set<Path> = Set(
            changed.flatMap { newFiles(at: $0) + trees.previous($0).allFiles.map { trees.current($0) } })
        let new = ChangedFiles(in: current, for: current.units.filter(\.isSelected))
        let old = ChangedFiles(in: previous.repository, for: previous.repository.units.filter(\.isSelected))
        let comparedNew = ChangedFiles(in: current, for: coverage.new)
        let comparedOld = ChangedFiles(in: previous.repository, for: coverage.old)
        let reported = Set(report.omissions.map(\.file))
        var readers: [Path: [Unit]] = [:]
        var changes: [Unit.ID: [Path]] = [:]
        for file in files {
            readers[file] = releases(reading: file)
            for unit in readers[file] ?? [] { changes[unit.id, default: []].append(file) }
        }
        return files.sorted().compactMap { file in
            let isInside: Bool =
                named.contains { $0.contains(file) }
                || (new.readers(of: file) + old.readers(of: trees.previous(file))).contains { $0.chart != nil }
            guard isInside, !options.settings.excludes(file),
                !reported.contains(current.names[file])
            else { return nil }
            func uses(_ new: ChangedFiles, _ old: ChangedFiles) -> [ChangedFiles.Use] {
                [(new, file), (old, trees.previous(file))].filter { $0.1.exists }.map { $0.0.use(of: $0.1.resolved) }
            }
            let found: String? =
                uses(comparedNew, comparedOld).contains(.reachesObject)
                ? doubt(about: file, in: readers[file] ?? [], changes, report) : self.reason(uses(new, old), file)
            guard let reason = found else { return nil }
            return Omission(
                version: file.exists ? .current : .previous, unit: current.names[file.parent],
                file: current.names[file],
                line: 1, reason: reason, isWhole: false)
        }
    }

    private func reason(_ uses: [ChangedFiles.Use], _ file: Path) -> String? {
        if uses.contains(.reachesObject) { return "its unit cannot be compared with the other version" }
        let use: ChangedFiles.Use? = uses.first
        if use == .inFailedUnit { return "its unit is not rendered" }
        if case .withoutObject(let reason, let remedy)? = use { return reason + (remedy.map { " (\($0))" } ?? "") }
        let versions: [Path] = [file, previous.trees.previous(file)].filter(\.exists)
        guard ChangedFiles.mayBeInput(file), versions.isEmpty || !versions.allSatisfy(OtherTools.owns(file:)),
            !hasSameData(file)
        else { return nil }
        return "\(ChangedFiles.unread) (\(ChangedFiles.unreadRemedy))"
    }

    /// Returns the rendered releases for which the file has changed.
    private func releases(reading file: Path) -> [Unit] {
        guard file.name != "NOTES.txt", options.permissions.permitsReading(file) else { return [] }
        let includers: Set<Path> = current.includers(of: file)
        let users: [Unit] = current.units.filter {
            $0.isRendered
                && ($0.chart != nil && includers.contains($0.file) || $0.release?.files.contains(file) == true)
        }
        return users.isEmpty || hasSameData(file) ? [] : users
    }

    /// A chart can have branches that no rendering has taken.
    ///
    /// - Parameter changes: The changed files of each release.
    private func doubt(about file: Path, in users: [Unit], _ changes: [Unit.ID: [Path]], _ report: DiffReport)
        -> String?
    {
        guard !users.isEmpty else { return nil }
        let dependsOnCluster = "its effect may depend on the APIs, the objects or the releases of the cluster"
        if Chart.readsCluster(file) { return dependsOnCluster }
        let isMetadata: Bool = (Chart.lockNames + [Chart.fileName]).contains(file.name)
        let hasOwnEffect: Bool = users.contains { unit in
            guard let earlier = previous.unit(unit.id) else { return !previous.trees.previous(file).exists }
            let title: String = unit.title(current.names)
            let shown: [ObjectChange] = report.units.filter { $0.title == title }.flatMap(\.objects)
            if isMetadata { return !shown.isEmpty }
            guard earlier.deployment?.definition == unit.deployment?.definition else { return false }
            let others: [Path] = (changes[unit.id] ?? []).filter { $0 != file }
            if others.isEmpty { return !shown.isEmpty }
            return others.allSatisfy { Chart.isTemplate($0) && !$0.mentions("define ") }
                && shown.contains { $0.file == current.names[file] && !file.mentions("BasePath") }
        }
        guard !hasOwnEffect else { return nil }
        if users.contains(where: \.isFallback) {
            return "its effect may need other values than those in the chart (\(ChangedFiles.remedy))"
        }
        if !options.knowsNamespace, users.contains(where: { $0.namespace == nil }),
            [file, previous.trees.previous(file)].contains(where: { $0.mentions(".Release.Namespace") })
        {
            return "its effect may depend on the namespace (name it with --namespace)"
        }
        return users.contains { $0.chart?.mayReadCluster != false } ? dependsOnCluster : nil
    }

    /// Whether only the comments or the formatting of a YAML file have changed. The directives of ytt are comments.
    private func hasSameData(_ file: Path) -> Bool {
        let earlier: Path = previous.trees.previous(file)
        guard file.isYAML, !Chart.isTemplate(file), earlier.resolved == earlier,
            options.permissions.permitsReading(file),
            ![file, earlier].contains(where: { $0.mentions("#@") }),
            let old = try? ConfigurationFile(at: earlier),
            let new = try? ConfigurationFile(at: file)
        else { return false }
        return old.documents.map(\.value) == new.documents.map(\.value)
    }

    /// What git ignores is no part of a change, unless git tracks it or the earlier version has it.
    private func newFiles(at path: Path) -> [Path] {
        let isDirectory: Bool = path.isDirectory && !path.isLink
        if options.tracked.ignored.contains(path) || path.name == ".git" || path == previous.trees.previous {
            return []
        }
        return isDirectory ? path.entries.flatMap(newFiles) : [path]
    }
}
