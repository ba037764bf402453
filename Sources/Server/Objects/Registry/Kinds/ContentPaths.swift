import Wire

/// Fields of custom objects by simple paths, such as `.spec.replicas`.
extension ValueMap {
    func value(at path: String) -> Value? {
        var value = Value.map(self)
        for name in path.split(separator: ".") {
            guard case .map(let map) = value, let inner = map[String(name)] else { return nil }
            value = inner
        }
        return value
    }

    func number(at path: String) -> Int? {
        guard case .int(let number)? = value(at: path) else { return nil }
        return Int(number)
    }

    /// Sets a field, and creates missing maps in its path.
    mutating func set(_ value: Value?, at path: String) {
        set(value, path.split(separator: ".").map(String.init)[...])
    }

    private mutating func set(_ value: Value?, _ names: ArraySlice<String>) {
        guard let name = names.first else { return }
        guard names.count > 1 else {
            self[name] = value
            return
        }
        var inner = ValueMap()
        if case .map(let there)? = self[name] { inner = there }
        inner.set(value, names.dropFirst())
        self[name] = .map(inner)
    }
}
