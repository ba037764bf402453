/// Kubernetes compares quantities by their amounts, so `1Gi` and `1073741824` are no change.
extension Message {
    /// Whether another message of the type differs at most in the units of quantities.
    public func isEquivalent(to other: Message) -> Bool {
        fieldNumbers.bits == other.fieldNumbers.bits && fieldNumbers.allSatisfy { hasEquivalent($0, as: other) }
    }

    /// The same for one field.
    public func hasEquivalent(_ number: Int, as other: Message) -> Bool {
        if hasSame(number, as: other) { return true }
        guard let kind = type.field(number)?.kind, kind == .message || kind == .quantity,
            let value = self[number], let others = other[number]
        else { return false }
        return value.isEquivalent(to: others)
    }

    /// Returns the message with each quantity of `other` that has the same place and amount.
    public func inUnits(of other: Message) -> Message {
        var result = self
        for number in fieldNumbers where !hasSame(number, as: other) {
            guard let field = type.field(number), field.kind == .message || field.kind == .quantity,
                let others = other[number]
            else { continue }
            result.set(field, self[number]?.inUnits(of: others))
        }
        return result
    }
}

/// For the values of fields that hold messages or quantities.
extension Value {
    fileprivate func isEquivalent(to other: Value) -> Bool {
        switch (self, other) {
        case (.string(let one), .string(let two)): Quantity(canonical: one).compare(Quantity(canonical: two)) == 0
        case (.message(let one), .message(let two)): one.isEquivalent(to: two)
        case (.list(let one), .list(let two)): one.elementsEqual(two) { $0.isEquivalent(to: $1) }
        case (.map(let one), .map(let two)):
            one.entries.elementsEqual(two.entries) { $0.key == $1.key && $0.value.isEquivalent(to: $1.value) }
        default: self == other
        }
    }

    fileprivate func inUnits(of other: Value) -> Value {
        switch (self, other) {
        case (.string, .string): return isEquivalent(to: other) ? other : self
        case (.message(let one), .message(let two)): return .message(one.inUnits(of: two))
        case (.list(let one), .list(let two)):
            return .list(zip(one, two).map { $0.inUnits(of: $1) } + one.dropFirst(two.count))
        case (.map(var one), .map(let two)):
            one.updateEach { key, value in
                if let others = two[key] { value = value.inUnits(of: others) }
                return true
            }
            return .map(one)
        default: return self
        }
    }
}
