import Manifests
import OfflineValidation
import Wire

/// Recognizes objects that may be incomplete on purpose: patches, ytt templates, and the resources of a
/// kustomization that is not rendered.
enum Fragments {
    /// The findings that hold for a part of an object too.
    private static let certainRules: Set<Rule> = [.unknownField, .duplicateField, .wrongType, .unsupportedValue]

    /// Replaces the errors that come from missing parts with one finding for the file.
    static func excuse(_ verdict: inout Verdict, of manifest: Manifest, in unit: Unit, _ graph: IncludeGraph) {
        let errors: [Finding] = verdict.findings.filter { $0.severity == .error }
        guard !errors.isEmpty, !unit.isRendered, !unit.isNamed else { return }
        let isIncomplete: Bool = errors.contains { $0.rule == .requiredValue }
        let isRenamed: Bool =
            manifest.identity.kind == "Namespace" && unit.kustomizations.contains { $0.content["namespace"] != nil }
        let file = Path(resolving: manifest.origin.file)
        var remedy = "if nothing applies it, delete or exclude it; otherwise name the file to see its errors"
        let reason: String
        if !unit.kustomizations.isEmpty, isIncomplete || isRenamed {
            verdict.isUnused = unit.isComponent
            reason = "it is incomplete without its kustomization"
            remedy = "resolve what keeps its kustomization from rendering"
        } else if !unit.needsRendering, errors.contains(where: isDirective) {
            verdict.isUnused = true
            reason = "it is a patch that no kustomization uses"
        } else if !unit.needsRendering, isIncomplete, graph.isBelowKustomization(file) {
            reason = "it is incomplete, and may be a patch that no kustomization lists"
        } else if isIncomplete, file.mentions("#@ load(") {
            // The directives of ytt are comments, so its templates are valid YAML without some values.
            reason = "the file is a ytt template"
            remedy = "pipe its rendered form into this command"
        } else {
            return
        }
        verdict.findings.removeAll {
            !certainRules.contains($0.rule) || isDirective($0) || !isWritten($0, in: manifest)
        }
        verdict.isSkipped = !verdict.isUnused
        verdict.findings.append(
            Finding(
                rule: verdict.isUnused ? .unlistedFile : .uncheckedFile, severity: .warning, line: 1,
                message: (verdict.isUnused ? "" : "not checked: ") + reason, suggestion: remedy))
    }

    private static func isWritten(_ finding: Finding, in manifest: Manifest) -> Bool {
        manifest.outline.map { FieldLocation(finding.path, in: $0).rest.isEmpty } ?? true
    }

    private static func isDirective(_ finding: Finding) -> Bool {
        finding.rule == .unknownField
            && ["$patch", "$retainKeys", "$setElementOrder"].contains { finding.path.contains($0) }
    }
}
