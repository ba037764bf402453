internal import Wire

extension Library {
    private static let comparable = ["int", "uint", "double", "bool", "duration", "timestamp", "string", "bytes"]

    static let lists = Library(
        signatures: comparable.map { type in
            """
            .isSorted(list(\(type))) bool
            .min(list(\(type))) \(type)
            .max(list(\(type))) \(type)
            .sort(list(\(type))) list(\(type))
            """
        }.joined(separator: "\n") + """

            .sum(list(int)) int
            .sum(list(uint)) uint
            .sum(list(double)) double
            .sum(list(duration)) duration
            .indexOf(list(A), A) int
            .lastIndexOf(list(A), A) int
            .slice(list(A), int, int) list(A)
            .flatten(list(list(A))) list(A)
            .flatten(list(dyn), int) list(dyn)
            .reverse(list(A)) list(A)
            .distinct(list(A)) list(A)
            .first(list(A)) optional(A)
            .last(list(A)) optional(A)
            lists.range(int) list(int)
            sets.contains(list(A), list(A)) bool
            sets.equivalent(list(A), list(A)) bool
            sets.intersects(list(A), list(A)) bool
            """,
        functions: [
            "isSorted": { (a) throws(EvaluationError) in
                let items = try items(a[0])
                for (one, next) in zip(items, items.dropFirst()) where try order(one, next) > 0 { return .bool(false) }
                return .bool(true)
            },
            "min": { (a) throws(EvaluationError) in try best(a[0], "min") { $0 < 0 } },
            "max": { (a) throws(EvaluationError) in try best(a[0], "max") { $0 > 0 } },
            "sort": { (a) throws(EvaluationError) in
                let items = try items(a[0])
                return .list(CELList(try sorted(items, by: items)))
            },
            "sum": { (a) throws(EvaluationError) in
                let items = try items(a[0])
                guard var sum = items.first else { return .int(0) }
                for item in items.dropFirst() { sum = try add([sum, item]) }
                return sum
            },
            "indexOf": { (a) throws(EvaluationError) in
                for (index, item) in try items(a[0]).enumerated() where try item.equals(a[1]) {
                    return .int(Int64(index))
                }
                return .int(-1)
            },
            "lastIndexOf": { (a) throws(EvaluationError) in
                for (index, item) in try items(a[0]).enumerated().reversed() where try item.equals(a[1]) {
                    return .int(Int64(index))
                }
                return .int(-1)
            },
            "slice": { (a) throws(EvaluationError) in
                let (items, start, end) = (try items(a[0]), try number(a[1]), try number(a[2]))
                guard start >= 0, end >= 0 else {
                    throw EvaluationError("cannot slice(\(start), \(end)), negative indexes not supported")
                }
                guard start <= end else {
                    throw EvaluationError(
                        "cannot slice(\(start), \(end)), start index must be less than or equal to "
                            + "end index")
                }
                guard end <= items.count else {
                    throw EvaluationError("cannot slice(\(start), \(end)), list is length \(items.count)")
                }
                return .list(CELList(Array(items[start..<end])))
            },
            "flatten": { (a) throws(EvaluationError) in
                let depth = a.count > 1 ? try number(a[1]) : 1
                guard depth >= 0 else { throw EvaluationError("level must be non-negative") }
                return .list(CELList(try flattened(try items(a[0]), depth)))
            },
            "reverse": { (a) throws(EvaluationError) in .list(CELList(try items(a[0]).reversed())) },
            "distinct": { (a) throws(EvaluationError) in
                var distinct: [CELValue] = []
                for item in try items(a[0]) where try !CELList(distinct).contains(item) { distinct.append(item) }
                return .list(CELList(distinct))
            },
            "first": { (a) throws(EvaluationError) in .optional(try items(a[0]).first) },
            "last": { (a) throws(EvaluationError) in .optional(try items(a[0]).last) },
            "lists.range": { (a) throws(EvaluationError) in
                let count = try number(a[0])
                guard count <= rangeMax else { throw .overBudget }
                return .list(CELList((0..<max(0, count)).map { .int(Int64($0)) }))
            },
            "sets.contains": { (a) throws(EvaluationError) in .bool(try contains(a[0], a[1])) },
            "sets.equivalent": { (a) throws(EvaluationError) in
                let isPart = try contains(a[0], a[1])
                return .bool(isPart ? try contains(a[1], a[0]) : false)
            },
            "sets.intersects": { (a) throws(EvaluationError) in
                let list = CELList(try items(a[0]))
                for item in try items(a[1]) where try list.contains(item) { return .bool(true) }
                return .bool(false)
            },
        ])

    /// Equal to the cost limit of a call.
    private static let rangeMax = 1_000_000

    static func items(_ value: CELValue) throws(EvaluationError) -> [CELValue] {
        guard case .list(let list) = value else { throw .noSuchOverload }
        return try list.items()
    }

    private static func order(_ one: CELValue, _ other: CELValue) throws(EvaluationError) -> Int {
        guard let order = one.compare(other) else { throw .noSuchOverload }
        return order
    }

    private static func best(_ list: CELValue, _ name: String, _ isBetter: (Int) -> Bool)
        throws(EvaluationError) -> CELValue
    {
        let items = try items(list)
        guard var best = items.first else { throw EvaluationError("\(name) called on empty list") }
        for item in items.dropFirst() where isBetter(try order(item, best)) { best = item }
        return best
    }

    /// Sorts items by keys, which must be comparable with each other.
    static func sorted(_ items: [CELValue], by keys: [CELValue]) throws(EvaluationError) -> [CELValue] {
        for key in keys { if let first = keys.first { _ = try order(first, key) } }
        return zip(items, keys).enumerated().sorted { one, other in
            let order = one.element.1.compare(other.element.1) ?? 0
            return order == 0 ? one.offset < other.offset : order < 0
        }.map(\.element.0)
    }

    private static func flattened(_ items: [CELValue], _ depth: Int) throws(EvaluationError) -> [CELValue] {
        try EvaluationError.charge(steps: 1, bytes: 32 * items.count)
        var flat: [CELValue] = []
        for item in items {
            if depth > 0, case .list(let list) = item {
                flat += try flattened(try list.items(), depth - 1)
            } else {
                flat.append(item)
            }
        }
        return flat
    }

    private static func contains(_ list: CELValue, _ others: CELValue) throws(EvaluationError) -> Bool {
        let list = CELList(try items(list))
        for item in try items(others) where try !list.contains(item) { return false }
        return true
    }
}
