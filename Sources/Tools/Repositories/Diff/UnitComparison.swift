import Manifests
import OfflineValidation
import Posix
import Wire

/// Compares the units of a repository with their earlier versions.
struct UnitComparison {
    /// One version of the repository. IDs and paths are those of the current version.
    private struct Side {
        let version: Omission.Version
        let units: [Unit]
        let names: PathNames
        /// The units that are not rendered, or have a file that cannot be read.
        private(set) var failed: Set<Unit.ID> = []
        private(set) var unreadFiles: Set<String> = []
        /// The units of the layout whose files are deployed.
        private(set) var replaced: Set<Unit.ID> = []
        /// Also has those outside the named paths.
        private(set) var byID: [Unit.ID: Unit] = [:]
        /// By their names.
        private let deployedFiles: Set<String>
        private let graph: IncludeGraph
        /// The files that a kustomization or a chart reads, and the directories of included kustomizations.
        private var included: Set<String> = []
        /// The objects as they are applied, by their files.
        private var objects: [String: [ObjectIdentity]] = [:]

        init(_ repository: Repository, _ version: Omission.Version, names: PathNames) {
            self.version = version
            self.names = names
            units = repository.units
            graph = repository.graph
            deployedFiles = Set(repository.units.flatMap(\.deployedFiles).map { names[$0] })
            replaced = Set(repository.replaced.map(id))
            for unit in units + repository.outsideUnits {
                byID[id(unit.id)] = unit
                let problems: [String] = unit.entries.filter { $0.manifest == nil }.map(\.file)
                if unit.isSelected, !unit.isAsApplied || !problems.isEmpty { failed.insert(id(unit.id)) }
                unreadFiles.formUnion((problems + (unit.needsRendering ? [] : unit.notes.map(\.origin.file))).map(name))
                for manifest in unit.manifests where unit.isRendered {
                    objects[name(manifest.origin.file), default: []].append(manifest.identity)
                }
            }
            for path in graph.inputs {
                included.insert(names[Kustomization.fileNames.contains(path.name) ? path.parent : path])
            }
        }

        /// Whether an object stands alone only in this version, since a kustomization of the other one includes it.
        ///
        /// Its own unit then appears or disappears, which adds and removes nothing.
        func isIncluded(_ manifest: Manifest, of unit: Unit, onlyIn other: Side) -> Bool {
            let file = name(manifest.origin.file)
            let start = (unit.deployer?.path ?? (unit.needsRendering ? unit.directory : nil)).map { names[$0] } ?? file
            guard !unit.isNamed, isIncluded(start, onlyIn: other) else { return false }
            guard graph.isApplied(unit) else { return true }
            // A plain directory that gets its own kustomization is compared with it.
            let isConverted = other.byID[Unit.ID(directory: id(unit.id).directory, variant: "kustomization")] != nil
            return (unit.needsRendering || !isConverted)
                && other.objects[file]?.contains {
                    $0.kind == manifest.identity.kind && ObjectKey.mayRename(manifest.identity.name, to: $0.name)
                } == true
        }

        /// Whether a unit begins at something that only the other version includes or deploys, so nothing applies it.
        func beginsAlone(_ unit: Unit, unlikeIn other: Side) -> Bool {
            guard let start = unit.deployer.map({ names[$0.path] }) else { return isSubstitute(unit, in: other) }
            return isSubstitute(unit, in: other) || isIncluded(start, onlyIn: other)
                || other.deployedFiles.contains(start) && !deployedFiles.contains(start)
        }

        /// Whether a unit of the layout has only taken the place of the first or the last deployment of its files.
        func isSubstitute(_ unit: Unit, in other: Side) -> Bool {
            let root: Unit.ID = id(unit.ancestors.first ?? unit.id)
            return other.byID[id(unit.id)] == nil && other.replaced.contains(root) && !replaced.contains(root)
        }

        private func isIncluded(_ path: String, onlyIn other: Side) -> Bool {
            other.included.contains(path) && !included.contains(path)
        }

        /// Whether an object of a plain directory belongs to a deployment in the other version.
        func isDeployed(_ manifest: Manifest, of unit: Unit, in other: Side) -> Bool {
            !unit.needsRendering && !unit.isNamed && other.deployedFiles.contains(name(manifest.origin.file))
        }

