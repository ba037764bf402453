import Manifests
import Scheduler
import Wire

/// A file for `martlet-wire`. Each object and each problem has a line that the file can have.
func feedManifests(_ input: [UInt8]) {
    for entry in ManifestReader.read(input, file: "input", expandsTypedLists: input.count.isMultiple(of: 2)) {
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

/// A dump for `advise` and `dev --from`, which `DumpParts` cuts into objects. A rejected file adds nothing.
func feedDump(_ input: [UInt8]) {
    var dump = ClusterDump(keepsAll: input.count.isMultiple(of: 2))
    do throws(DumpError) { try dump.add(input) } catch {
        promise((1...input.count + 1).contains(error.line), "a line is outside the file: \(input)")
        promise(dump.objects.isEmpty && dump.otherObjects.isEmpty, "a rejected file has added objects: \(input)")
    }
}
