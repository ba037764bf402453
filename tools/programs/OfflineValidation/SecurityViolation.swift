import Manifests
import Wire

/// One of the checks of a Pod Security Standard that a pod fails. The server lists them all in one message.
struct SecurityViolation {
    let message: String
    /// The field to correct, which may be absent.
    let path: String

    /// Returns nil for other messages.
    static func all(in text: String, of manifest: Manifest) -> [SecurityViolation]? {
        guard
            let start = text.firstRange(of: "would violate PodSecurity \"")
                ?? text.firstRange(of: "violates PodSecurity \""),
            let end = text[start.upperBound...].firstRange(of: "\": ")
        else { return nil }
        let heading: Substring = text[start.lowerBound..<end.upperBound]
        let template: String =
            switch manifest.identity.kind {
            case "Pod": ""
            case "PodTemplate": "template."
            case "CronJob": "spec.jobTemplate.spec.template."
            default: "spec.template."
            }
        let spec: Outline? = manifest.outline.map { FieldLocation(template + "spec", in: $0).node }
        return split(text[end.upperBound...]).map { detail in
            SecurityViolation(
                message: "\(heading)\(detail)", path: template + "spec" + (spec.map { path(of: detail, in: $0) } ?? ""))
        }
    }

    /// Splits `a (x, y), b (z)` at the commas outside of parentheses.
    private static func split(_ text: Substring) -> [Substring] {
        var depth = 0
        return text.split { character in
            if character == "(" { depth += 1 } else if character == ")" { depth -= 1 }
            return character == "," && depth == 0
        }.map { $0.drop { $0 == " " } }
    }

    /// Returns the path below the pod's spec: of the first container or volume that a violation names, and its field.
    private static func path(of detail: Substring, in spec: Outline) -> String {
        let inner: Substring = detail.drop { $0 != "(" }.dropFirst()
        let name: Substring = inner.drop { $0 != "\"" }.dropFirst().prefix { $0 != "\"" }
        func element(of lists: String...) -> (path: String, node: Outline)? {
            for list in lists {
                let elements: [Outline] = spec[list]?.elements ?? []
                guard let index = elements.firstIndex(where: { $0["name"]?.text == String(name) }) else { continue }
                return (".\(list)[\(index)]", elements[index])
            }
            return nil
        }
        if inner.hasPrefix("volume") { return element(of: "volumes")?.path ?? ".volumes" }
        let words: [Substring] = detail.split { !$0.isLetter && $0 != "." }
        let field: String? = words.first { $0.hasPrefix("securityContext.") }.map(String.init)
        let isOfContainer: Bool = inner.hasPrefix("container") || inner.hasPrefix("pod or container")
        guard isOfContainer, let container = element(of: "containers", "initContainers", "ephemeralContainers") else {
            return (field.map { ".\($0)" }) ?? writtenPath(among: words, in: spec)
        }
        return container.path + (field.map { ".\($0)" } ?? writtenPath(among: words, in: container.node))
    }

    /// Returns the path of the first word that is a key of `node`, of its security context or of one of its ports.
    private static func writtenPath(among words: [Substring], in node: Outline) -> String {
        for word in words.map(String.init) {
            if node["securityContext"]?[word] != nil { return ".securityContext.\(word)" }
            if word.hasPrefix("host"), node[word] != nil { return ".\(word)" }
            if let index = node["ports"]?.elements.firstIndex(where: { $0[word] != nil }) {
                return ".ports[\(index)].\(word)"
            }
        }
        return ""
    }
}