        func id(_ own: Unit.ID) -> Unit.ID { names.trees?.current(own) ?? own }

        func title(_ unit: Unit) -> String {
            let isUnlisted: Bool = !unit.needsRendering && !unit.isNamed && !graph.isApplied(unit)
            return unit.title(names) + (isUnlisted ? " (files that its kustomization does not list)" : "")
        }

        /// Whether an object of the other version comes from a dependency that this version has not downloaded.
        func lacksDependency(of manifest: Manifest, in id: Unit.ID) -> Bool {
            byID[id]?.missingDefaults.contains { manifest.origin.template?.contains("/charts/\($0)/") == true } == true
        }

        func name(_ file: String) -> String { names[Path(resolving: file)] }
    }

    private let renderer: Renderer
    private let previous: PreviousVersions
    private let settings: RepositorySettings
    private let knowsNamespace: Bool
    private let old: Side
    private let new: Side
    private let pruning: Pruning
    /// The earlier objects that still exist.
    private var kept: Set<PreviousVersions.Position> = []
    private var omissions: [Omission] = []
    /// The removed units whose objects others may take over, and those others.
    private var handedOver: Set<Unit.ID> = []
    /// The earlier units that were rendered once more, by their indices.
    private var earlierRepetitions: [Int: Unit] = [:]
    /// The units that the report covers, without the objects that it leaves to other units.
    private(set) var coverage: (old: [Unit], new: [Unit]) = ([], [])

    init(_ current: Repository, _ previous: PreviousVersions, _ options: RepositoryCheck.Options) {
        renderer = current.renderer
        self.previous = previous
        settings = options.settings
        knowsNamespace = options.knowsNamespace
        var names: PathNames = current.names
        new = Side(current, .current, names: names)
        names.trees = previous.trees
        old = Side(previous.repository, .previous, names: names)
        pruning = Pruning(old: old.byID, new: new.byID, trees: previous.trees)
    }

    mutating func report(_ check: inout RepositoryCheck) async throws -> DiffReport {
        for unit in old.units where !old.beginsAlone(unit, unlikeIn: new) {
            let successors: [Unit] = pruning.successors(of: unit).filter { !new.beginsAlone($0, unlikeIn: old) }
            if !successors.isEmpty { handedOver.formUnion(successors.map(\.id) + [old.id(unit.id)]) }
        }
        let earlier: [Int] = old.units.indices.filter {
            isCompared(old.units[$0], of: old, with: new) && !pruning.isOrphaned(old.units[$0])
        }
        let compared: [Int] = new.units.indices.filter { isCompared(new.units[$0], of: new, with: old) }
        coverage.old = earlier.map { covered(old.units[$0], of: old, with: new) }
        coverage.new = compared.map { covered(new.units[$0], of: new, with: old) }
        var changes: [Unit.ID: UnitChange] = [:]
        let repeated: [Int] = compared.filter { new.units[$0].release != nil && hasEdits(new.units[$0]) }
        let repetitions: [Int: Unit] = Dictionary(
            uniqueKeysWithValues: zip(repeated, try await renderer.rendered(repeated.map { new.units[$0] })))
        let progress = ProgressBar(total: compared.count, unit: "units compared")
        defer { progress.clear() }
        for index in compared {
            changes[new.units[index].id] = try await change(at: index, repetition: repetitions[index], &check)
            progress.advance(by: 1)
        }
        for index in earlier {
            let unit: Unit = old.units[index]
            changes[old.id(unit.id), default: UnitChange(title: old.title(unit))].objects += removals(at: index)
        }
        let units: [UnitChange] = changes.sorted { ($0.value.title, $0.key.variant) < ($1.value.title, $1.key.variant) }
            .map(\.value).filter { !$0.objects.isEmpty }
        var seen: Set<Omission> = []
        return DiffReport(units: units, omissions: omissions.filter { seen.insert($0).inserted })
    }

