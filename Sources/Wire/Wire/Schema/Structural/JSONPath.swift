/// A path into free-form objects, as in `kubectl -o jsonpath` and printer columns, without braces:
/// `.status.conditions[?(@.type=="Ready")].status`.
public struct JSONPath: Hashable, Sendable {
    indirect enum Step: Hashable, Sendable {
        case field(String)
        /// All fields or items.
        case wildcard
        /// The value and all values below it.
        case descent
        /// - Parameter end: nil for the end of the list.
        case slice(start: Int, end: Int?, step: Int)
        /// One item; a negative index counts from the end.
        case index(Int)
        case union([[Step]])
        /// Items in which the path has a value.
        case exists([Step])
        case filter([Step], Comparison, [Step])
        case constant(Value)
    }

    enum Comparison: String, Sendable {
        case equal = "==", notEqual = "!=", less = "<", lessOrEqual = "<=", greater = ">", greaterOrEqual = ">="
    }

    /// Why a path cannot be parsed or evaluated.
    public struct Failure: Error, Hashable, Sendable, CustomStringConvertible {
        public let description: String
    }

    public let text: String
    let steps: [Step]

    /// Unions and recursive descents multiply the values at each step.
    private static let stepsMax: Int = 100_000
    private static let tooManyValues: Failure = Failure(description: "the path visits more than \(stepsMax) values")

    public init(_ text: String) throws(Failure) {
        self.text = text
        steps = try JSONPathParser.parse(text)
    }

    /// The values at the path in an object. A missing field has none.
    public func values(in object: Value) throws(Failure) -> [Value] {
        try values(in: object, after: 0)
    }

    /// The names at its beginning, up to the first step that is not a name.
    public var names: [String] {
        var names: [String] = []
        for case .field(let name) in steps.prefix(while: { if case .field = $0 { true } else { false } }) {
            names.append(name)
        }
        return names
    }

    /// The path without its first `count` steps.
    func values(in value: Value, after count: Int) throws(Failure) -> [Value] {
        guard count < steps.count else { return [value] }
        let result = Budget.separate(steps: Self.stepsMax) {
            Result { () throws(Failure) in try Self.follow(steps.dropFirst(count), from: [value]) }
        }
        guard let result else { throw Self.tooManyValues }
        return try result.get()
    }

    // MARK: Following

    private static func follow(_ steps: ArraySlice<Step>, from values: [Value]) throws(Failure) -> [Value] {
        var values = values
        for step in steps {
            var next: [Value] = []
            for value in values {
                let found = try take(step, from: value)
                guard Budget.spend(steps: 1 + found.count) else { throw tooManyValues }
                next += found
            }
            values = next
        }
        return values
    }

    private static func take(_ step: Step, from value: Value) throws(Failure) -> [Value] {
        switch (step, value) {
        case (.constant(let constant), _): return [constant]
        case (_, .null): return []
        case (.field(let name), .map(let map)):
            let found: Value? = if let stored = map.stored { stored.search(name) } else { map[name] }
            return found.map { [$0] } ?? []
        case (.field, _): return []
        case (.wildcard, _): return children(of: value)
        case (.descent, _): return descendants(of: value)
        case (.union(let paths), _):
            var found: [Value] = []
            for path in paths { found += try follow(path[...], from: [value]) }
            return found
        case (.index(let index), .list(let list)):
            let place = index < 0 ? index + list.count : index
            guard list.indices.contains(place) else {
                throw Failure(description: "array index out of bounds: index \(index), length \(list.count)")
            }
            return [list[place]]
        case (.slice(let start, let end, let step), .list(let list)):
            let first = start < 0 ? start + list.count : start
            let last = end.map { $0 < 0 ? $0 + list.count : $0 } ?? list.count
            if first == last { return [] }
            guard first >= 0, first < last, last <= list.count else {
                throw Failure(description: "array index out of bounds: index \(first), length \(list.count)")
            }
            return Swift.stride(from: first, to: last, by: step).map { list[$0] }
        case (.exists(let path), .list(let list)):
            return list.filter { item in (try? follow(path[...], from: [item]))?.isEmpty == false }
        case (.filter(let left, let comparison, let right), .list(let list)):
            var found: [Value] = []
            for item in list where try holds(comparison, left, right, item) { found.append(item) }
            return found
        case (.index, _), (.slice, _), (.exists, _), (.filter, _):
            throw Failure(description: "it is not an array or slice")
        }
    }

    private static func children(of value: Value) -> [Value] {
        switch value {
        case .map(let map): map.entries.map(\.value)
        case .list(let list): list
        default: []
        }
    }

    /// The depth of recursion is at most that of the value.
    private static func descendants(of value: Value) -> [Value] {
        let children = children(of: value)
        return children.isEmpty ? [] : [value] + children.flatMap(descendants)
    }

    private static func holds(
        _ comparison: Comparison, _ left: [Step], _ right: [Step], _ item: Value
    ) throws(Failure) -> Bool {
        let (one, other) = (try follow(left[...], from: [item]), try follow(right[...], from: [item]))
        guard let one = one.first, let other = other.first, one != .null, other != .null else { return false }
        switch comparison {
        case .equal: return isEqual(one, other)
        case .notEqual: return !isEqual(one, other)
        case .less: return try isLess(one, other)
        case .greater: return try isLess(other, one)
        case .lessOrEqual: return try !isLess(other, one)
        case .greaterOrEqual: return try !isLess(one, other)
        }
    }

    private static func isEqual(_ one: Value, _ other: Value) -> Bool {
        if let one = Double(one), let other = Double(other) { return one == other }
        return one == other
    }

    private static func isLess(_ one: Value, _ other: Value) throws(Failure) -> Bool {
        if let one = Double(one), let other = Double(other) { return one < other }
        if case (.string(let one), .string(let other)) = (one, other) { return one.precedes(other) }
        throw Failure(description: "incompatible types for comparison")
    }
}
