import Manifests
import OfflineValidation
import Wire

/// The patches that Flux and Argo CD apply after rendering. Repositories use them to set required fields in one place.
///
/// A deployment is rendered with its patches. They excuse findings in other units, which an artifact may contain.
struct ControllerPatches {
    private struct Patch {
        let kind: String
        /// Empty for all objects of the kind.
        let name: String
        /// A strategic merge patch, or a list of JSON Patch operations.
        let content: Outline
    }

    private var patches: [Patch] = []

    /// Aliases can multiply nested patches.
    private static let patchesMax = 10_000
    private static let kinds: Set = [Deployments.kustomizationKind, Deployments.applicationKind]

    init(_ units: [Unit]) {
        var pending: [Outline] = units.flatMap { unit in
            unit.manifests.filter { Self.kinds.contains($0.identity.qualifiedKind) }.compactMap(\.outline)
        }
        // A kustomization that is not rendered may add patches to such an object.
        let files = Set(units.filter { !$0.isRendered }.flatMap(\.kustomizations).flatMap(\.patches))
        for file in files where file.mentions("patches:") {
            pending += ((try? ConfigurationFile(at: file))?.documents ?? []).map(\.outline)
        }
        while patches.count < Self.patchesMax, let object = pending.popLast() {
            let list: Outline? = object["spec"]?["patches"] ?? object["spec"]?["source"]?["kustomize"]?["patches"]
            for entry in list?.elements ?? [] {
                // A patch that cannot be parsed sets nothing.
                guard let text = entry["patch"]?.text,
                    let content = (try? ConfigurationFile(whole: Array(text.utf8)))?.documents.first?.outline
                else { continue }
                let name: String = (entry["target"] ?? content["metadata"])?["name"]?.text ?? ""
                let isPattern: Bool = name.contains { "*+|[(".contains($0) }
                let kind: String = (entry["target"]?["kind"] ?? content["kind"])?.text ?? ""
                patches.append(Patch(kind: kind, name: isPattern ? "" : name, content: content))
                // A patch of a Flux Kustomization can add further patches.
                pending.append(content)
            }
        }
    }

    /// Removes the errors about missing fields that a patch sets, and about strings that it replaces.
    func excuse(_ verdict: inout Verdict) {
        guard let object = verdict.identity else { return }
        let count: Int = verdict.findings.count
        verdict.findings.removeAll { finding in
            let isAboutString: Bool = [.invalidValue, .unsupportedValue].contains(finding.rule) && finding.value != nil
            return (finding.rule == .requiredValue || isAboutString) && sets(finding.path, of: object)
        }
        guard verdict.findings.count < count else { return }
        verdict.isSkipped = true
        // What remains about the whole object is that its CEL rules have not run.
        verdict.findings.removeAll { $0.rule == .invalidValue && $0.path.isEmpty }
    }

    private func sets(_ path: String, of object: ObjectIdentity) -> Bool {
        let pointer: String = path.split { ".[]".contains($0) }.map { "/\($0)" }.joined()
        return patches.contains { patch in
            patch.kind == object.kind && (patch.name.isEmpty || patch.name == object.name)
                && (FieldLocation(path, in: patch.content).rest.isEmpty
                    || patch.content.elements.contains { $0["path"]?.text == pointer && $0["value"] != nil })
        }
    }
}