    /// Also records why a unit or a part of it is left out.
    private mutating func isCompared(_ unit: Unit, of side: Side, with other: Side) -> Bool {
        let id: Unit.ID = side.id(unit.id)
        // A plain directory is a substitute file by file.
        guard unit.isSelected, !unit.needsRendering || !side.isSubstitute(unit, in: other) else { return false }
        // A component and a layer of values need not build alone.
        let isPart: Bool =
            unit.isComponent || unit.release?.origin == .environment && other.byID[id]?.isRendered != true
        omissions += Self.omissions(of: unit, in: side, isExpected: (unit.isRemote || isPart) && !unit.hasErrors)
        guard unit.isAsApplied else { return false }
        if let counterpart = other.byID[id], !counterpart.isOutside { return counterpart.isAsApplied }
        // The defaults of the other version need values, which does not remove or add their objects.
        let siblings: [Unit] = other.units.filter { $0.release != nil && other.id($0.id).directory == id.directory }
        if unit.release?.origin == .defaults, siblings.contains(where: { $0.release?.origin == .environment }) {
            let reason = "the chart is not rendered with its defaults alone"
            omit(side.names[unit.file], of: unit.title(side.names), in: other.version, reason)
            return false
        }
        let chain: [Unit.ID] = unit.ancestors.map(side.id)
        let failed: Unit? = chain.first(where: other.failed.contains).flatMap { other.byID[$0] }
        // An ApplicationSet that is no longer expanded may still have the Application.
        let unexpanded: Unit? = other.byID.values.first {
            $0.isUnavailable && $0.ancestors.map(other.id) == chain
                && (other.id($0.id) == id
                    || side.byID[other.id($0.id)] == nil
                        && other.names[$0.file] == unit.deployment.map { side.names[$0.file] })
        }
        guard let cause = failed ?? unexpanded else {
            guard handedOver.contains(id) else { return true }
            omitHandover(of: unit, in: side)
            return false
        }
        omissions.append(
            Omission(
                version: other.version, unit: unit.title(side.names), file: side.names[unit.file], line: 1,
                reason: "what deploys it cannot be rendered or read", isWhole: true, isExpected: cause.isRemote))
        return false
    }

    /// Records a part that is not compared, although the rest is.
    private mutating func omit(_ file: String, of unit: String, in version: Omission.Version, _ reason: String) {
        omissions.append(Omission(version: version, unit: unit, file: file, line: 1, reason: reason, isWhole: false))
    }

    private func covered(_ unit: Unit, of side: Side, with other: Side) -> Unit {
        guard !unit.needsRendering else { return unit }
        var result: Unit = unit
        result.entries.removeAll { entry in
            guard let manifest = entry.manifest else { return false }
            return side.isDeployed(manifest, of: unit, in: other) || side.isIncluded(manifest, of: unit, onlyIn: other)
        }
        return result
    }

    /// Records a unit whose objects another one may take over, and names those whose loss would be destructive.
    private mutating func omitHandover(of unit: Unit, in side: Side) {
        let doubt: String =
            unit.deployment == nil
            ? "the values file may have been renamed or replaced, so the release's objects may be deleted"
            : "something else now applies the deployment, so its objects may be pruned"
        let endangered: [String] = unit.manifests.filter {
            side.version == .previous && ObjectChange.isLoss($0.identity) && !pruning.keeps($0, of: unit)
        }.map { identity(of: $0, in: unit).title }
        let file: Path = unit.deployment?.file ?? unit.release?.values.last ?? unit.file
        omissions.append(
            Omission(
                version: side.version, unit: unit.title(side.names), file: side.names[file], line: 1,
                reason: doubt + (endangered.isEmpty ? "" : ", including \(endangered.joined(separator: ", "))"),
                isWhole: true, isExpected: true))
    }

    /// The messages of errors and of tools are left out, since they can quote a Secret.
    private static func omissions(of unit: Unit, in side: Side, isExpected: Bool) -> [Omission] {
        func omission(_ file: String, _ line: Int, _ reason: String, isWhole: Bool) -> Omission {
            Omission(
                version: side.version, unit: unit.title(side.names), file: side.name(file), line: line, reason: reason,
                isWhole: isWhole, isExpected: isExpected, lacksRenderer: unit.lacksRenderer)
        }
        let remedy = "`martlet validate` has the details"
        var found: [Omission] = []
        for (index, note) in unit.notes.enumerated() {
            let isFatal: Bool = !unit.isAsApplied && index == unit.notes.count - 1
            for finding in note.findings
            where finding.rule != .outsideFile && (finding.rule != .missingPath || !unit.isRendered) {
                let isShown: Bool =
                    [.missingPath, .missingRenderer, .unsetVariable, .unlistedFile].contains(finding.rule)
                    || finding.rule == .notRendered && !(isFatal && unit.quotesTool)
                let shown: Finding = unit.privacy == nil ? finding : finding.withoutValues
                let text = String(shown.message.trimmingPrefix("not checked: "))
                let reason: String =
                    isShown
                    ? text + (finding.suggestion.map { " (\($0))" } ?? "") : "\(finding.rule.summary) (\(remedy))"
                found.append(omission(note.origin.file, finding.line, reason, isWhole: isFatal))
            }
        }
        for case .failure(let problem) in unit.entries where unit.isAsApplied {
            let reason = "A document is not a valid object (\(remedy))"
            found.append(omission(problem.origin.file, problem.origin.line ?? 1, reason, isWhole: true))
        }
        return found
    }

