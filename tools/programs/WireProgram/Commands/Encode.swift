import ArgumentParser
import CommandSupport
import Manifests
import OfflineValidation
import Posix
import Transport
import Wire

struct Encode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Convert YAML or JSON, with one or more documents, to protobuf.",
        discussion: """
            Custom resources have no protobuf encoding. They stay JSON inside Kubernetes' envelope. An unknown field \
            is an error, and a duplicate key gets a warning.
            """)

    @OptionGroup var input: Input
    @OptionGroup var output: Output
    @Flag(help: "Compress the output with gzip.")
    var gzip = false
    @Option(name: .customLong("validate"), help: FieldValidation.help)
    var fieldValidation = FieldValidation.strict

    func run() async throws {
        try await reporting {
            guard output.format == nil else {
                throw CommandError(.usage, "-o names a file: use `decode --\(output.path)`, or -o ./\(output.path)")
            }
            var list = ManifestList(for: .conversion)
            for path in input.paths { try await list.read(path) }
            let bytes: [UInt8] = Frames.join(try list.all().map(encode))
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
        try report(manifest.duplicateIssues, of: manifest, fieldValidation == .ignore ? .ignore : .warn)
        guard !manifest.identity.isCustom || Schema.kind(manifest.identity.apiVersion, manifest.identity.kind) != nil
        else {
            try checking(manifest) { _ = try Value(json: manifest.bytes) }
            return Frames.envelope(json: manifest.bytes, of: manifest.identity)
        }
        let read: DecodedObject
        do { read = try ObjectCodec.decode(manifest.bytes, .json) } catch {
            throw CommandError(
                .data, "\(manifest.origin.documentPlace): \(error.explanation)\(malformedField(in: manifest))")
        }
        try report(read.issues.map(\.text), of: manifest, fieldValidation)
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

    private func report(_ issues: [String], of manifest: Manifest, _ mode: FieldValidation) throws {
        guard !issues.isEmpty else { return }
        let place: String = manifest.origin.documentPlace
        switch mode {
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
