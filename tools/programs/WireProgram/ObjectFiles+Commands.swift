import CommandSupport
import Manifests
import Posix

extension ObjectFiles {
    /// Returns the files of a command whose objects may end up in a cluster.
    ///
    /// - Parameter remedy: What to do with the directory of a kustomization.
    /// - Throws: Also for a chart or a kustomization, whose templates and patches look like objects.
    mutating func plainFiles(
        at paths: [String],
        remedy: (String) -> String = { "pipe the output of `kubectl kustomize \($0)` into this command" }
    ) throws -> [InputFile] {
        var problem: String?
        let files: [InputFile] = try files(at: paths) { directory, names in
            if problem == nil, names.contains("Chart.yaml") {
                problem = "\(directory) is a chart: pipe the output of `helm template \(directory)` into this command"
            } else if problem == nil, names.contains(where: Kustomize.fileNames.contains) {
                problem = "\(directory) is a kustomization: \(remedy(directory))"
            }
            return problem == nil
        }
        if let problem { throw CommandError(.data, problem) }
        return files
    }

    func reportSkipped() { if let summary = skipped.summary { LogOutput.writeLine(summary) } }
}