    private func hasEdits(_ unit: Unit) -> Bool {
        previous.objects(for: unit).contains { $1.manifest.bytes != unit.entries[$0].manifest?.bytes }
    }

    /// Returns the added and the changed objects.
    ///
    /// - Parameter repetition: The same unit, rendered once more.
    private mutating func change(at index: Int, repetition: Unit?, _ check: inout RepositoryCheck) async throws
        -> UnitChange
    {
        let unit: Unit = new.units[index]
        let earlier: [Int: PreviousVersions.Object] = previous.objects(for: unit)
        kept.formUnion(earlier.values.map(\.position))
        var change = UnitChange(title: new.title(unit))
        let sources: [Unit] = Set(earlier.values.map(\.position.unit)).sorted().map { old.units[$0] }
        change.previousTitles = sources.filter { old.id($0.id) != unit.id }.map { $0.title(old.names) }
        func previousFile(of manifest: Manifest, at entry: Int) -> String? {
            guard !unit.needsRendering, let before = earlier[entry]?.manifest else { return nil }
            let file: String = old.name(before.origin.file)
            return file == new.name(manifest.origin.file) ? nil : file
        }
        let edited: [(entry: Int, manifest: Manifest, previousFile: String?)] = unit.entries.enumerated().compactMap {
            entry, result in
            guard let manifest = result.manifest else { return nil }
            let moved: String? = previousFile(of: manifest, at: entry)
            guard manifest.bytes != earlier[entry]?.manifest.bytes || moved != nil,
                !settings.excludes(Path(resolving: manifest.origin.file), object: manifest.identity),
                !new.isDeployed(manifest, of: unit, in: old)
            else { return nil }
            return (entry, manifest, moved)
        }
        guard !edited.isEmpty else { return change }
        let verdicts: [Verdict?] = try await check.verdicts(for: unit, at: index)
        for (entry, manifest, moved) in edited {
            let file: String = new.name(manifest.origin.file)
            guard let verdict = verdicts[entry], !old.lacksDependency(of: manifest, in: unit.id),
                earlier[entry] != nil
                    || !old.unreadFiles.contains(file) && !new.isIncluded(manifest, of: unit, onlyIn: old)
            else {
                continue
            }
            var object = ObjectChange(
                kind: earlier[entry] == nil ? .added : .changed, identity: identity(of: manifest, in: unit), file: file,
                previousFile: moved)
            if let before = earlier[entry] {
                try await addFields(to: &object, from: before, to: manifest, repetition: repetition, check.validator)
                // Otherwise an object without a namespace goes wherever it is applied.
                let isPlaced: Bool = knowsNamespace || unit.namespace != nil
                if isPlaced || previous.key(of: manifest, in: unit).namespace.isEmpty {
                    object.fields.removeAll { $0.path == "metadata.namespace" }
                }
                guard !object.fields.isEmpty || moved != nil else {
                    for field in object.randomFields {
                        let reason = "\(field) of \(object.identity.title) differs in every rendering"
                        omit(file, of: change.title, in: .current, reason)
                    }
                    continue
                }
            } else {
                object.fields = check.validator.fields(of: ClusterCheck.withoutSOPS(manifest))
            }
            let privacy: Privacy? =
                check.repository.privacy(ofFile: manifest.origin.file, in: unit)
                ?? earlier[entry].flatMap(previous.privacy(of:))
            if privacy != nil || manifest.isMalformed || earlier[entry]?.manifest.isMalformed == true {
                if let privacy, !object.fields.allSatisfy(\.isHidden) { change.privacies.insert(privacy) }
                object.fields = object.fields.map(\.hidden)
            }
            let errors: [Finding] = verdict.findings.filter { finding in
                finding.severity == .error
                    && !settings.excludes(
                        Path(resolving: finding.file ?? file), object: manifest.identity, rule: finding.rule)
            }
            if verdict.findings.contains(where: { $0.rule == .unusablePrevious }) {
                let reason =
                    "the update of \(object.identity.title) is not checked (`martlet validate --previous` says why)"
                omit(file, of: change.title, in: .current, reason)
            }
            object.mark(manifest, errors: errors)
            change.objects.append(object)
        }
        return change
    }

