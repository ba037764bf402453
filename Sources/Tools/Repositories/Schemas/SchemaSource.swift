import Glibc
import Manifests
import Posix
import Wire

/// A value of `--schemas`, or a cluster: definitions, a catalog of JSON schemas, or both.
struct SchemaSource {
    private(set) var definitions: [Definition] = []
    /// The path or URL of a schema, with kubeconform's variables.
    private var pattern: String?
    /// Is set if the source is a directory with nothing to validate.
    private(set) var catalogDirectory: String?
    /// Is set if the repository has chosen the source.
    private var permissions: Permissions?
    private let downloads = DownloadCache()

    private static let standardLayout = "{{.Group}}/{{.ResourceKind}}_{{.ResourceAPIVersion}}.json"

    init(definitions: [Manifest]) { self.definitions = definitions.compactMap(Definition.init) }

    init(_ location: String, within permissions: Permissions? = nil) async throws {
        self.permissions = permissions
        let catalog: String = location + (location.hasSuffix("/") ? "" : "/") + Self.standardLayout
        if location.contains("{{") {
            pattern = location.replacing("{{ ", with: "{{").replacing(" }}", with: "}}")
            guard place(of: ObjectIdentity(apiVersion: "a.b/v1", kind: "A"))?.contains("{{") == false else {
                throw RepositoryError(
                    .settings, "--schemas \(location): use only the variables of \(Self.standardLayout)")
            }
        } else if !location.contains("://") {
            if try readFiles(at: location) { pattern = catalog }
            if definitions.isEmpty { catalogDirectory = location }
        } else if [".yaml", ".yml", ".json"].contains(where: location.hasSuffix) {
            guard let bytes = try await downloads.content(of: location) else {
                throw RepositoryError(.unreachable, "--schemas \(location): not found; check the URL")
            }
            for entry in ManifestReader.read(bytes, file: location) { add(entry) }
        } else {
            pattern = catalog
        }
        guard pattern != nil || !definitions.isEmpty else {
            throw RepositoryError(
                .invalidInput, "--schemas \(location) has no CustomResourceDefinition and no GROUP/KIND_VERSION.json")
        }
    }

    /// Reads the definitions. Returns whether there are files of a catalog, which are read only when they are needed.
    private mutating func readFiles(at location: String) throws -> Bool {
        var reader = ObjectFiles()
        var isCatalog = false
        for file in try reader.files(
            at: [location], entering: { [self] directory, _ in permits(directory) }, following: permits)
        where permits(file.path) {
            let parts: [Substring] = file.path.dropFirst(location.count).split(separator: "/")
            let version: Substring? = parts.last?.split(separator: "_").dropFirst().last
            if parts.count > 1, let version, version.hasSuffix(".json"), version.dropFirst().first?.isNumber == true {
                isCatalog = true
            } else {
                try reader.read(file) { add($0) }
            }
        }
        return isCatalog
    }

    private func permits(_ path: String) -> Bool { permissions?.permitsReading(Path(resolving: path)) ?? true }

    private mutating func add(_ entry: ManifestReader.Entry) {
        switch entry {
        case .success(var manifest):
            manifest.outline = nil
            if let definition = Definition(manifest) { definitions.append(definition) }
        case .failure(let problem):
            guard case .syntax = problem.cause else { return }
            LogOutput.writeLine(
                "warning: --schemas: \(problem.origin.file):\(problem.origin.line ?? 1): \(problem.message)")
        }
    }

    /// Returns the catalog's schema for the kind and version of an object.
    func schema(of object: ObjectIdentity) async throws(RepositoryError) -> (schema: Value, place: String)? {
        guard let place = place(of: object) else { return nil }
        var bytes: [UInt8]?
        if place.contains("://") {
            bytes = try await downloads.content(of: place)
        } else if permits(place) {
            do throws(FileError) { bytes = try Files.read(place) } catch {
                guard error.code == ENOENT else { throw RepositoryError(.unreadable, "--schemas: \(error)") }
            }
        }
        guard let bytes else { return nil }
        guard let schema = (try? Value(json: Self.compacted(Documents.utf8(bytes))))?.asMap else {
            throw RepositoryError(
                .invalidInput, "--schemas: \(place) is not a JSON schema: replace it, or exclude the kind")
        }
        return (CatalogSchema.structural(schema), place)
    }

    /// Removes the indentation, with which a schema can be larger than an object may be.
    private static func compacted(_ json: [UInt8]) -> [UInt8] {
        json.split(separator: 0x0a).reduce(into: []) { $0 += $1.drop { $0 == 0x20 } }
    }

    private func place(of object: ObjectIdentity) -> String? {
        pattern?.replacing("{{.Group}}", with: object.group).replacing(
            "{{.ResourceKind}}", with: object.kind.lowercased()
        )
        .replacing("{{.ResourceAPIVersion}}", with: object.version)
    }
}
