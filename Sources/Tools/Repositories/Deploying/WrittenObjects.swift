import Manifests
import Wire

/// Finds objects in the files of a repository without rendering them. Each kind is searched for once.
final class WrittenObjects {
    private let files: [Path]
    private var byKind: [String: [Manifest]] = [:]
    /// What patches, replacements and generators apply to. An empty kind or name stands for any.
    private lazy var edited: [Deployment.Reference] = files.filter {
        $0.mentions("patch", "Patch", "fieldPaths", "configMapGenerator", "secretGenerator")
    }.flatMap { (try? ConfigurationFile(at: $0))?.maps ?? [] }.flatMap { WrittenObjects.targets(in: $0) }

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

    /// Whether kustomize may generate such an object, or make it differ from its file.
    func mayEdit(_ object: Deployment.Reference) -> Bool {
        func matches(_ pattern: String, _ text: String) -> Bool {
            pattern.isEmpty || pattern == text || pattern.contains { "*+?|[(^$".contains($0) }
        }
        return edited.contains { matches($0.kind, object.kind) && matches($0.name, object.name) }
    }

    private static func targets(in map: ValueMap) -> [Deployment.Reference] {
        var found: [Deployment.Reference] = []
        for (key, kind) in [("configMapGenerator", "ConfigMap"), ("secretGenerator", "Secret")] {
            found += map.maps(key).map { Deployment.Reference(kind: kind, name: $0.text("name")) }
        }
        if let target = (map["target"] ?? map["select"])?.asMap, !map.keeping("patch path fieldPaths").isEmpty {
            return [Deployment.Reference(kind: target.text("kind"), name: target.text("name"))]
        }
        for text in map.texts("patchesStrategicMerge") + [map.text("patch")] where !text.isEmpty {
            found += ((try? ConfigurationFile(Array(text.utf8)))?.maps ?? []).map {
                Deployment.Reference(kind: $0.text("kind"), name: $0.text("metadata", "name"))
            }
        }
        let members: [Value] = map.entries.flatMap { $0.value.asList ?? [$0.value] }
        return found + members.compactMap(\.asMap).flatMap { targets(in: $0) }
    }
}
