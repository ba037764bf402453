internal import Wire

extension Library {
    /// Types with an order, each with the types that it can be compared with.
    private static let ordered = [
        "bool, bool", "int, int", "int, double", "int, uint", "uint, uint", "uint, double", "uint, int",
        "double, double", "double, int", "double, uint", "string, string", "bytes, bytes", "timestamp, timestamp",
        "duration, duration",
    ]

    /// The evaluator implements `&&`, `||`, `?:` and `[]`, because they do not need all arguments or use keys.
    static let operators = Library(
        signatures: ["<", "<=", ">", ">="].flatMap { sign in ordered.map { "_\(sign)_(\($0)) bool" } }
            .joined(separator: "\n") + """

                _?_:_(bool, A, A) A
                _&&_(bool, bool) bool
                _||_(bool, bool) bool
                !_(bool) bool
                _==_(A, A) bool
                _!=_(A, A) bool
                _+_(bytes, bytes) bytes
                _+_(double, double) double
                _+_(duration, duration) duration
                _+_(duration, timestamp) timestamp
                _+_(timestamp, duration) timestamp
                _+_(int, int) int
                _+_(list(A), list(A)) list(A)
                _+_(string, string) string
                _+_(uint, uint) uint
                _-_(double, double) double
                _-_(duration, duration) duration
                _-_(int, int) int
                _-_(timestamp, duration) timestamp
                _-_(timestamp, timestamp) duration
                _-_(uint, uint) uint
                _*_(double, double) double
                _*_(int, int) int
                _*_(uint, uint) uint
                _/_(double, double) double
                _/_(int, int) int
                _/_(uint, uint) uint
                _%_(int, int) int
                _%_(uint, uint) uint
                -_(double) double
                -_(int) int
                _[_](list(A), int) A
                _[_](map(A, B), A) B
                _[_](optional(list(A)), int) optional(A)
                _[_](optional(map(A, B)), A) optional(B)
                _[?_](list(A), int) optional(A)
                _[?_](optional(list(A)), int) optional(A)
                _[?_](map(A, B), A) optional(B)
                _[?_](optional(map(A, B)), A) optional(B)
                @in(A, list(A)) bool
                @in(A, map(A, B)) bool
                """,
        functions: [
            "!_": { (a) throws(EvaluationError) in
                guard case .bool(let bool) = a[0] else { throw .noSuchOverload }
                return .bool(!bool)
            },
            "_==_": { (a) throws(EvaluationError) in .bool(try a[0].equals(a[1])) },
            "_!=_": { (a) throws(EvaluationError) in .bool(try !a[0].equals(a[1])) },
            "_<_": { (a) throws(EvaluationError) in .bool(try order(a) { $0 < 0 }) },
            "_<=_": { (a) throws(EvaluationError) in .bool(try order(a) { $0 <= 0 }) },
            "_>_": { (a) throws(EvaluationError) in .bool(try order(a) { $0 > 0 }) },
            "_>=_": { (a) throws(EvaluationError) in .bool(try order(a) { $0 >= 0 }) },
            "_+_": add, "_-_": subtract, "_*_": multiply, "_/_": divide, "_%_": remainder, "-_": negate,
            "_?_:_": lazy, "_&&_": lazy, "_||_": lazy, "_[_]": lazy, "_[?_]": lazy,
            "@in": { (a) throws(EvaluationError) in
                switch a[1] {
                case .list(let list): .bool(try list.contains(a[0]))
                case .map(let map): .bool(try map.contains(a[0]))
                default: throw .noSuchOverload
                }
            },
        ])

    /// Placeholder for operators that the evaluator implements.
    private static let lazy: Function.Evaluate = { (_) throws(EvaluationError) in throw .noSuchOverload }

    private static func order(_ a: [CELValue], _ isWanted: (Int) -> Bool) throws(EvaluationError) -> Bool {
        if case .double(let one) = a[0], one.isNaN, a[1].isNumber { return false }
        if case .double(let other) = a[1], other.isNaN, a[0].isNumber { return false }
        guard let order = a[0].compare(a[1]) else { throw .noSuchOverload }
        return isWanted(order)
    }

    // MARK: Arithmetic

    private static func checked<T: FixedWidthInteger>(
        _ result: (partialValue: T, overflow: Bool), _ type: String
    ) throws(EvaluationError) -> T {
        if result.overflow { throw EvaluationError("\(type) overflow") }
        return result.partialValue
    }

