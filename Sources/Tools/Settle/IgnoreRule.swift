/// A value of `--ignore`: `.status.seen`, `ConfigMap`, `ConfigMap/clock` or `Pond:.status.conditions[*].lastProbeTime`.
package struct IgnoreRule: Sendable {
    let text: String
    private let kind: String?
    private let name: String?
    /// Split at each `[*]`. Empty for whole objects.
    private let path: [Substring]

    /// Older components hold their leases in an annotation of a ConfigMap or of Endpoints.
    static let standard: [IgnoreRule] = [
        "Node:.status.conditions[*].lastHeartbeatTime",
        #".metadata.annotations["control-plane.alpha.kubernetes.io/leader"]"#,
    ].compactMap(IgnoreRule.init)

    /// The value that leaves out whatever cannot be listed or watched.
    static let unreadable: String = "unreadable"

    package init?(_ text: String) {
        let colon: String.Index? = text.firstRange(of: ":.")?.lowerBound
        let object: Substring = text.hasPrefix(".") ? "" : text[..<(colon ?? text.endIndex)]
        let field: Substring = object.isEmpty ? text[...] : text[object.endIndex...].dropFirst()
        let parts: [Substring] = object.isEmpty ? [] : object.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count <= 2, !parts.contains(where: \.isEmpty), !object.isEmpty || field.hasPrefix("."),
            field != ".", parts.first?.contains(where: { $0 == "." || $0 == ":" }) != true
        else { return nil }
        self.text = text
        kind = parts.first?.lowercased()
        name = parts.dropFirst().first.map { String($0) }
        var pieces: [Substring] = []
        var rest: Substring = field
        while let star = rest.firstRange(of: "[*]")?.lowerBound {
            pieces.append(rest[..<star])
            rest = rest[star...].dropFirst(3)
        }
        path = field.isEmpty ? [] : pieces + [rest]
    }

    /// - Parameter field: Nil to ask about the whole object.
    func covers(_ object: ObjectName, field: String? = nil) -> Bool {
        guard kind == nil || kind == object.kind.lowercased(), name == nil || name == object.name else { return false }
        guard !path.isEmpty else { return true }
        guard var rest = field?[...] else { return false }
        for (index, piece) in path.enumerated() {
            if index > 0 {
                guard rest.hasPrefix("[") else { return false }
                rest = rest.drop { $0 != "]" }.dropFirst()
            }
            guard rest.hasPrefix(String(piece)) else { return false }
            rest = rest.dropFirst(piece.count)
        }
        return rest.isEmpty || rest.hasPrefix(".") || rest.hasPrefix("[")
    }
}
