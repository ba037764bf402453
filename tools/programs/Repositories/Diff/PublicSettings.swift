import Manifests
import OfflineValidation
import Wire

/// Recognizes the values of a deployment that are no passwords, such as an image's tag. All others count as secret.
enum PublicSettings {
    private static let endings: [String] = [
        "image", "image.repository", "image.registry", "tag", "digest", "pullpolicy", "version", "replicas",
        "replicacount", "cpu", "memory", "size",
    ]
    private static let secretWords: [String] = ["secret", "passw", "token", "credential", "auth"]

    /// Returns the field if it is public. Otherwise it is hidden, and followed by the public changes in its YAML text.
    static func visibleParts(of field: FieldChange, among fields: [FieldChange], in object: Manifest) -> [FieldChange] {
        let name: String = parameterName(of: field, among: fields, in: object) ?? field.path
        if [field.old, field.new].compactMap({ $0 }).allSatisfy({ isPublic($0, at: name) }) { return [field] }
        let maps: [ValueMap] = [field.old, field.new].compactMap { $0?.asString }.compactMap {
            (try? ConfigurationFile(Array($0.utf8)))?.maps.first
        }
        return [field.hidden] + (maps.count == 2 ? changes(from: maps[0], to: maps[1], in: field) : [])
    }

    private static func isPublic(_ value: Value, at path: String) -> Bool {
        if case .bool = value { return true }
        guard let text = value.scalarText, !text.contains(where: \.isWhitespace) else { return false }
        let name = String(path.lowercased().dropLast { "\"]".contains($0) })
        return endings.contains { name.hasSuffix($0) } && !secretWords.contains { name.contains($0) }
    }

    /// Argo CD has the name of a parameter next to its value.
    private static func parameterName(of field: FieldChange, among fields: [FieldChange], in object: Manifest)
        -> String?
    {
        guard field.path.hasSuffix("].value"), let outline = object.outline else { return nil }
        let path: String = "\(field.path.dropLast("value".count))name"
        return fields.contains { $0.path == path } ? nil : FieldLocation(path, in: outline).node.text
    }

    private static func changes(from old: ValueMap, to new: ValueMap, in outer: FieldChange) -> [FieldChange] {
        new.entries.flatMap { entry -> [FieldChange] in
            guard let before = old[entry.key], before != entry.value else { return [] }
            var field: FieldChange = outer
            field.path += ".\(entry.key)"
            field.old = before
            field.new = entry.value
            if let one = before.asMap, let other = entry.value.asMap { return changes(from: one, to: other, in: field) }
            return isPublic(before, at: field.path) && isPublic(entry.value, at: field.path) ? [field] : []
        }
    }
}