    static let add: Function.Evaluate = { (a) throws(EvaluationError) in
        switch (a[0], a[1]) {
        case (.int(let one), .int(let other)): .int(try checked(one.addingReportingOverflow(other), "integer"))
        case (.uint(let one), .uint(let other)):
            .uint(try checked(one.addingReportingOverflow(other), "unsigned integer"))
        case (.double(let one), .double(let other)): .double(one + other)
        case (.string(let one), .string(let other)): .string(one + other)
        case (.bytes(let one), .bytes(let other)): .bytes(one + other)
        case (.list(let one), .list(let other)): .list(try one.adding(other))
        case (.duration(let one), .duration(let other)):
            .duration(try checked(one.addingReportingOverflow(other), "duration"))
        case (.timestamp(let time), .duration(let duration)), (.duration(let duration), .timestamp(let time)):
            .timestamp(try valid(time.moved(by: .nanoseconds(duration))))
        default: throw .noSuchOverload
        }
    }

    private static let subtract: Function.Evaluate = { (a) throws(EvaluationError) in
        switch (a[0], a[1]) {
        case (.int(let one), .int(let other)): .int(try checked(one.subtractingReportingOverflow(other), "integer"))
        case (.uint(let one), .uint(let other)):
            .uint(try checked(one.subtractingReportingOverflow(other), "unsigned integer"))
        case (.double(let one), .double(let other)): .double(one - other)
        case (.duration(let one), .duration(let other)):
            .duration(try checked(one.subtractingReportingOverflow(other), "duration"))
        case (.timestamp(let time), .duration(let duration)):
            .timestamp(try valid(time.moved(by: .zero - .nanoseconds(duration))))
        case (.timestamp(let one), .timestamp(let other)):
            .duration(
                try checked(
                    try checked(
                        (one.time.seconds - other.time.seconds).multipliedReportingOverflow(by: 1_000_000_000),
                        "duration"
                    )
                    .addingReportingOverflow(Int64(one.time.nanoseconds - other.time.nanoseconds)), "duration"))
        default: throw .noSuchOverload
        }
    }

    /// Checks that the year is between 1 and 9999.
    static func valid(_ time: ZonedTime) throws(EvaluationError) -> ZonedTime {
        let seconds: ClosedRange<Int64> = (-62_135_596_800)...253_402_300_799
        guard seconds ~= time.time.seconds else { throw EvaluationError("timestamp overflow") }
        return time
    }

    private static let multiply: Function.Evaluate = { (a) throws(EvaluationError) in
        switch (a[0], a[1]) {
        case (.int(let one), .int(let other)): .int(try checked(one.multipliedReportingOverflow(by: other), "integer"))
        case (.uint(let one), .uint(let other)):
            .uint(try checked(one.multipliedReportingOverflow(by: other), "unsigned integer"))
        case (.double(let one), .double(let other)): .double(one * other)
        default: throw .noSuchOverload
        }
    }

    private static let divide: Function.Evaluate = { (a) throws(EvaluationError) in
        switch (a[0], a[1]) {
        case (.int, .int(0)), (.uint, .uint(0)): throw EvaluationError("division by zero")
        case (.int(let one), .int(let other)): .int(try checked(one.dividedReportingOverflow(by: other), "integer"))
        case (.uint(let one), .uint(let other)): .uint(one / other)
        case (.double(let one), .double(let other)): .double(one / other)
        default: throw .noSuchOverload
        }
    }

    private static let remainder: Function.Evaluate = { (a) throws(EvaluationError) in
        switch (a[0], a[1]) {
        case (.int, .int(0)), (.uint, .uint(0)): throw EvaluationError("modulus by zero")
        case (.int(let one), .int(let other)):
            .int(try checked(one.remainderReportingOverflow(dividingBy: other), "integer"))
        case (.uint(let one), .uint(let other)): .uint(one % other)
        default: throw .noSuchOverload
        }
    }

    private static let negate: Function.Evaluate = { (a) throws(EvaluationError) in
        switch a[0] {
        case .int(let int): .int(try checked(Int64(0).subtractingReportingOverflow(int), "integer"))
        case .double(let double): .double(-double)
        default: throw .noSuchOverload
        }
    }
}
