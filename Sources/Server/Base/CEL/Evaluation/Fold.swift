/// The intermediate result of a comprehension.
struct Fold {
    private let kind: Comprehension.Kind
    /// The first error of an element. Another element may still determine the result.
    var failure: EvaluationError?
    private var matchCount = 0
    private var isDecided = false
    private var values: [CELValue] = []
    private var keys: [CELValue] = []
    private var map = CELMap()

    init(_ kind: Comprehension.Kind) { self.kind = kind }

    /// Whether errors are absorbed: `all` and `exists` are chains of `&&` and `||`.
    var absorbsErrors: Bool { kind == .all || kind == .exists }

    /// The cost of one element in cel-go, without the expressions of the macro. The expanded macro reads the
    /// intermediate result and updates it.
    var stepCost: Cost {
        switch kind {
        case .all: 3
        case .exists: 4
        case .existsOne, .filter: 1
        case .map, .transformList, .sortBy: 12
        case .transformMap, .transformMapEntry: 3
        case .optMap, .optFlatMap, .bind: 0
        }
    }

    /// The cost of the result: reading it, comparing a count with one, or creating the list of a filter.
    var resultCost: Cost {
        switch kind {
        case .existsOne: 2
        case .filter: Cost(values.count) * 11 + 1
        default: 1
        }
    }

    /// Adds the value for one element. Returns true if no other element can change the result.
    mutating func add(_ value: CELValue, _ element: CELValue) throws(EvaluationError) -> Bool {
        switch kind {
        case .all, .exists:
            isDecided = try bool(value) == (kind == .exists)
            return isDecided
        case .existsOne: matchCount += try bool(value) ? 1 : 0
        case .filter: if try bool(value) { values.append(element) }
        case .map, .transformList, .optMap, .optFlatMap, .bind: values.append(value)
        case .sortBy:
            values.append(element)
            keys.append(value)
        case .transformMap: try insert(element, value)
        case .transformMapEntry:
            guard case .map(let entry) = value else { throw .noSuchOverload }
            for (key, value) in try entry.entries() { try insert(key, value) }
        }
        return false
    }

    private func bool(_ value: CELValue) throws(EvaluationError) -> Bool {
        guard case .bool(let bool) = value else { throw .noSuchOverload }
        return bool
    }

    private mutating func insert(_ key: CELValue, _ value: CELValue) throws(EvaluationError) {
        guard try map.insert(key, value) else { throw EvaluationError("insert failed: key already exists") }
    }

    func result() throws(EvaluationError) -> CELValue {
        switch kind {
        case .all, .exists:
            if !isDecided, let failure { throw failure }
            return .bool(isDecided == (kind == .exists))
        case .existsOne: return .bool(matchCount == 1)
        case .transformMap, .transformMapEntry: return .map(map)
        case .sortBy: return .list(CELList(try Library.sorted(values, by: keys)))
        default: return .list(CELList(values))
        }
    }
}
