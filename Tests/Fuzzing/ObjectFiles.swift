import Manifests
import Wire

/// A file for `martlet-wire`. Each object and each problem has a line that the file can have.
func feedManifests(_ input: [UInt8]) {
    for entry in ManifestReader.read(
        input, file: "input", for: input.count.isMultiple(of: 2) ? .manifests : .conversion)
    {
        let line: Int?
        switch entry {
        case .success(let manifest):
            line = manifest.origin.line
            _ = manifest.removingMetadata("name").content
        case .failure(let problem): line = problem.origin.line
        }
        promise((1...input.count + 1).contains(line ?? 1), "a line is outside the file: \(input)")
    }
}

/// A dump or an archive for `advise` and `dev --from`, and a file of patterns.
func feedDump(_ input: [UInt8]) {
    var dump = ClusterDump(kinds: nil)
    var files = ObjectFiles(for: .dump)
    do {
        try files.forEachContent(of: InputFile("input"), bytes: input) { try dump.add($1, of: $0) }
    } catch { promise(error is InputError || error is ManifestProblem, "an unexpected error: \(input)") }
    do { try dump.add(input, of: InputFile("pods.json", isNamed: false)) } catch {
        promise(false, "one file of a bundle ends the run: \(input)")
    }
    for pattern in IgnorePattern.all(in: input) { _ = pattern.matches(["a", "b.yaml"], isDirectory: false) }
}
