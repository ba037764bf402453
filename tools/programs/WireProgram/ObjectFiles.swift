import FoundationEssentials
import Manifests
import Wire

/// Reads files and directories.
enum ObjectFiles {
    static let extensions = ["yaml", "yml", "json", "pb", "gz"]

    /// Calls `body` with the name and the decompressed content of each file, once.
    ///
    /// - Parameter paths: Files, directories with files of known extensions, and `-` for standard input.
    static func forEachFile(
        in paths: [String], extensions: [String] = extensions, standardInput: String = "standard input",
        _ body: (_ name: String, _ bytes: [UInt8]) throws -> Void
    ) throws {
        var seen: Set<Substring> = []
        for path in try paths.flatMap({ try files(at: $0, extensions) })
        where seen.insert(path.trimmingPrefix("./")).inserted {
            let name = Files.shown(path, standardInput)
            var bytes = try Files.read(path)
            do { if Gzip.isCompressed(bytes) { bytes = try Gzip.expand(bytes) } } catch let failure as Failure {
                throw Failure(failure.code, "\(name): \(failure)")
            }
            try body(name, bytes)
        }
    }

    /// Returns the objects in the order of the files.
    ///
    /// - Parameter prepare: Changes each object as soon as it is read.
    /// - Throws: The first problem.
    static func read(_ paths: [String], prepare: @escaping (inout Manifest) -> Void = { _ in }) throws -> [Manifest] {
        var manifests: [Manifest] = []
        try forEachFile(in: paths) { name, bytes in
            manifests += try ManifestReader.read(bytes, file: name, prepare: prepare).map { entry in
                try entry.mapError { Failure($0, at: $0.origin.place) }.get()
            }
        }
        return manifests
    }

    static func names(_ paths: [String]) -> String {
        paths.map { Files.shown($0, "standard input") }.joined(separator: ", ")
    }

    private static func files(at path: String, _ extensions: [String]) throws -> [String] {
        guard path != "-", isDirectory(path) else { return [path] }
        let names: [String]
        do { names = try FileManager.default.subpathsOfDirectory(atPath: path) } catch {
            let directory: String = (error as? CocoaError)?.filePath ?? path
            throw Failure(.noInput, "cannot read the directory \(directory): check its permissions")
        }
        var files: [String] = []
        for name in names.sorted() {
            let file: String = path.hasSuffix("/") ? path + name : "\(path)/\(name)"
            if !isDirectory(file) {
                if extensions.contains(where: { name.lowercased().hasSuffix(".\($0)") }) { files.append(file) }
            } else if (try? FileManager.default.destinationOfSymbolicLink(atPath: file)) != nil {
                Files.say("warning: \(file) is a link to a directory, which is only read if -f names it")
            }
        }
        return files
    }

    private static func isDirectory(_ path: String) -> Bool {
        var isDirectory = false
        return FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory) && isDirectory
    }
}

extension Manifest.Origin {
    /// `web.yaml, line 14`
    var place: String {
        guard let line else { return "\(file): object \(number)" }
        return "\(file), line \(line)" + (item.map { ", item \($0)" } ?? "")
    }

    /// `web.yaml: document 2, line 14`
    var documentPlace: String { line.map { "\(file): document \(number), line \($0)" } ?? place }
}

extension Failure {
    init(_ problem: ManifestProblem, at place: String) {
        let advice: String = problem.suggestion.map { " (\($0))" } ?? ""
        if case .syntax(let failure?) = problem.cause {
            self.init(.data, "\(problem.origin.file): \(failure)\(advice)")
        } else {
            self.init(.data, "\(place): \(problem.message)\(advice)")
        }
    }
}

extension Manifest {
    /// A server would store the encrypted values as they are.
    static let encryptionProblem: String =
        "it is encrypted with SOPS: pipe the output of `sops decrypt` into this command"

    /// The duplicate keys, in the words of strict validation.
    var duplicateIssues: [String] { duplicates.map { "duplicate field \"\($0.path)\"" } }

    /// Adds the line and a suggestion to a message about an unknown or duplicate field.
    func located(_ issue: String) -> String {
        if let index = duplicateIssues.firstIndex(of: issue) { return "\(issue) (line \(duplicates[index].line))" }
        let type: MessageType? = Schema.kind(identity.apiVersion, identity.kind)
        guard let field = UnknownField(warning: issue, in: self, type: type), let line = field.line else {
            return issue
        }
        return "\(issue) (line \(line)\(field.suggestion.map { "; \($0)" } ?? ""))"
    }
}
