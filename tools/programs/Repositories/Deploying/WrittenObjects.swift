import Manifests

/// Finds objects in the files of a repository without rendering them. Each kind is searched for once.
final class WrittenObjects {
    private let files: [Path]
    private var byKind: [String: [Manifest]] = [:]

    init(_ files: [Path]) { self.files = files }

    func all(ofKind kind: String) -> [Manifest] {
        if let known = byKind[kind] { return known }
        // A file that cannot be read is reported with its unit.
        let found: [Manifest] = files.filter { $0.mentions("kind: \(kind)", "\"\(kind)\"", "'\(kind)'") }
            .flatMap { ManifestReader.read((try? $0.read()) ?? [], file: $0.description) }
            .compactMap(\.manifest).filter { $0.identity.kind == kind }
        byKind[kind] = found
        return found
    }
}
