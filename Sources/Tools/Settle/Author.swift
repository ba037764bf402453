import Wire

/// The client that has sent a write. Only a test cluster knows it.
struct Author: Hashable {
    let name: String
    /// Whether it is a controller, the scheduler or a node within the server.
    let isBuiltIn: Bool

    init(_ entry: Value) {
        name = entry.text("author") ?? ""
        isBuiltIn = entry.flag("builtIn") == true
    }

    /// Reads the server's write log.
    static func byRevision(in log: Value) -> [UInt64: Author] {
        var authors: [UInt64: Author] = [:]
        for entry in log.items("authors") {
            let author = Author(entry)
            for case .int(let revision) in entry.items("revisions") { authors[UInt64(clamping: revision)] = author }
        }
        return authors
    }
}

extension Set<Author> {
    /// The built-in ones come last.
    var names: [String] { sorted { ($0.isBuiltIn ? 1 : 0, $0.name) < ($1.isBuiltIn ? 1 : 0, $1.name) }.map(\.name) }
}
