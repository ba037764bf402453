import CommandSupport
import Manifests
import Posix
import Wire

/// The objects that a command is about to send. A document that is no object ends the command before it sends any.
struct ManifestList {
    private var manifests: [Manifest] = []

    /// The lines of the fields take more memory than an object, and only improve messages.
    private static let outlinesMax: Int = 10_000

    mutating func add(_ entry: ManifestReader.Entry) throws {
        var manifest = try entry.mapError { CommandError($0, at: $0.origin.place) }.get()
        if manifests.count >= Self.outlinesMax { manifest.outline = nil }
        manifests.append(manifest)
    }

    mutating func add(rendered bytes: [UInt8], from path: String) throws {
        for entry in ManifestReader.read(bytes, file: "\(path) (rendered)") { try add(entry) }
    }

    /// - Parameter paths: For the error if there is no object.
    func all(from paths: [String]) throws -> [Manifest] {
        guard !manifests.isEmpty else {
            throw CommandError(.data, "there is no object in \(paths.joined(separator: ", "))")
        }
        return manifests
    }

    /// Returns the objects for an apply. Only text can omit fields.
    func asJSON(from paths: [String], _ json: (Manifest) throws(DecodeError) -> [UInt8]) throws -> [Manifest] {
        for file in Set(manifests.filter { !$0.hasWrittenFields }.map(\.origin.file)).sorted() {
            LogOutput.writeLine(
                "\(file): warning: this protobuf does not say which fields were set to false, 0 or empty, so the apply "
                    + "may differ from that of its source: encode the source again")
        }
        return try all(from: paths).map { manifest in
            var manifest = manifest
            do throws(DecodeError) { manifest.bytes = try json(manifest) } catch {
                throw CommandError(.data, "\(manifest.origin.place): \(error.explanation)")
            }
            return manifest
        }
    }
}
