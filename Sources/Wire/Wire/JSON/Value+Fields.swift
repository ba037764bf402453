/// Lenient access to JSON of other programs.
extension Value {
    package func field(_ name: String) -> Value {
        guard case .map(let map) = self else { return .null }
        return map[name] ?? .null
    }

    /// Nil for an empty text too.
    package func text(_ name: String) -> String? {
        if case .string(let text) = field(name), !text.isEmpty { text } else { nil }
    }
    package func flag(_ name: String) -> Bool? { if case .bool(let flag) = field(name) { flag } else { nil } }
    package func items(_ name: String) -> [Value] { if case .list(let items) = field(name) { items } else { [] } }
    package func integer(_ name: String) -> Int64? { if case .int(let number) = field(name) { number } else { nil } }
}
