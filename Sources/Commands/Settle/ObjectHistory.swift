import CommandSupport
import Kubernetes
import Wire

/// How an object has changed, or the objects that were created from one `generateName`.
struct ObjectHistory {
    struct Subject: Hashable {
        let apiVersion: String
        let kind: String
        let namespace: String
        var name: String

        init(_ type: MessageType, _ metadata: MetaV1.ObjectMeta) {
            (apiVersion, kind, namespace, name) = (type.apiVersion, type.kind, metadata.namespace, metadata.name)
        }
    }

    private struct Field {
        var changes: Int = 0
        /// The last few different ones, as JSON. The current one is the last.
        var values: [String] = []
        /// Whether an earlier value has come back.
        var alternates: Bool = false
    }

    private static let valuesMax: Int = 4
    private static let fieldsMax: Int = 100
    /// In the text.
    private static let shownFieldsMax: Int = 10
    private static let shownCharactersMax: Int = 70

    private let subject: Subject
    private var lastName: String?
    private var (changes, creations, deletions): (Int, Int, Int) = (0, 0, 0)
    private var managers: Set<String> = []
    private var fields: [String: Field] = [:]
    private(set) var last: Duration = .zero

    init(_ subject: Subject) { self.subject = subject }

    var count: Int { changes + creations + deletions }

    mutating func add(_ change: ObjectChange, name: String, now: Duration) {
        (last, lastName) = (now, name)
        if change.isCreation { creations += 1 } else { changes += 1 }
        managers.formUnion(change.managers)
        for (path, values) in change.fields where fields[path] != nil || fields.count < Self.fieldsMax {
            var field: Field = fields[path] ?? Field(values: [values[0]])
            field.changes += 1
            field.alternates = field.values.dropLast().contains(values[1])
            field.values = (field.values.filter { $0 != values[1] } + [values[1]]).suffix(Self.valuesMax)
            fields[path] = field
        }
    }

    mutating func addDeletion(now: Duration) {
        deletions += 1
        last = now
    }

    // MARK: Output

    private var name: String { creations == 1 ? lastName ?? subject.name : subject.name }

    var title: String { "\(subject.kind) \(subject.namespace.isEmpty ? "" : subject.namespace + "/")\(name)" }

    /// The status comes last, because it usually follows the other fields. Objects that are created again and again have
    /// none: they would only show each object's life.
    private var sortedFields: [(path: String, field: Field)] {
        guard creations <= 1 else { return [] }
        func rank(_ entry: (key: String, value: Field)) -> (Int, Int, String) {
            (entry.key.hasPrefix(".status") ? 1 : 0, -entry.value.changes, entry.key)
        }
        return fields.sorted { rank($0) < rank($1) }.map { path, field in
            var shown: Field = field
            // Any value of a Secret may have its data, such as kubectl's annotation.
            if subject.kind == "Secret" { shown.values = [] }
            return (path, shown)
        }
    }

    var lines: [String] {
        let counts: [String] = [("created", creations), ("changed", changes), ("deleted", deletions)]
            .filter { $0.1 > 0 }.map { "\($0.0) \($0.1 == 1 ? "once" : "\($0.1) times")" }
        let writers: String = managers.isEmpty ? "" : "; written by \(managers.sorted().joined(separator: ", "))"
        let fields: [(path: String, field: Field)] = sortedFields
        var rows: [String] = fields.prefix(Self.shownFieldsMax).map { path, field in
            let values: [String] = field.values.map {
                $0.count > Self.shownCharactersMax ? $0.prefix(Self.shownCharactersMax) + "..." : $0
            }
            guard !values.isEmpty else {
                return "\(path) \(field.alternates ? "alternates" : "changes") (values hidden)"
            }
            return field.alternates
                ? "\(path) alternates between \(values.sorted().joined(separator: " and "))"
                : "\(path) changes: \(values.suffix(3).joined(separator: " -> "))"
        }
        if fields.count > rows.count { rows.append("and \((fields.count - rows.count).counting("more field"))") }
        if changes > 0, self.fields.isEmpty { rows.append("only its resourceVersion or managedFields change") }
        return ["\(title): \(counts.joined(separator: ", "))\(writers)"] + rows.map { "  \($0)" }
    }

    var json: String {
        var object = JSONFields()
        object.add("apiVersion", subject.apiVersion)
        object.add("kind", subject.kind)
        object.add("namespace", subject.namespace)
        object.add("name", name)
        object.add("changes", changes)
        object.add("creations", creations)
        object.add("deletions", deletions)
        object.add("managers", json: JSONFields.list(managers.sorted().map(JSONFields.quoted)))
        let entries: [String] = sortedFields.map { path, field in
            var entry = JSONFields()
            entry.add("path", path)
            entry.add("changes", field.changes)
            entry.add("alternates", field.alternates)
            entry.add("values", json: JSONFields.list(field.values))
            return entry.object
        }
        object.add("fields", json: JSONFields.list(entries))
        return object.object
    }
}
