import ArgumentParser
import CommandSupport
import Glibc
import Manifests
import Posix
import Repositories
import Wire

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
    var kustomize: String?

    func validate() throws {
        guard kustomize == nil ? !paths.isEmpty : paths.isEmpty && !recursive else {
            throw ValidationError("Name the objects either with -f, or with -k and without -R.")
        }
    }

    /// Returns the objects as JSON, with exactly the fields of their sources.
    func manifests() async throws -> [Manifest] {
        var list = ManifestList()
        var files = ObjectFiles()
        files.isRecursive = recursive
        if let kustomize { try list.add(rendered: try await Kustomize.render(kustomize), from: kustomize) }
        for path in paths.flatMap(Self.expanded) {
            guard path.hasPrefix("http://") || path.hasPrefix("https://") else {
                let found = try files.plainFiles(at: [path]) { "use -k \($0)" }
                for file in found { try files.read(file) { try list.add($0) } }
                continue
            }
            try files.forEachContent(of: InputFile(path), bytes: try await Self.download(path)) { file, bytes in
                try ManifestReader.read(bytes, of: file, for: .manifests) { try list.add($0) }
            }
        }
        files.reportSkipped()
        return try list.asJSON(from: paths + [kustomize].compactMap { $0 }) { (manifest) throws(DecodeError) in
            // kubectl sends only the last value of a repeated key, and no escaped slash, which servers reject.
            if !manifest.duplicates.isEmpty || manifest.bytes.contains(text: "\\/"), let object = manifest.content {
                return Value.map(object).json
            }
            var source = manifest
            try source.restoreDroppedFields()
            return try source.json()
        }
    }

    /// As in kubectl, commas separate paths, and a path can be a pattern.
    private static func expanded(_ argument: String) -> [String] {
        guard !Files.exists(argument), !argument.isEmpty else { return [argument] }
        return argument.split(separator: ",").map(String.init).flatMap { pattern -> [String] in
            var found = unsafe glob_t()
            defer { unsafe globfree(&found) }
            guard !Files.exists(pattern), unsafe glob(pattern, 0, nil, &found) == 0 else { return [pattern] }
            return unsafe (0..<Int(found.gl_pathc)).compactMap {
                unsafe found.gl_pathv[$0].map { unsafe String(cString: $0) }
            }
        }
    }

    private static func download(_ url: String) async throws -> [UInt8] {
        var reason = "HTTP 404"
        do { if let bytes = try await Download.content(of: url) { return bytes } } catch { reason = "\(error)" }
        throw CommandError(.noInput, "cannot download \(url) (\(reason)): check the URL, or name a local copy")
    }
}
