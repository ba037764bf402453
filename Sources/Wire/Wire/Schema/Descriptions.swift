private import CSchema

/// What only OpenAPI says of messages and fields. Read from the tables on each use.
extension MessageType {
    /// Fields of which at most one is set.
    public struct Union: Sendable {
        /// The field that names the one that is set; nil if there is none.
        public let discriminator: String?
        /// The fields, and the discriminator's value for each.
        public let members: [(field: String, value: String)]
    }

    /// Its unions; empty for custom kinds.
    public var unions: [Union] {
        guard let row = unsafe tableRow else { return [] }
        return unsafe (0..<Int(row.pointee.union_count)).map { index in
            let union = unsafe row.pointee.unions[index]
            let members = unsafe strings(union.members).map { $0.split(separator: "=").map(String.init) }
            return unsafe Union(
                discriminator: union.discriminator.map { unsafe String(cString: $0) },
                members: members.map { (field: $0[0], value: $0[1]) })
        }
    }

    /// The message's description, in one or two sentences; nil for custom kinds and messages without one.
    public var summary: String? {
        guard let row = unsafe tableRow else { return nil }
        return unsafe row.pointee.description.map { unsafe String(cString: $0) }
    }

    /// The description of one of its fields.
    public func summary(of field: Field) -> String? {
        guard let row = unsafe tableRow else { return nil }
        for index in unsafe 0..<Int(row.pointee.field_count) {
            let entry = unsafe row.pointee.fields[index]
            guard unsafe Int(entry.number) == field.number else { continue }
            return unsafe entry.description.map { unsafe String(cString: $0) }
        }
        return nil
    }

    private var tableRow: UnsafePointer<martlet_message>? {
        isCustom ? nil : unsafe martlet_message_at(UInt16(index))
    }
}
