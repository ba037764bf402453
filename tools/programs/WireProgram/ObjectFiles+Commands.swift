import CommandSupport
import Manifests
import Posix

extension ObjectFiles {
    /// Throws for a chart or a kustomization, whose templates and patches look like objects.
    ///
    /// - Parameter remedy: What to do with the directory of a kustomization.
    static func checkIsPlain(_ directory: String, names: [String], remedy: (String) -> String = pipeKustomize) throws {
        if names.contains("Chart.yaml") {
            throw CommandError(
                .data, "\(directory) is a chart: pipe the output of `helm template \(directory)` into this command")
        }
        if names.contains(where: Kustomize.fileNames.contains) {
            throw CommandError(.data, "\(directory) is a kustomization: \(remedy(directory))")
        }
    }

    static func pipeKustomize(_ directory: String) -> String {
        "pipe the output of `kubectl kustomize \(directory)` into this command"
    }

    func reportSkipped() { if let summary = skipped.summary { LogOutput.writeLine(summary) } }
}
