import Kubernetes
import Wire

/// A column of a table in `kubectl get`.
public struct TableColumn: Hashable, Sendable {
    public enum Kind: String, Sendable { case string, integer, number, boolean, date }

    public let name: String
    public let kind: Kind
    /// The object's name, which clients may turn into `pod/NAME`.
    public var isName = false
    /// Shown with `-o wide` only.
    public var isWide = false
    /// The properties from a CustomResourceDefinition.
    var custom: CustomColumn?

    /// The description of the column, for clients that explain tables.
    var description: String {
        if let custom { return custom.description }
        return switch name {
        case "Name": "Name of the object; unique within its namespace."
        case "Age": "How long ago the object was created."
        case "Created At": "When the object was created."
        default: ""
        }
    }
}

/// An object in a table, with the current time.
struct Row<Subject> {
    let object: Message
    /// The object's view, or values that were computed from it once for all columns.
    let subject: Subject
    let now: Timestamp

    var metadata: MetaV1.ObjectMeta {
        object["metadata"].flatMap { MetaV1.ObjectMeta($0) } ?? MetaV1.ObjectMeta()
    }

    /// Returns the time since `time` in a short format.
    func age(of time: Timestamp?) -> String { humanAge(of: time, now: now) }
}

/// Returns the time since `time` in a short format.
func humanAge(of time: Timestamp?, now: Timestamp) -> String {
    guard let time else { return "<unknown>" }
    return humanDuration(seconds: secondsPassed(from: time, to: now))
}

/// Rounded towards zero, as in Go.
private func secondsPassed(from time: Timestamp, to now: Timestamp) -> Int64 {
    let seconds = now.seconds - time.seconds
    let nanoseconds = Int64(now.nanoseconds) - Int64(time.nanoseconds)
    if seconds > 0, nanoseconds < 0 { return seconds - 1 }
    if seconds < 0, nanoseconds > 0 { return seconds + 1 }
    return seconds
}

/// A column with the function that computes its cells.
struct Column<Subject>: Sendable {
    let definition: TableColumn
    let cell: @Sendable (Row<Subject>) -> Value

    static func string(
        _ name: String, _ cell: @escaping @Sendable (Row<Subject>) -> String
    ) -> Self {
        Self(definition: TableColumn(name: name, kind: .string)) { .string(cell($0)) }
    }

    /// A number in a column with type string, as some of Kubernetes' columns have.
    static func count(_ name: String, _ cell: @escaping @Sendable (Row<Subject>) -> Int) -> Self {
        Self(definition: TableColumn(name: name, kind: .string)) { .int(Int64(cell($0))) }
    }

    /// A number, or `<none>`, in a column with type string.
    static func count(_ name: String, orNothing cell: @escaping @Sendable (Subject) -> Int?) -> Self {
        Self(definition: TableColumn(name: name, kind: .string)) { row in
            cell(row.subject).map { .int(Int64($0)) } ?? .string(nothing)
        }
    }

    static func integer(_ name: String, _ cell: @escaping @Sendable (Row<Subject>) -> Int) -> Self {
        Self(definition: TableColumn(name: name, kind: .integer)) { .int(Int64(cell($0))) }
    }

    static func boolean(
        _ name: String, _ cell: @escaping @Sendable (Row<Subject>) -> Bool
    ) -> Self {
        Self(definition: TableColumn(name: name, kind: .boolean)) { .bool(cell($0)) }
    }

    static var name: Self {
        name { $0.metadata.name }
    }

    /// - Parameter title: For rows that are not about the object itself.
    static func name(_ title: String = "Name", _ cell: @escaping @Sendable (Row<Subject>) -> String) -> Self {
        let definition = TableColumn(name: title, kind: .string, isName: true)
        return Self(definition: definition) { .string(cell($0)) }
    }

    /// The name, which says so if one of these annotations makes the object the default of its kind.
    static func name(isDefaultBy annotations: String...) -> Self {
        name { row in
            let isDefault = annotations.contains { row.metadata.annotations[$0] == "true" }
            return row.metadata.name + (isDefault ? " (default)" : "")
        }
    }

    static var age: Self {
        string("Age") { $0.age(of: $0.metadata.creationTimestamp) }
    }

    static var createdAt: Self {
        Self(definition: TableColumn(name: "Created At", kind: .date)) {
            .string($0.metadata.creationTimestamp?.rfc3339 ?? "<unknown>")
        }
    }

    /// The same column, shown with `-o wide` only.
    var wide: Self {
        var definition = definition
        definition.isWide = true
        return Self(definition: definition, cell: cell)
    }
}
