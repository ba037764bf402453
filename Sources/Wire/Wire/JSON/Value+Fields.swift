/// The content of a value; nil if the value is of another sort.
extension Value {
    package var asString: String? { if case .string(let text) = self { text } else { nil } }
    package var asBool: Bool? { if case .bool(let flag) = self { flag } else { nil } }
    package var asInteger: Int64? { if case .int(let number) = self { number } else { nil } }
    package var asList: [Value]? { if case .list(let list) = self { list } else { nil } }
    package var asMap: ValueMap? { if case .map(let map) = self { map } else { nil } }

    /// Follows the names through nested maps. Nil if one is missing.
    package func member(at path: some Sequence<String>) -> Value? {
        path.reduce(self) { (value: Value?, name) in value?.asMap?[name] }
    }
}

/// Lenient access to JSON of other programs, for which absent, null and empty mean the same.
extension Value {
    package func field(_ name: String) -> Value { asMap?[name] ?? .null }

    /// Nil for an empty text too.
    package func text(_ name: String) -> String? { field(name).asString.flatMap { $0.isEmpty ? nil : $0 } }
    package func flag(_ name: String) -> Bool? { field(name).asBool }
    package func items(_ name: String) -> [Value] { field(name).asList ?? [] }
    package func integer(_ name: String) -> Int64? { field(name).asInteger }
}
