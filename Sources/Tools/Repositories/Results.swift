import Manifests
import OfflineValidation

/// The verdicts of a run, without what the settings exclude.
package struct Results {
    /// A finding in a source file, which several units may share.
    private struct Place: Hashable {
        let file: String
        let template: String?
        var finding: Finding
    }

    private struct Occurrence {
        let verdict: Int
        let finding: Int
        let firstUnit: String?
        var units: Set<String?>
    }

    private var kept: [Verdict] = []
    package let settings: RepositorySettings
    private let skippedFiles: String?
    private let excludedFileCount: Int
    private var excludedObjectCount = 0
    private var excludedFindingCount = 0
    var otherToolsCount: Int
    /// The changed files that no unit uses.
    package internal(set) var unrelatedFiles: [String] = []
    /// Why the findings lack their messages.
    private var privacies: Set<Privacy> = []
    private var reported: [Place: Occurrence] = [:]
    private let hasRendered: Bool
    private let hasDirectories: Bool
    /// Says for each deployment whether it is rendered as deployed.
    private let deployments: [Bool]
    package let templatesWithoutOutput: Int

    init(of repository: Repository, _ settings: RepositorySettings) {
        self.settings = settings
        skippedFiles = repository.reader.skipped.summary
        excludedFileCount = repository.excludedCount
        otherToolsCount = repository.otherToolsCount
        hasRendered = repository.units.contains(where: \.isRendered)
        hasDirectories = !repository.names.directories.isEmpty
        deployments = repository.units.filter { $0.deployment != nil && $0.isSelected }.map {
            $0.isRendered && !$0.notes.contains(where: \.isSkipped)
        }
        templatesWithoutOutput = repository.templatesWithoutOutput
    }

    /// Whether directories have yielded no object.
    ///
    /// - Parameter acceptsEmptyPaths: Whether that is fine if nothing was left out.
    package func hasCheckedNothing(acceptsEmptyPaths: Bool) -> Bool {
        hasDirectories && kept.allSatisfy { $0.identity == nil }
            && (!acceptsEmptyPaths || kept.contains(where: \.isSkipped))
    }

    /// Whether the rendered objects of other units could remove a finding.
    var mayDependOnOtherUnits: Bool {
        let warnings: Set<Rule> = [
            .podSecurity, .admissionPolicy, .limitRange, .failedCreate, .placeholder, .notRendered, .uncheckedFile,
        ]
        return kept.contains { verdict in
            verdict.findings.contains {
                $0.rule == .unlistedFile || $0.rule == .missingSchema && settings.failsOnUnchecked
                    || verdict.identity != nil && ($0.severity == .error || $0.isExcused || warnings.contains($0.rule))
            }
        }
    }

    /// Returns the files that have such a finding.
    func files(with isMeant: (Finding) -> Bool) -> Set<Path> {
        Set(reported.keys.filter { isMeant($0.finding) }.map { Path(resolving: $0.file) })
    }

    /// Whether the paths have nothing that could be checked.
    package var isEmpty: Bool {
        kept.allSatisfy { $0.identity == nil && !$0.isSkipped && $0.findings.allSatisfy { $0.severity == .warning } }
            && !hasRendered && excludedFileCount + excludedObjectCount + excludedFindingCount == 0
    }

    /// Only the first object of a kind without a schema has a finding about that.
    package var verdicts: [Verdict] {
        var verdicts: [Verdict] = kept
        let unchecked: [Int] = kept.indices.filter { kept[$0].findings.contains { $0.rule == .missingSchema } }
        for indices in Dictionary(grouping: unchecked, by: { kept[$0].identity?.type }).values where indices.count > 1 {
            for index in indices.dropFirst() { verdicts[index].findings.removeAll { $0.rule == .missingSchema } }
            for (number, finding) in kept[indices[0]].findings.enumerated() where finding.rule == .missingSchema {
                verdicts[indices[0]].findings[number].message += ", in \(indices.count) objects"
            }
        }
        return verdicts
    }

    /// Lines that count what is skipped and excluded.
    package var omissions: [String] {
        let excluded: [String] = [
            (excludedFileCount, "file"), (excludedObjectCount, "object"), (excludedFindingCount, "finding"),
        ]
        .filter { $0.0 > 0 }.map(Report.counted)
        return [
            skippedFiles,
            deployments.contains(false)
                ? "not rendered as deployed: \(deployments.count { !$0 }) of \(Report.counted(deployments.count, "deployment"))"
                : nil,
            otherToolsCount > 0 ? "skipped \(Report.counted(otherToolsCount, "document")) of other tools" : nil,
            excluded.isEmpty ? nil : "the settings exclude \(excluded.joined(separator: ", "))",
        ].compactMap(\.self)
    }

    /// Lines that say why values are hidden.
    package var hints: [String] { Privacy.hints(privacies) }

    /// Returns the verdict with only the fields and the rules of its findings, if there is a reason.
    mutating func hiding(_ given: Verdict, for privacy: Privacy?) -> Verdict {
        guard let privacy else { return given }
        var verdict: Verdict = given
        verdict.findings = given.findings.map(\.withoutValues)
        for finding in given.findings where privacy == .secretValues {
            if finding.field == "metadata.name" { verdict.identity?.name = "(hidden)" }
            if finding.field == "metadata.namespace" { verdict.identity?.namespace = "(hidden)" }
        }
        if verdict.findings != given.findings { privacies.insert(privacy) }
        return verdict
    }

    /// Whether the same rule already fails at the same line.
    func hasFailure(like finding: Finding, of verdict: Verdict) -> Bool {
        reported.keys.contains {
            $0.file == finding.file ?? verdict.origin.file && $0.finding.line == finding.line
                && $0.finding.rule == finding.rule && ($0.finding.severity == .error || $0.finding.isUnchecked)
        }
    }

    func excludes(_ file: String, object: ObjectIdentity?, rule: Rule? = nil) -> Bool {
        !settings.exclusions.isEmpty && settings.excludes(Path(resolving: file), object: object, rule: rule)
    }

    /// - Parameter isOfTemplate: Whether a line can give many objects and list items, which then share a finding.
    mutating func add(_ given: Verdict, isOfTemplate: Bool = false) {
        let verdict: Verdict = Self.accounted(given)
        guard !excludes(verdict.origin.file, object: verdict.identity) else { return excludedObjectCount += 1 }
        var result: Verdict = verdict
        result.findings = []
        for var finding in verdict.findings.sorted(by: { $0.line < $1.line }) {
            if finding.rule == .syntax { finding.message = Finding.withoutQuotation(finding.message) }
            let file: String = finding.file ?? verdict.origin.file
            guard !excludes(file, object: verdict.identity, rule: finding.rule) else {
                excludedFindingCount += 1
                continue
            }
            let place = Place(
                file: file, template: verdict.origin.template,
                finding: isOfTemplate ? Self.generalized(finding) : finding)
            if finding.rule != .missingSchema, let first = reported[place] {
                if reported[place]?.units.insert(verdict.unit).inserted == true {
                    kept[first.verdict].findings[first.finding].otherUnitCount += 1
                }
                guard !isOfTemplate, finding.rule != .uncheckedFile, first.firstUnit == verdict.unit,
                    verdict.identity != nil
                else { continue }
            } else {
                reported[place] = Occurrence(
                    verdict: kept.count, finding: result.findings.count, firstUnit: verdict.unit, units: [verdict.unit])
            }
            result.findings.append(finding)
        }
        if result.identity != nil || !result.findings.isEmpty { kept.append(result) }
    }

    /// Returns a verdict that is skipped if a finding says so, and that has such a finding if it is skipped.
    private static func accounted(_ given: Verdict) -> Verdict {
        var verdict: Verdict = given
        if verdict.findings.contains(where: \.isUnchecked) {
            if verdict.identity != nil { verdict.isSkipped = true }
        } else if verdict.isSkipped {
            verdict.findings.append(
                Finding(
                    rule: .notRendered, severity: .warning, line: verdict.origin.line ?? 1,
                    message: "not checked: the object is not known as it is applied"))
        }
        return verdict
    }

    /// Removes what differs between the releases and the objects of one line.
    private static func generalized(_ finding: Finding) -> Finding {
        func plain(_ text: String) -> String {
            text.split(separator: "[").map { $0.drop(while: \.isNumber) }.joined(separator: "[")
        }
        var general: Finding = finding
        general.field = plain(finding.field)
        general.path = plain(finding.path)
        // Helm names a subchart's template after each parent. The first line also stands for an unknown one.
        general.message = finding.rule == .buildFailed && finding.line > 1 ? "" : plain(finding.message)
        return general
    }
}
