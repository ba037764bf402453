/// A message as its JSON object, without kind and apiVersion, for readers that do not know its type.
extension Message {
    /// The names of the members, in the order of their bytes.
    package var jsonMemberNames: [String] { members.entries.map(\.key) }

    /// All members as free-form JSON.
    package var jsonMembers: ValueMap { members.mapValues(\.fullyOpened) }

    /// Returns a member, and decodes no other. It is free-form JSON, a message, or a list of messages.
    package func jsonMember(_ name: String) -> Value? {
        let type: MessageType = type
        let names: JSONNames = type.jsonNames
        var text: String = name
        guard let index = text.withCursor({ names.find($0, 0..<$0.end) }) else { return content[name] }
        let entry: JSONNames.Entry = names.entries[index]
        guard let field = type.field(entry.via == 0 ? entry.number : entry.via),
            let value = self[field.number] ?? (field.isInline || field.isAlwaysWritten ? field.empty : nil)
        else { return nil }
        if field.isInline { return value.asMessage?.jsonMember(name) }
        switch field.kind {
        case .string, .bool, .int32, .int64, .quantity, .duration, .intOrString, .items: return value
        case .message where !field.isMap && !field.saysKind && field.type?.form == .fields: return value
        default: return field.member(value).fullyOpened
        }
    }
}