    /// Charts generate passwords and certificates, which are no part of the change.
    private mutating func addFields(
        to object: inout ObjectChange, from before: PreviousVersions.Object, to after: Manifest, repetition: Unit?,
        _ validator: Validator
    ) async throws {
        func changes(_ one: Manifest, _ other: Manifest) -> [FieldChange] {
            validator.changes(from: ClusterCheck.withoutSOPS(one), to: ClusterCheck.withoutSOPS(other))
        }
        func randomFields(of manifest: Manifest, in repetition: Unit?) -> [FieldChange] {
            let again: Manifest? = repetition?.manifests.first { $0.identity == manifest.identity }
            return again.map { $0.bytes == manifest.bytes ? [] : changes(manifest, $0) } ?? []
        }
        object.fields = changes(before.manifest, after)
        let random: [FieldChange] = randomFields(of: after, in: repetition)
        guard !random.isEmpty else { return }
        let index: Int = before.position.unit
        if earlierRepetitions[index] == nil, old.units[index].needsRendering {
            earlierRepetitions[index] = try await previous.repository.renderer.rendered([old.units[index]]).first
        }
        let earlier: [FieldChange] = randomFields(of: before.manifest, in: earlierRepetitions[index])
        object.randomFields = random.map(\.path)
        object.fields.removeAll { field in
            guard field.kind == .changed, let one = earlier.first(where: { $0.path == field.path }),
                let other = random.first(where: { $0.path == field.path })
            else { return false }
            return Self.keptLines(of: one) == Self.keptLines(of: other)
        }
    }

    private static func keptLines(of field: FieldChange) -> [Substring] {
        let after: Set<Substring> = Set(field.new?.asString?.split(separator: "\n") ?? [])
        return (field.old?.asString?.split(separator: "\n") ?? []).filter(after.contains)
    }

    private func removals(at index: Int) -> [ObjectChange] {
        let unit: Unit = old.units[index]
        // The templates that a removed Chart.yaml leaves behind cannot be read, but their objects are gone.
        let mayBeUnread: Bool =
            unit.chart == nil || new.units.contains { $0.isRendered && $0.chart != nil && $0.id == old.id(unit.id) }
        return unit.entries.enumerated().compactMap { entry, result in
            guard let manifest = result.manifest, !kept.contains(PreviousVersions.Position(unit: index, entry: entry))
            else { return nil }
            let file: String = old.name(manifest.origin.file)
            let isForeign: Bool =
                !unit.isRendered && manifest.identity.isCustom && OtherTools.lacksObjectFields(manifest)
            guard !isForeign, !new.lacksDependency(of: manifest, in: old.id(unit.id)),
                !old.isDeployed(manifest, of: unit, in: new),
                !mayBeUnread || !new.unreadFiles.contains(file), !old.isIncluded(manifest, of: unit, onlyIn: new),
                !settings.excludes(Path(resolving: file), object: manifest.identity)
            else { return nil }
            var object = ObjectChange(kind: .removed, identity: identity(of: manifest, in: unit), file: file)
            if !pruning.keeps(manifest, of: unit) { object.markLoss() }
            return object
        }
    }

    /// An object of a built-in kind gets the namespace of its release or its deployment.
    private func identity(of manifest: Manifest, in unit: Unit) -> ObjectIdentity {
        var identity: ObjectIdentity = manifest.identity
        if unit.namespace != nil, !identity.isCustom {
            identity.namespace = previous.key(of: manifest, in: unit).namespace
        }
        return identity
    }
}
