import Manifests
import OfflineValidation
import Wire

/// Recognizes documents that are incomplete on purpose: unused patches, ytt templates, and the resources of a
/// kustomization that is not rendered.
struct Fragments {
    private let base: Path
    private var templates: [String: Bool] = [:]

    /// The findings that hold for a part of an object too.
    private static let certainRules: Set<Rule> = [.unknownField, .duplicateField, .wrongType, .unsupportedValue]

    init(_ repository: Repository) {
        base = repository.names.base
    }

    /// Replaces the errors that come from missing parts with one warning.
    mutating func excuse(_ verdict: inout Verdict, of manifest: Manifest, in unit: Unit) {
        let errors: [Finding] = verdict.findings.filter { $0.severity == .error }
        guard !errors.isEmpty, !unit.isRendered, !unit.isNamed else { return }
        let isIncomplete: Bool = errors.contains { $0.rule == .requiredValue }
        let isRenamed: Bool =
            manifest.identity.kind == "Namespace" && unit.kustomizations.contains { $0.content["namespace"] != nil }
        let file = Path(resolving: manifest.origin.file)
        let reason: String
        if !unit.kustomizations.isEmpty, isIncomplete || isRenamed {
            verdict.isUnused = unit.isComponent
            reason = "the object is incomplete without its kustomization"
        } else if errors.contains(where: Self.isDirective) {
            verdict.isUnused = !unit.needsRendering
            reason = "the object is a patch that no kustomization uses"
        } else if isIncomplete, looksLikePatch(file) {
            reason = "the object is incomplete, and looks like a patch that no kustomization uses"
        } else if isIncomplete, isTemplate(manifest.origin.file) {
            reason = "the file is a ytt template"
        } else {
            return
        }
        let first: Finding = errors.first { $0.rule == .requiredValue } ?? errors[0]
        verdict.isSkipped = !verdict.isUnused
        verdict.findings.removeAll {
            !Self.certainRules.contains($0.rule) || Self.isDirective($0) || !Self.isWritten($0, in: manifest)
        }
        let remedy: String =
            unit.needsRendering
            ? "resolve what keeps its kustomization from rendering"
            : "use the file in a kustomization, delete it, or exclude it in \(RepositorySettings.fileName)"
        verdict.findings.append(
            Finding(
                rule: verdict.isUnused ? .unlistedFile : .notRendered, severity: .warning,
                line: manifest.origin.line ?? 1,
                message: (verdict.isUnused ? "" : "not checked: ") + reason
                    + (first.field.isEmpty ? "" : " (\(first.field))"),
                suggestion: remedy))
    }

    /// The directives of ytt are comments, so its templates are valid YAML without some values.
    private mutating func isTemplate(_ file: String) -> Bool {
        if let known = templates[file] { return known }
        let head: [UInt8] = Array((try? Path(resolving: file).read())?.prefix(4_096) ?? [])
        let isTemplate: Bool = head.textLines.contains { $0.hasPrefix("#@ load(") }
        templates[file] = isTemplate
        return isTemplate
    }

    private static func isWritten(_ finding: Finding, in manifest: Manifest) -> Bool {
        manifest.outline.map { FieldLocation(finding.path, in: $0).rest.isEmpty } ?? true
    }

    private static func isDirective(_ finding: Finding) -> Bool {
        finding.rule == .unknownField
            && ["$patch", "$retainKeys", "$setElementOrder"].contains { finding.path.contains($0) }
    }

    private func looksLikePatch(_ file: Path) -> Bool {
        let words: [Substring] = file.relative(to: base).lowercased().split { !$0.isLetter }
        return words.contains("patch") || words.contains("patches")
    }
}
