import Wire

extension ValueMap {
    /// The value below a sequence of keys. Setting a value creates the maps above it.
    package subscript(at path: String...) -> Value? {
        get { value(at: path[...]) }
        set { set(newValue, at: path[...]) }
    }

    /// Empty if the value is absent or not a string.
    package func text(_ path: String...) -> String {
        value(at: path[...])?.asString ?? ""
    }

    /// Empty if the value is absent or not a map.
    package func map(_ path: String...) -> ValueMap {
        value(at: path[...])?.asMap ?? ValueMap()
    }

    /// Returns the maps in a list.
    package func maps(_ path: String...) -> [ValueMap] {
        value(at: path[...])?.asList?.compactMap(\.asMap) ?? []
    }

    /// Returns the strings in a list.
    package func texts(_ path: String...) -> [String] {
        value(at: path[...])?.asList?.compactMap(\.asString) ?? []
    }

    /// Removes keys from the map below `path`, and the map if that leaves it empty.
    package mutating func remove(_ keys: [String], from path: String...) {
        guard case .map(var map)? = value(at: path[...]), keys.contains(where: { map[$0] != nil }) else { return }
        for key in keys { map[key] = nil }
        set(map.isEmpty ? nil : .map(map), at: path[...])
    }

    private func value(at path: ArraySlice<String>) -> Value? { Value.map(self).member(at: path) }

    private mutating func set(_ value: Value?, at path: ArraySlice<String>) {
        guard let key = path.first else { return }
        guard path.count > 1 else { return self[key] = value }
        var inner = ValueMap()
        if case .map(let existing)? = self[key] { inner = existing } else if value == nil { return }
        inner.set(value, at: path.dropFirst())
        self[key] = .map(inner)
    }
}
