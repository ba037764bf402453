import ArgumentParser
import CommandSupport
import Manifests
import OfflineValidation
import Posix
import Transport
import Wire

struct Encode: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Convert YAML or JSON, with one or more documents, to protobuf.",
        discussion: """
            Custom resources have no protobuf encoding. They stay JSON inside Kubernetes' envelope. An unknown field \
            gets a warning, and `apply` rejects the encoded object as it rejects its source.
            """)

    @OptionGroup var input: Input
    @OptionGroup var output: Output
    @Flag(help: "Compress the output with gzip.")
    var gzip = false
    @Option(name: .customLong("validate"), help: FieldValidation.help)
    var fieldValidation = FieldValidation.warn

    func run() throws {
        try reporting {
            guard output.format == nil else {
                throw CommandError(.usage, "-o names a file: use `decode --\(output.path)`, or -o ./\(output.path)")
            }
            var objects: [[UInt8]] = []
            var files = ObjectFiles(for: .conversion)
            for file in try files.plainFiles(at: input.paths) {
                try files.read(file) { entry in
                    objects.append(try encode(entry.mapError { CommandError($0, at: $0.origin.documentPlace) }.get()))
                }
            }
            files.reportSkipped()
            guard !objects.isEmpty else {
                throw CommandError(.data, "\(InputFile.names(input.paths)): there is no document in it")
            }
            let bytes = Frames.join(objects)
            try OutputFile.write(gzip ? try GzippedMessage.compress(bytes, level: 6) : bytes, to: output.path)
        }
    }

    private func encode(_ manifest: Manifest) throws -> [UInt8] {
        guard !manifest.isProtobuf else {
            try checking(manifest) { _ = try manifest.json() }
            return manifest.bytes
        }
        guard !manifest.isEncrypted else {
            throw CommandError(.data, "\(manifest.origin.documentPlace): \(Manifest.encryptionProblem)")
        }
        guard !manifest.identity.isCustom || Schema.kind(manifest.identity.apiVersion, manifest.identity.kind) != nil
        else {
            try report(manifest.duplicateIssues, of: manifest)
            try checking(manifest) { _ = try Value(json: manifest.bytes) }
            return Frames.envelope(json: manifest.bytes, of: manifest.identity)
        }
        let read: DecodedObject
        do { read = try ObjectCodec.decode(manifest.bytes, .json) } catch {
            throw CommandError(
                .data, "\(manifest.origin.documentPlace): \(error.explanation)\(malformedField(in: manifest))")
        }
        let duplicates: [String] = manifest.duplicateIssues
        try report(duplicates + read.issues.map(\.text).filter { !duplicates.contains($0) }, of: manifest)
        return try checking(manifest) {
            // The record of the written fields adds to the object's size and depth.
            let bytes: [UInt8] = try WrittenFields.encode(read, source: manifest.bytes)
            guard bytes.count <= InputLimits.objectBytesMax else { throw DecodeError.tooBig }
            if let source = try WrittenFields.sourceWithUnknownFields(of: bytes) {
                _ = try ObjectCodec.decode(source, .json)
            }
            return bytes
        }
    }

    /// Runs a step that `decode` takes too, so that an object which it would reject is not written.
    private func checking<Outcome>(_ manifest: Manifest, _ step: () throws -> Outcome) throws -> Outcome {
        do { return try step() } catch {
            let problem: String = (error as? DecodeError)?.explanation ?? "\(error)"
            throw CommandError(.data, "\(manifest.origin.documentPlace): \(problem)")
        }
    }

    private func report(_ issues: [String], of manifest: Manifest) throws {
        guard !issues.isEmpty else { return }
        let place: String = manifest.origin.documentPlace
        switch fieldValidation {
        case .strict: throw CommandError(.data, "\(place): \(issues.map(manifest.located).joined(separator: ", "))")
        case .warn: for issue in issues { LogOutput.writeLine("\(place): warning: \(manifest.located(issue))") }
        case .ignore: break
        }
    }

    private func malformedField(in manifest: Manifest) -> String {
        guard let type = Schema.kind(manifest.identity.apiVersion, manifest.identity.kind),
            let outline = manifest.outline,
            let field = MalformedField.all(in: manifest.bytes, as: type).fields.first
        else { return "" }
        return " (line \(FieldLocation(field.path, in: outline).node.line): \(field.path))"
    }
}
