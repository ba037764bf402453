import Manifests
import OfflineValidation
import Wire

/// Reports the variables that a Flux Kustomization does not set, and that have no default.
enum UnsetVariables {
    private static let gate: String = "StrictPostBuildSubstitutions"

    /// Whether each kustomize-controller in the files fails at such a variable: by its gate, or else since Flux 2.9.
    static func areRejected(by written: WrittenObjects) -> Bool {
        let controllers = written.all(ofKind: "Deployment").filter { $0.identity.name == "kustomize-controller" }
        guard !controllers.isEmpty, !written.mention("\(gate)=false") else { return false }
        return controllers.allSatisfy { controller in
            let label = controller.content?.text("metadata", "labels", "app.kubernetes.io/version") ?? ""
            let version = label.trimmingPrefix("v").split(separator: ".").compactMap { Int($0) }
            return !version.lexicographicallyPrecedes([2, 9])
                || controller.bytes.firstRange(of: "\(gate)=true".utf8) != nil
        }
    }

    static func finding(_ names: Set<String>, in manifest: Manifest, of deployment: Deployment) -> Finding {
        let variables = names.sorted().map { "${\($0)}" }.joined(separator: ", ")
        let isRejected = deployment.variables?.isStrict == true
        let effect = isRejected ? "this repository's Flux fails" : "Flux 2.9 fails, and earlier versions use empty text"
        return manifest.finding(
            .unsetVariable, isRejected ? .error : .warning,
            "\(deployment.title) does not set \(variables) of \(manifest.identity.title), so \(effect)",
            suggestion: "set the variable or give it a default; in a script, begin it with $$")
    }
}
