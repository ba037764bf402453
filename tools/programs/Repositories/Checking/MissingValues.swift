import Manifests
import OfflineValidation
import Wire

/// Excuses the objects of a release that may get further values when it is deployed.
enum MissingValues {
    private static let rules: Set<Rule> = [
        .requiredValue, .invalidValue, .unsupportedValue, .duplicateValue, .forbiddenValue, .wrongType, .rejected,
    ]

    /// Turns the errors that values can repair into warnings.
    static func excuse(_ verdict: inout Verdict, of manifest: Manifest, in unit: Unit) {
        guard let release = unit.release, !verdict.findings.isEmpty else { return }
        let template = Path(resolving: manifest.origin.file)
        let lacksDefaults: Bool = unit.missingDefaults.contains { template.mentions(".Values.\($0).") }
        guard release.mayLackValues || release.isOverridden || lacksDefaults else { return }
        let errors: [Int] = verdict.findings.indices.filter {
            verdict.findings[$0].severity == .error && rules.contains(verdict.findings[$0].rule)
        }
        // The values that are known are meant as they are.
        let isUndeployed: Bool = release.origin == .defaults && release.mayLackValues
        guard isUndeployed || errors.contains(where: { isUnset(verdict.findings[$0], in: manifest) })
        else { return }
        // Defaults that are overridden are checked in the releases of the chart's values files.
        let isCheckedElsewhere: Bool = release.isOverridden && !release.mayLackValues && !lacksDefaults
        for index in errors {
            verdict.findings[index].severity = .warning
            verdict.findings[index].isExcused = !isCheckedElsewhere
            verdict.findings[index].suggestion =
                isCheckedElsewhere ? "the chart may get other values when it is deployed" : ChangedFiles.remedy
        }
    }

    private static func isUnset(_ finding: Finding, in manifest: Manifest) -> Bool {
        finding.rule == .requiredValue || RenderedField(finding, in: manifest).isEmpty
    }
}
