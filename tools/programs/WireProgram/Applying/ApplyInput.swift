import ArgumentParser
import CommandSupport
import Manifests

/// kubectl's flags for the objects to apply.
struct ApplyInput: ParsableArguments {
    @Option(
        name: [.customShort("f"), .customLong("filename")], parsing: .upToNextOption,
        help: ArgumentHelp("Files, directories, archives and URLs; - for standard input.", valueName: "path"))
    var paths: [String] = []
    @Flag(name: [.customShort("R"), .long], help: "Also read the subdirectories of a directory.")
    var recursive: Bool = false
    @Option(
        name: .shortAndLong,
        help: ArgumentHelp("Render a kustomization with the kustomize or kubectl on the PATH.", valueName: "directory"))
    var kustomize: String = ""
    /// Whether a path of `-f` may be a kustomization. It has no flag.
    var rendersKustomizations: Bool = false

    func validate() throws {
        guard kustomize.isEmpty ? !paths.isEmpty : paths.isEmpty && !recursive else {
            throw ValidationError("Name the objects either with -f, or with -k and without -R.")
        }
    }

    /// Returns the objects as JSON, with exactly the fields of their sources, and an error for each document of another tool.
    func read(allowsNone: Bool, stopsAtForeignDocument: Bool) async throws
        -> (manifests: [Manifest], foreign: [CommandError])
    {
        var list = ManifestList(isRecursive: recursive)
        list.collectsForeignDocuments = !stopsAtForeignDocument
        if !kustomize.isEmpty { try await list.render(kustomize) }
        for path in paths {
            if rendersKustomizations {
                try await list.readOrRender(path)
            } else {
                try await list.read(path) { "use -k \($0)" }
            }
        }
        if list.isEmpty, let error = list.foreignDocuments.first { throw error }
        guard allowsNone, list.isEmpty else { return (try list.asJSON(), list.foreignDocuments) }
        list.reportSkipped()
        return ([], [])
    }
}
