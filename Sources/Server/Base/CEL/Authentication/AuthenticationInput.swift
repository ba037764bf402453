public import Wire

/// The value of the variable in expressions of an AuthenticationConfiguration.
public struct AuthenticationInput: Sendable {
    let value: CELValue

    /// Numbers are doubles, as Go decodes them.
    public init(claims: ValueMap) { value = CELValue(plain: .map(claims)) }

    public init(userNamed name: String, uid: String, groups: [String], extra: [String: [String]]) {
        func list(_ texts: [String]) -> CELValue { .list(CELList(texts.map(CELValue.string))) }
        value = CELValue(escapable: [
            "username": .string(name), "uid": .string(uid), "groups": list(groups),
            "extra": CELValue(escapable: extra.mapValues(list)),
        ])
    }
}

extension CELValue {
    fileprivate init(escapable fields: [String: CELValue]) { self.init(escapable: fields.map { (TextKey($0), $1) }) }

    private init(escapable fields: [(TextKey, CELValue)]) {
        self = .map(CELMap(EscapableFields(fields: Dictionary(fields) { $1 })))
    }

    fileprivate init(plain value: Value) {
        switch value {
        case .bool(let bool): self = .bool(bool)
        case .int(let int): self = .double(Double(int))
        case .double(let double): self = .double(double)
        case .string(let text): self = .string(text)
        case .list(let list): self = .list(CELList(list.map(CELValue.init(plain:))))
        case .map(let map):
            self.init(escapable: map.entries.map { (TextKey($0.key), CELValue(plain: $0.value)) })
        // JSON has no others.
        case .null, .timestamp, .bytes, .message: self = .null
        }
    }
}

/// Fields whose names can be escaped in expressions: `claims.example__dot__com`.
private struct EscapableFields: LazyFields {
    let fields: [TextKey: CELValue]

    var names: [String] { fields.keys.map(\.text).sorted(by: <) }

    func value(_ name: String) -> CELValue? { fields[FieldName.unescaped(name)] }
}
