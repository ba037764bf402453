import CommandSupport
import Glibc
import Manifests
import Posix
import Repositories
import Wire

/// Reads the objects that a command is about to send or to encode.
///
/// It skips no manifest: a file or a document that is no object is an error.
struct ManifestList {
    /// Whether the reading goes on after a document of another tool, such as a chart's values.
    var collectsForeignDocuments: Bool = false
    /// The errors for those documents, which the command must report.
    private(set) var foreignDocuments: [CommandError] = []
    private var files: ObjectFiles
    private let isRecursive: Bool
    private var manifests: [Manifest] = []
    /// What the user has named, as messages show it.
    private var names: [String] = []

    /// The lines of the fields take more memory than an object, and only improve messages.
    private static let outlinesMax: Int = 10_000

    init(for purpose: ManifestReader.Purpose = .manifests, isRecursive: Bool = true) {
        files = ObjectFiles(for: purpose)
        files.expectsManifests = true
        self.isRecursive = isRecursive
    }

    // MARK: Reading

    /// Adds the objects of one value of `-f`.
    ///
    /// - Parameter remedy: What to do with the directory of a kustomization.
    mutating func read(_ argument: String, remedy: (String) -> String = ObjectFiles.pipeKustomize) async throws {
        let purpose: ManifestReader.Purpose = files.purpose
        for path in Self.expanded(argument) {
            var entries: [Manifest] = []
            var foreign: [CommandError] = []
            let collects: Bool = collectsForeignDocuments
            let room: Int = Self.outlinesMax - manifests.count
            func add(_ entry: ManifestReader.Entry) throws {
                if collects, case .failure(let problem) = entry, case .foreign = problem.cause {
                    return foreign.append(CommandError(problem, at: problem.origin.place))
                }
                entries.append(try Self.manifest(entry, for: purpose, keepsOutline: entries.count < room))
            }
            if path.hasPrefix("http://") || path.hasPrefix("https://") {
                let source = InputFile(Download.withoutLogin(path))
                names.append(source.name)
                try files.forEachContent(of: source, bytes: try await Self.download(path)) { file, bytes in
                    try ManifestReader.read(bytes, of: file, for: purpose, add)
                }
            } else {
                names.append(InputFile(path).name)
                let found: [InputFile] = try files.manifests(at: path, isRecursive: isRecursive) {
                    try ObjectFiles.checkIsPlain($0, names: $1, remedy: remedy)
                }
                for file in found { try files.read(file, add) }
            }
            manifests += entries
            foreignDocuments += foreign
        }
    }

    /// Adds the objects of a kustomization.
    mutating func render(_ path: String) async throws {
        let name: String = Download.withoutLogin(path)
        names.append(name)
        for entry in ManifestReader.read(try await Kustomize.render(path), file: "\(name) (rendered)") {
            manifests.append(
                try Self.manifest(entry, for: files.purpose, keepsOutline: manifests.count < Self.outlinesMax))
        }
    }

    /// Renders a directory that has a kustomization, and reads any other path.
    mutating func readOrRender(_ path: String) async throws {
        if Kustomize.isKustomization(path) { try await render(path) } else { try await read(path) }
    }

    private static func manifest(
        _ entry: ManifestReader.Entry, for purpose: ManifestReader.Purpose, keepsOutline: Bool
    ) throws -> Manifest {
        var manifest: Manifest = try entry.mapError {
            CommandError($0, at: purpose == .conversion ? $0.origin.documentPlace : $0.origin.place)
        }.get()
        do throws(DecodeError) { try manifest.restoreDroppedFields() } catch {
            throw CommandError(.data, "\(manifest.origin.place): \(error.explanation)")
        }
        // kubectl sends only the last value of a repeated key, and no escaped slash, which servers reject in an apply.
        if manifest.outline?.isJSON != false, !manifest.isProtobuf,
            !manifest.duplicates.isEmpty || manifest.bytes.contains(text: "\\/"), let object = manifest.content
        {
            manifest.bytes = Value.map(object).json
        }
        if !keepsOutline { manifest.outline = nil }
        return manifest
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
        throw CommandError(
            .noInput, "cannot download \(Download.withoutLogin(url)) (\(reason)): check the URL, or name a local copy")
    }

    // MARK: Results

    var isEmpty: Bool { manifests.isEmpty }

    func reportSkipped() { files.reportSkipped() }

    /// Returns the objects in the order of their files, and prints what was left out of directories.
    func all() throws -> [Manifest] {
        files.reportSkipped()
        guard !manifests.isEmpty else {
            throw CommandError(.data, "there is no object in \(names.joined(separator: ", "))")
        }
        try checkEncodedCopies()
        return manifests
    }

    /// Returns the objects for an apply, with exactly the fields of their sources. Only text can omit fields.
    func asJSON() throws -> [Manifest] {
        for file in Set(manifests.filter { !$0.hasWrittenFields }.map(\.origin.file)).sorted() {
            LogOutput.writeLine(
                "\(file): warning: this protobuf does not say which fields were set to false, 0 or empty, so the apply "
                    + "may differ from that of its source: encode the source again")
        }
        return try all().map { manifest in
            var manifest = manifest
            do throws(DecodeError) { manifest.bytes = try manifest.json() } catch {
                throw CommandError(.data, "\(manifest.origin.place): \(error.explanation)")
            }
            return manifest
        }
    }

    /// kubectl ignores a binary file in a directory. If another file has the same object, either could be outdated.
    private func checkEncodedCopies() throws {
        func key(_ object: ObjectIdentity) -> [String] { [object.qualifiedKind, object.namespace, object.name] }
        let named: Set<String> = Set(names)
        var encoded: [[String]: String] = [:]
        for manifest in manifests where manifest.origin.line == nil && !named.contains(manifest.origin.file) {
            if !manifest.identity.name.isEmpty { encoded[key(manifest.identity)] = manifest.origin.file }
        }
        guard !encoded.isEmpty else { return }
        for manifest in manifests {
            guard let copy = encoded[key(manifest.identity)], copy != manifest.origin.file else { continue }
            throw CommandError(
                .data,
                "\(manifest.origin.file) and \(copy) both define \(manifest.identity.kind) "
                    + "\"\(manifest.identity.name)\": remove one of them, or name the files to read")
        }
    }
}
