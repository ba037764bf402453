import Manifests
import Wire

/// Recognizes the data of Secrets. Other objects can embed or patch one, such as a HelmRelease in its values.
enum SecretValues {
    /// A reference to a Secret has no data.
    static func isSecret(_ map: ValueMap) -> Bool {
        map.text("kind").lowercased() == "secret" && ["metadata", "data", "stringData"].contains { map[$0] != nil }
    }

    /// Whether a map is an inline patch of Flux or Argo CD that may be for a Secret.
    static func isPatch(_ map: ValueMap) -> Bool {
        let kind: String = map.text("target", "kind").lowercased()
        guard kind.isEmpty, map["target"] != nil else { return kind == "secret" && map["patch"] != nil }
        return ["/data", " data:", "\ndata:", "\"data\"", "stringData"].contains { map.text("patch").contains($0) }
    }

    static func areIn(_ value: Value) -> Bool {
        switch value {
        case .map(let map): isSecret(map) || isPatch(map) || map.entries.contains { areIn($0.value) }
        case .list(let list): list.contains(where: areIn)
        case .string(let text): areIn(text)
        default: false
        }
    }

    /// The text can be YAML, JSON or a template of either, so it is not parsed.
    private static func areIn(_ text: String) -> Bool {
        let plain: String = text.lowercased().filter { !" \t\"'\\".contains($0) }
        if plain.contains("path:/stringdata") { return true }
        let hasKind: Bool = plain.split(separator: "kind:secret", omittingEmptySubsequences: false).dropFirst()
            .contains { $0.first?.isLetter != true }
        return hasKind && ["data:", "path:/data"].contains { plain.contains($0) }
    }
}
