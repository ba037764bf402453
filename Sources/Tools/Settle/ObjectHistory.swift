import CommandSupport

/// How an object has changed, or the objects that were created from one `generateName`.
struct ObjectHistory {
    struct Subject: Hashable {
        let apiVersion: String
        var object: ObjectName
    }

    /// The authors of so many recent changes are looked up.
    static let revisionsMax: Int = 200
    private static let fieldsMax: Int = 100
    /// In the text.
    private static let shownFieldsMax: Int = 4
    private static let shownNamesMax: Int = 4

    let subject: Subject
    /// The object that has changed last.
    private(set) var latest: ObjectName
    /// Its owner, that one's owner, and so on.
    var owners: [ObjectName] = []
    private var changes: Int = 0
    private var creations: Int = 0
    private var deletions: Int = 0
    private var managers: Set<String> = []
    private var fields: [String: FieldHistory] = [:]
    /// Nil for a deletion that only a list has shown.
    private(set) var revisions: [UInt64?] = []
    private(set) var authors: Set<Author> = []
    private var hasUnknownAuthor: Bool = true
    private(set) var last: Duration = .zero

    init(_ subject: Subject) {
        self.subject = subject
        latest = subject.object
    }

    var count: Int { changes + creations + deletions }

    mutating func add(_ change: ObjectChange, name: String, at revision: UInt64, isWatched: Bool, now: Duration) {
        latest.name = name
        note(revision, now)
        if change.isCreation { creations += 1 } else { changes += 1 }
        managers.formUnion(change.managers)
        for node in change.fields {
            if fields[node.path] == nil, fields.count >= Self.fieldsMax {
                guard let rare = fields.first(where: { $0.value.changes == 1 }) else { continue }
                fields[rare.key] = nil
            }
            fields[node.path, default: FieldHistory(node)].add(node, at: isWatched ? revision : nil)
        }
    }

    mutating func addDeletion(at revision: UInt64?, now: Duration) {
        deletions += 1
        note(revision, now)
    }

    private mutating func note(_ revision: UInt64?, _ now: Duration) {
        revisions = (revisions + [revision]).suffix(Self.revisionsMax)
        last = now
    }

    mutating func attribute(to known: [UInt64: Author]) {
        let found: [Author] = revisions.compactMap { $0.flatMap { known[$0] } }
        authors = Set(found)
        hasUnknownAuthor = found.count < revisions.count
        for (path, field) in fields { fields[path]?.authors = Set(field.revisions.compactMap { known[$0] }) }
    }

    // MARK: Output

    var isOnlyByBuiltIns: Bool { !authors.isEmpty && authors.allSatisfy(\.isBuiltIn) }

    var isShortLived: Bool { creations + deletions > 0 }

    /// The order of the report. The writes of clients come before the reactions of built-in controllers, repeated
    /// changes before single ones, other fields before the status, and owners before their dependents.
    var rank: [Int] {
        let isOnlyStatus: Bool = !isShortLived && fields.values.allSatisfy(\.isOfStatus)
        let writer: Int = authors.isEmpty ? 1 : isOnlyByBuiltIns ? 2 : 0
        return [writer, count > 1 ? 0 : 1, isOnlyStatus ? 1 : 0, owners.count, -count]
    }

    var object: ObjectName { creations == 1 ? latest : subject.object }

    /// Objects that are created again and again have none: they would only show each object's life.
    private var sortedFields: [FieldHistory] {
        guard creations <= 1 else { return [] }
        func rank(_ field: FieldHistory) -> (Int, Int, Int, String) {
            (field.authors.allSatisfy(\.isBuiltIn) ? 1 : 0, field.isOfStatus ? 1 : 0, -field.changes, field.path)
        }
        return fields.values.sorted { rank($0) < rank($1) }.map { field in
            var shown: FieldHistory = field
            // Any value of a Secret may have its data, such as kubectl's annotation.
            if subject.object.kind == "Secret" { shown.values = [] }
            return shown
        }
    }

    private var writers: String {
        guard authors.isEmpty else {
            return "written by \(authors.names.listing(atMost: Self.shownNamesMax))"
                + (hasUnknownAuthor ? "; some writes have no known author" : "")
        }
        return "author unknown"
            + (managers.isEmpty ? "" : " (field managers: \(managers.sorted().listing(atMost: Self.shownNamesMax)))")
    }

    var lines: [String] {
        let counts: [String] = [("created", creations), ("changed", changes), ("deleted", deletions)]
            .filter { $0.1 > 0 }.map { "\($0.0) \($0.1 == 1 ? "once" : "\($0.1) times")" }
        let sorted: [FieldHistory] = sortedFields
        var rows: [String] = sorted.prefix(Self.shownFieldsMax).map { field in
            field.authors.isEmpty || field.authors == authors
                ? field.line : "\(field.line); by \(field.authors.names.listing(atMost: Self.shownNamesMax))"
        }
        if sorted.count > rows.count { rows.append("and \((sorted.count - rows.count).counting("more field"))") }
        if changes > 0, fields.isEmpty { rows.append("it has a new resourceVersion, but no difference was seen") }
        return ["\(object): \(counts.joined(separator: ", ")); \(writers)"] + rows.map { "  \($0)" }
    }

    var json: String {
        var entry = JSONFields()
        entry.add("apiVersion", subject.apiVersion)
        entry.add("kind", object.kind)
        entry.add("namespace", object.namespace)
        entry.add("name", object.name)
        entry.add("changes", changes)
        entry.add("creations", creations)
        entry.add("deletions", deletions)
        entry.add("managers", json: JSONFields.list(managers.sorted().map(JSONFields.quoted)))
        entry.add("fields", json: JSONFields.list(sortedFields.map(\.json)))
        entry.add("authors", json: JSONFields.list(authors.names.map(JSONFields.quoted)))
        entry.add("owners", json: JSONFields.list(owners.map { JSONFields.quoted("\($0.kind)/\($0.name)") }))
        return entry.object
    }
}
