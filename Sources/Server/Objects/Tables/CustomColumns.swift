import Kubernetes
import Wire

/// The properties that only columns of custom kinds have.
struct CustomColumn: Hashable, Sendable {
    var format: String
    var description: String
    var priority: Int
}

extension TableLayout {
    /// Returns the name, and the columns of the definition; name and age if it has none.
    static func customLayout(_ structure: StructuralSchema) -> TableLayout {
        let columns = structure.columns.map(customColumn)
        return TableLayout([Column<Message>.name] + (columns.isEmpty ? [age] : columns), read: { $0 })
    }

    private static let age = Column<Message>(definition: TableColumn(name: "Age", kind: .date)) {
        .string($0.age(of: $0.metadata.creationTimestamp))
    }

    private static func customColumn(_ column: StructuralSchema.Column) -> Column<Message> {
        let kind = TableColumn.Kind(rawValue: column.type) ?? .string
        let description =
            column.description.isEmpty
            ? "Custom resource definition column (in JSONPath format): \(column.path.text)" : column.description
        var definition = TableColumn(name: column.name, kind: kind)
        definition.custom = CustomColumn(
            format: column.format, description: description, priority: column.priority)
        let path = column.path
        if path.text == ".metadata.creationTimestamp", kind == .date {
            return Column(definition: definition) { .string($0.age(of: $0.metadata.creationTimestamp)) }
        }
        return Column(definition: definition) { row in
            let type = row.object.type
            // As in Kubernetes, the cell is empty if the path does not match the object.
            let values = try? path.values(
                in: row.object.content, metadata: row.metadata.tree,
                apiVersion: type.apiVersion, kind: type.kind)
            return values?.first.map { cell($0, kind, now: row.now) } ?? .null
        }
    }

    private static func cell(_ value: Value, _ kind: TableColumn.Kind, now: Timestamp) -> Value {
        switch (kind, value) {
        case (.string, .string): return value
        case (.string, .null): return .string("<no value>")
        case (.string, _): return .string(String(decoding: value.json, as: UTF8.self))
        case (.integer, .int), (.number, .int), (.number, .double), (.boolean, .bool): return value
        case (.integer, .double(let number)): return Int64(exactly: number.rounded(.towardZero)).map(Value.int) ?? .null
        case (.date, .string(let text)):
            guard let time = try? Timestamp(parsing: text) else { return .string("<invalid>") }
            return .string(humanAge(of: time, now: now))
        default: return .null
        }
    }
}
