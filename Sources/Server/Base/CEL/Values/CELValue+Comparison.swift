import Encodings
public import Wire

extension CELValue {
    /// CEL's `==`. Numbers of different types can be equal; other values of different types are not.
    func equals(_ other: CELValue) throws(EvaluationError) -> Bool {
        try EvaluationError.charge(steps: 1 + min(textBytes, other.textBytes) / 32)
        switch (self, other) {
        case (.null, .null): return true
        case (.bool(let one), .bool(let other)): return one == other
        case (.string(let one), .string(let other)): return one.utf8.elementsEqual(other.utf8)
        case (.bytes(let one), .bytes(let other)): return one == other
        case (.duration(let one), .duration(let other)): return one == other
        case (.timestamp(let one), .timestamp(let other)): return one.time == other.time
        case (.list(let one), .list(let other)): return try one.equals(other)
        case (.map(let one), .map(let other)): return try one.equals(other)
        case (.optional(nil), .optional(nil)): return true
        case (.optional(let one?), .optional(let other?)): return try one.equals(other)
        case (.type(let one), .type(let other)): return one.plainName == other.plainName
        case (.quantity(let one), .quantity(let other)): return one.value.compare(other.value) == 0
        case (.url(let one), .url(let other)): return one == other
        case (.ip(let one), .ip(let other)): return one == other
        case (.cidr(let one), .cidr(let other)): return one == other
        case (.semver(let one), .semver(let other)): return one == other
        case (.format(let one), .format(let other)): return one.name == other.name
        case (.object(let one), .object(let other)): return try one.equals(other)
        default: return isNumber && other.isNumber && compare(other) == 0
        }
    }

    var isNumber: Bool {
        switch self {
        case .int, .uint, .double: true
        default: false
        }
    }

    var asDouble: Double? {
        switch self {
        case .int(let int): Double(int)
        case .uint(let uint): Double(uint)
        case .double(let double): double
        default: nil
        }
    }

    /// Returns a negative number, zero or a positive number; nil if the values are not comparable.
    func compare(_ other: CELValue) -> Int? {
        func order<T: Comparable>(_ one: T, _ other: T) -> Int { one < other ? -1 : one == other ? 0 : 1 }
        switch (self, other) {
        case (.int(let one), .int(let other)): return order(one, other)
        case (.uint(let one), .uint(let other)): return order(one, other)
        case (.int(let one), .uint(let other)): return one < 0 ? -1 : order(UInt64(one), other)
        case (.uint(let one), .int(let other)): return other < 0 ? 1 : order(one, UInt64(other))
        case (.bool(let one), .bool(let other)): return order(one ? 1 : 0, other ? 1 : 0)
        case (.string(let one), .string(let other)):
            return one.precedes(other) ? -1 : one.utf8.elementsEqual(other.utf8) ? 0 : 1
        case (.bytes(let one), .bytes(let other)):
            return one == other ? 0 : one.lexicographicallyPrecedes(other) ? -1 : 1
        case (.duration(let one), .duration(let other)): return order(one, other)
        case (.timestamp(let one), .timestamp(let other)): return order(one.time, other.time)
        default:
            guard let one = asDouble, let other = other.asDouble, !one.isNaN, !other.isNaN else { return nil }
            return order(one, other)
        }
    }

    /// Whether `optional.ofNonZeroValue` treats the value as empty.
    var isZero: Bool {
        switch self {
        case .null: true
        case .bool(let bool): !bool
        case .int(let int): int == 0
        case .uint(let uint): uint == 0
        case .double(let double): double == 0
        case .string, .bytes, .list, .map: size == 0
        case .object(let object): object.fields.isEmpty
        case .duration(let duration): duration == 0
        case .timestamp(let time): time.time == .goZero
        case .optional(let value): value == nil
        default: false
        }
    }

    /// The value as free-form JSON; nil if it has no JSON form.
    public var freeForm: Value? {
        guard Budget.spend(steps: 2, bytes: 64 + 4 * textBytes) else { return nil }
        switch self {
        case .null: return .null
        case .bool(let bool): return .bool(bool)
        case .int(let int): return .int(int)
        case .uint(let uint): return Int64(exactly: uint).map(Value.int) ?? .double(Double(uint))
        case .double(let double): return .double(double)
        case .string(let text): return .string(text)
        case .list(let list):
            guard let items = try? list.items() else { return nil }
            let values = items.compactMap(\.freeForm)
            return values.count == items.count ? .list(values) : nil
        case .map(let map):
            guard let entries = try? map.entries() else { return nil }
            var members: [(key: String, value: Value)] = []
            for entry in entries {
                guard case .string(let name) = entry.key, let value = entry.value.freeForm else { return nil }
                members.append((name, value))
            }
            return .map(ValueMap(members))
        case .object(let object):
            var members: [(key: String, value: Value)] = []
            for (name, field) in object.fields {
                guard let value = field.freeForm else { return nil }
                members.append((name, value))
            }
            return .map(ValueMap(members))
        case .optional(let value): return value?.freeForm
        case .timestamp(let time): return .string(time.text)
        case .duration(let nanoseconds): return .string(GoDuration(nanoseconds: nanoseconds).text)
        default: return nil
        }
    }
}
