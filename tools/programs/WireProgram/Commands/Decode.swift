import ArgumentParser
import Manifests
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
            try ObjectFiles.forEachFile(in: input.paths, extensions: ObjectFiles.extensions + ["bin"]) { name, bytes in
                let entries = ManifestReader.read(bytes, file: name, expandsTypedLists: false)
                // Text without any object is more likely a damaged binary file.
                if entries.count == 1, case .failure(let problem) = entries[0], case .foreign = problem.cause {
                    _ = try Frames.split(bytes, in: name)
                }
                for entry in entries {
                    try writer.append(json: json(of: entry.mapError { Failure($0, at: $0.origin.documentPlace) }.get()))
                }
            }
            guard writer.count > 0 else {
                throw Failure(.data, "\(ObjectFiles.names(input.paths)): there is no object in it")
            }
            try writer.write()
        }
    }

    private func json(of manifest: Manifest) throws -> [UInt8] {
        let place: String = manifest.origin.documentPlace
        for issue in manifest.duplicateIssues { Files.say("\(place): warning: \(manifest.located(issue))") }
        guard manifest.isProtobuf else { return manifest.bytes }
        let decoded: DecodedObject
        do { decoded = try ObjectCodec.decode(manifest.bytes, .protobuf) } catch {
            throw Failure(.data, "\(place): \(error.explanation)")
        }
        let (inspection, _) = Inspection.read(manifest.bytes, try Envelope(manifest.bytes).raw, as: decoded.object.type)
        if inspection.fields.contains(where: { $0.name == nil }) {
            Files.say("\(place): warning: fields that are not in the schema are left out; `inspect` shows them")
        }
        return ObjectCodec.encode(decoded.object, .json, apiVersion: decoded.apiVersion, addsKinds: false)
    }
}

extension Frames {
    static func split(_ bytes: [UInt8], in name: String) throws -> [Range<Int>] {
        do { return try split(bytes) } catch { throw Failure(.data, "\(name): \(error)") }
    }
}
