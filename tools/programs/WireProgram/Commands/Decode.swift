import ArgumentParser
import CommandSupport
import Manifests
import Posix
import Wire

struct Decode: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Convert protobuf, compressed or not, to YAML or JSON.",
        discussion: "Also converts between YAML and JSON.")

    @OptionGroup var input: Input
    @OptionGroup var output: TextOutput

    func run() throws {
        try reporting {
            var writer = try output.writer()
            var files = ObjectFiles(for: .conversion)
            var skipped: [CommandError] = []
            var directories: [(path: String, names: [String])] = []
            let found: [InputFile] = try files.files(at: input.paths) { path, names in
                directories.append((path, names))
                return true
            }
            for directory in directories { try ObjectFiles.checkIsPlain(directory.path, names: directory.names) }
            for file in found {
                try files.read(file) { entry in
                    switch entry {
                    case .success(let manifest): try writer.append(json: json(of: manifest))
                    case .failure(let problem):
                        let failure = CommandError(problem, at: problem.origin.documentPlace)
                        if problem.sparesOthers { skipped.append(failure) } else { throw failure }
                    }
                }
            }
            files.reportSkipped()
            if writer.count > 0 { try writer.write() }
            for failure in skipped.dropLast() { LogOutput.writeLine("martlet-wire: \(failure.description)") }
            if let failure = skipped.last { throw failure }
            if writer.count == 0 {
                throw CommandError(.data, "\(InputFile.names(input.paths)): there is no object in it")
            }
        }
    }

    private func json(of manifest: Manifest) throws -> [UInt8] {
        let place: String = manifest.origin.documentPlace
        for issue in manifest.duplicateIssues { LogOutput.writeLine("\(place): warning: \(manifest.located(issue))") }
        guard manifest.isProtobuf else { return manifest.bytes }
        let decoded: DecodedObject
        do { decoded = try ObjectCodec.decode(manifest.bytes, .protobuf) } catch {
            throw CommandError(.data, "\(place): \(error.explanation)")
        }
        let (inspection, _) = Inspection.read(manifest.bytes, try Envelope(manifest.bytes).raw, as: decoded.object.type)
        if inspection.fields.contains(where: { $0.name == nil }) {
            LogOutput.writeLine(
                "\(place): warning: fields that are not in the schema are left out; `inspect` shows them")
        }
        if let source = try WrittenFields.sourceWithUnknownFields(of: manifest.bytes) {
            for issue in try ObjectCodec.decode(source, .json).issues {
                LogOutput.writeLine("\(place): warning: the source has an \(issue.text), which is left out")
            }
        }
        if let field = manifest.replacedField {
            LogOutput.writeLine("\(place): warning: \(field) is not UTF-8, and has U+FFFD for each invalid byte")
        }
        do { return try manifest.shownJSON() } catch { throw CommandError(.data, "\(place): \(error.explanation)") }
    }
}
