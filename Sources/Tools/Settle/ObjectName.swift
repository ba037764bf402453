/// An object as the report names it.
struct ObjectName: Hashable, CustomStringConvertible {
    let kind: String
    let namespace: String
    var name: String

    var description: String {
        guard !name.isEmpty else { return namespace.isEmpty ? kind : "\(kind) in \(namespace)" }
        return "\(kind) \(namespace.isEmpty ? "" : namespace + "/")\(name)"
    }
}
