/// A statement about a message, as data. A ``ConditionPlan`` evaluates it.
///
/// A path is a list of JSON names such as `containers.ports.name`, and names inlined messages too. It leads to every
/// element of the lists that it passes.
public indirect enum FieldCondition: Sendable {
    /// The field at the path is set.
    case isSet(String)
    /// The fields have more than one value together. Each element of a list counts.
    case several([String])
    /// A message at the path meets the condition.
    case some(String, FieldCondition)
    /// A value at the path is one of these.
    case isOneOf(String, [Value])
    /// A value at the path passes the test. The empty path is the message itself.
    case test(String, @Sendable (Value) -> Bool)
    /// An entry of a map at the path passes the test.
    case entry(String, @Sendable (String, Value) -> Bool)
    /// The values of two groups of fields pass the test. See ``FieldPaths`` for the values.
    case compares([String], [String], @Sendable ([Value], [Value]) -> Bool)
    case any([FieldCondition])
    case all([FieldCondition])
    case not(FieldCondition)
}

extension FieldCondition {
    public static let always: FieldCondition = .all([])

    /// One of the fields is set.
    public static func has(_ paths: String...) -> FieldCondition { .any(paths.map(isSet)) }

    public static func lacks(_ path: String) -> FieldCondition { .not(.isSet(path)) }

    /// A text at the path is one of `texts`.
    public static func equals(_ path: String, _ texts: String...) -> FieldCondition {
        .isOneOf(path, texts.map(Value.string))
    }

    /// Two of the values at the paths are equal.
    public static func repeats(_ paths: String...) -> FieldCondition {
        .compares(paths, []) { values, _ in
            guard values.count > pairwiseMax else {
                return values.indices.contains { values[$0].isSet && values[..<$0].contains(values[$0]) }
            }
            var seen: Set<Value> = []
            return values.contains { $0.isSet && !seen.insert($0).inserted }
        }
    }

    /// Above this count, a set is faster than comparing all pairs.
    private static let pairwiseMax: Int = 12

    public static func || (one: FieldCondition, other: FieldCondition) -> FieldCondition { .any([one, other]) }
    public static func && (one: FieldCondition, other: FieldCondition) -> FieldCondition { .all([one, other]) }
    public static prefix func ! (condition: FieldCondition) -> FieldCondition { .not(condition) }
}

extension Value {
    fileprivate var isSet: Bool { if case .null = self { false } else { true } }
}
