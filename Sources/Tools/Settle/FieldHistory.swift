import CommandSupport

/// How one field of an object has changed.
struct FieldHistory {
    let path: String
    private(set) var changes: Int = 0
    /// The last few different ones, as JSON. The current one is the last.
    var values: [String]
    /// Of the last changes that a watch has shown. A difference between two lists may come from several writes.
    private(set) var revisions: [UInt64] = []
    var authors: Set<Author> = []
    /// Whether an earlier value has come back.
    private var alternates: Bool = false
    private var isOrder: Bool = true

    private static let valuesMax: Int = 4
    private static let shownCharactersMax: Int = 50

    init(_ node: TreeDifference.Node) {
        path = node.path
        values = [node.values[0]]
    }

    var isOfStatus: Bool { path.hasPrefix(".status") }

    mutating func add(_ node: TreeDifference.Node, at revision: UInt64?) {
        changes += 1
        isOrder = isOrder && node.isOrder
        alternates = values.dropLast().contains(node.values[1])
        values = (values.filter { $0 != node.values[1] } + [node.values[1]]).suffix(Self.valuesMax)
        if let revision { revisions = (revisions + [revision]).suffix(ObjectHistory.revisionsMax) }
    }

    var line: String {
        guard !values.isEmpty else {
            return "\(path) \(isOrder ? "changes its order" : alternates ? "alternates" : "changes") (values hidden)"
        }
        if isOrder { return "\(path) changes its order: \(Self.cut(values.suffix(2)).joined(separator: " -> "))" }
        return alternates
            ? "\(path) alternates between \(Self.cut(values.sorted()).joined(separator: " and "))"
            : "\(path) changes: \(Self.cut(values.suffix(3)).joined(separator: " -> "))"
    }

    /// Shows long values from shortly before their first difference.
    private static func cut(_ values: [String]) -> [String] {
        let long: [String] = values.filter { $0.count > shownCharactersMax }
        let common: Int = long.dropFirst().map { zip($0, long[0]).prefix { $0 == $1 }.count }.min() ?? 0
        let skipped: Int = max(0, common - shownCharactersMax / 2)
        return values.map { value in
            guard value.count > shownCharactersMax else { return value }
            let rest: Substring = value.dropFirst(skipped)
            let end: String = rest.count > shownCharactersMax ? "..." : ""
            return "\(skipped > 0 ? "..." : "")\(rest.prefix(shownCharactersMax))\(end)"
        }
    }

    var json: String {
        var entry = JSONFields()
        entry.add("path", path)
        entry.add("changes", changes)
        entry.add("alternates", alternates)
        entry.add("values", json: JSONFields.list(values))
        entry.add("reordered", isOrder)
        entry.add("authors", json: JSONFields.list(authors.names.map(JSONFields.quoted)))
        return entry.object
    }
}
