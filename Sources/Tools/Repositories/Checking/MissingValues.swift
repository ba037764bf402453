import Manifests
import OfflineValidation
import Wire

/// Excuses the objects that may get further values or patches when they are deployed.
enum MissingValues {
    private static let rules: Set<Rule> = [
        .requiredValue, .invalidValue, .unsupportedValue, .duplicateValue, .forbiddenValue, .wrongType, .rejected,
    ]

    /// Reports the errors that these can repair as not checked.
    static func excuse(_ verdict: inout Verdict, of manifest: Manifest, in unit: Unit, _ repository: Repository) {
        let errors = verdict.findings.enumerated().filter { $1.severity == .error && rules.contains($1.rule) }
        guard !errors.isEmpty, !unit.isNamed else { return }
        let template = Path(resolving: manifest.origin.file)
        let mayLackValues: Bool =
            unit.release.map { $0.mayLackValues || $0.isOverridden } == true
            || unit.missingDefaults.contains { template.mentions(".Values.\($0).") }
        let remedy: String
        if mayLackValues, errors.contains(where: { isUnset($1, in: manifest) }) {
            remedy = ChangedFiles.remedy
        } else if repository.mayPatch(manifest.identity.kind, of: unit) {
            remedy = "a deployment that is not rendered may patch it: pipe its rendered objects into this command"
        } else {
            return
        }
        for (index, _) in errors { verdict.findings[index].excuse(remedy: remedy) }
    }

    private static func isUnset(_ finding: Finding, in manifest: Manifest) -> Bool {
        finding.rule == .requiredValue || RenderedField(finding, in: manifest).isEmpty
    }
}

extension Finding {
    /// Makes an error count as not checked.
    mutating func excuse(remedy: String) {
        severity = .warning
        isExcused = true
        suggestion = remedy
    }
}
