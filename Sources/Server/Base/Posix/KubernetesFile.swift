package import Wire

/// A configuration file that a component of Kubernetes reads too: its first document, with warnings about all else.
package struct KubernetesFile: Sendable {
    /// What Kubernetes does with a repeated key in this kind of file.
    package enum Strictness {
        case rejectsRepeatedKeys
        case takesLastKey
    }

    package let path: String
    /// Null for an empty file.
    package let value: Value
    package let outline: Outline?

    package init(_ bytes: [UInt8], at path: String, _ strictness: Strictness) throws(ConfigurationFile.Problem) {
        try self.init(bytes, at: path) { (outline) throws(ConfigurationFile.Problem) in
            if strictness == .rejectsRepeatedKeys { try outline.rejectRepeatedKeys() }
        }
    }

    /// - Parameter check: Rejects the repeated keys that Kubernetes rejects.
    package init(
        _ bytes: [UInt8], at path: String, check: (Outline) throws(ConfigurationFile.Problem) -> Void
    ) throws(ConfigurationFile.Problem) {
        let file = try ConfigurationFile(firstDocumentOf: bytes)
        self.path = path
        value = file.documents.first?.value ?? .null
        outline = file.documents.first?.outline
        if let outline { try check(outline) }
        FileWarnings.shared.record(file, at: path)
    }

    /// - Parameter field: `rules[0].users`
    package func warn(_ message: String, about field: String = "") {
        FileWarnings.shared.add(message, line: outline?.line(of: field[...]) ?? 1, in: path)
    }
}

extension Outline {
    /// - Parameter isTolerated: Decides by a key's path.
    package func rejectRepeatedKeys(
        unless isTolerated: (String) -> Bool = { _ in false }
    ) throws(ConfigurationFile.Problem) {
        guard let key = duplicates.first(where: { !isTolerated($0.path) }) else { return }
        throw ConfigurationFile.Problem(
            line: key.line,
            message: "duplicate key \"\(key.path)\": write it once, and begin each entry of a list with a dash")
    }

    /// Returns the line of a field, or of its nearest ancestor that is written.
    package func line(of path: Substring) -> Int {
        var node: Outline = self
        for step in path.split(whereSeparator: { $0 == "." || $0 == "[" || $0 == "]" }) {
            guard let next = node[String(step)] ?? Int(step).flatMap({ node.elements.dropFirst(max($0, 0)).first })
            else { break }
            node = next
        }
        return node.line
    }
}
