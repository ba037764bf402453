import ByteText
import Manifests
import OfflineValidation

/// The verdicts of a run, without what the settings exclude.
package struct Results {
    /// A finding in a source file, which several units may share.
    private struct Place: Hashable {
        let file: String
        let finding: Finding
    }

    private var kept: [Verdict] = []
    private let settings: RepositorySettings
    private let skippedFiles: String?
    private let excludedFileCount: Int
    private var excludedObjectCount = 0
    private var excludedFindingCount = 0
    var otherToolsCount: Int
    /// The unit that has reported each finding.
    private var reported: [Place: String] = [:]
    private let hasRendered: Bool
    private let hasDirectories: Bool
    private let encryptedFileCount: Int
    package let templatesWithoutOutput: Int

    init(of repository: Repository, _ settings: RepositorySettings) {
        self.settings = settings
        skippedFiles = repository.reader.skipped.summary
        excludedFileCount = repository.excludedCount
        otherToolsCount = repository.otherToolsCount
        hasRendered = repository.units.contains(where: \.isRendered)
        hasDirectories = !repository.names.directories.isEmpty
        encryptedFileCount = repository.encryptedCount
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
            .podSecurity, .admissionPolicy, .limitRange, .failedCreate, .placeholder, .notRendered,
        ]
        return kept.contains { verdict in
            verdict.findings.contains {
                $0.rule == .unlistedFile
                    || verdict.identity != nil && ($0.severity == .error || warnings.contains($0.rule))
            }
        }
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
            otherToolsCount > 0 ? "skipped \(Report.counted(otherToolsCount, "document")) of other tools" : nil,
            encryptedFileCount > 0 ? "skipped \(Report.counted(encryptedFileCount, "file")) that git-crypt locks" : nil,
            excluded.isEmpty ? nil : "the settings exclude \(excluded.joined(separator: ", "))",
        ].compactMap(\.self)
    }

    func excludes(_ file: String, object: ObjectIdentity?, rule: Rule? = nil) -> Bool {
        !settings.exclusions.isEmpty && settings.excludes(Path(resolving: file), object: object, rule: rule)
    }

    mutating func add(_ verdict: Verdict) {
        guard !excludes(verdict.origin.file, object: verdict.identity) else { return excludedObjectCount += 1 }
        var result: Verdict = verdict
        result.findings = verdict.findings.sorted { $0.line < $1.line }.filter { finding in
            let place = Place(file: finding.file ?? verdict.origin.file, finding: finding)
            guard !excludes(place.file, object: verdict.identity, rule: finding.rule) else {
                excludedFindingCount += 1
                return false
            }
            guard finding.rule != .missingSchema else { return true }
            if let first = reported[place] { return first == verdict.unit ?? "" && verdict.identity != nil }
            reported[place] = verdict.unit ?? ""
            return true
        }
        if result.identity != nil || !result.findings.isEmpty { kept.append(result) }
    }
}
