import Testing

@testable import Wire

@Suite("A budget")
struct BudgetTests {
    @Test("stays exceeded, and names the first limit")
    func staysExceeded() {
        let budget = Budget(steps: 10, bytes: 10)
        let results = budget.run {
            [Budget.spend(steps: 10), Budget.spend(bytes: 11), Budget.spend(), Budget.spend(steps: 1)]
        }
        #expect(results == [true, false, false, false])
        #expect(budget.exceeded == .bytes)
    }

    @Test("does not cut short the work whose results are cached")
    func cachedWork() {
        let budget = Budget(steps: 10)
        budget.run {
            #expect(Budget.suspended { Budget.spend(steps: 100) })
            #expect(Budget.separate(steps: 99) { Budget.spend(steps: 100) } == nil)
            #expect(budget.exceeded == nil)
            let isComplete = try? Budget.nested { Budget.spend(steps: 100) }
            #expect(isComplete == true)
        }
        #expect(budget.exceeded == .steps)
    }

    @Test("does not limit a task that outlives it")
    func outlived() async {
        let (signals, signal) = AsyncStream.makeStream(of: Void.self)
        func start() -> Task<Bool, Never> {
            Budget(steps: 1).run {
                Task {
                    for await _ in signals {}
                    return Budget.spend(steps: 100)
                }
            }
        }
        let task = start()
        signal.finish()
        #expect(await task.value)
    }

    @Test("is not needed to limit the depth of a patch's result", arguments: [99, 100])
    func depth(additions: Int) throws {
        let operations = (1...additions).map {
            #"{"op":"add","path":"\#(String(repeating: "/a", count: $0))","value":{}}"#
        }
        var issues: [String] = []
        let patch = try JSONPatch(Value(json: Array("[\(operations.joined(separator: ","))]".utf8)), issues: &issues)
        if additions < InputLimits.depthMax {
            let patched = try patch.apply(to: .map(ValueMap()))
            let read = try Value(json: patched.json)
            #expect(read == patched)
        } else {
            #expect(throws: PatchError(.depth)) { try patch.apply(to: .map(ValueMap())) }
        }
    }

    @Test("is not needed to change many keys of a map", arguments: [4, 40])
    func manyKeys(count: Int) {
        var map = ValueMap((0..<count).map { ("k\(2 * $0)", Value.null) })
        var expected = map
        let changes: [(key: String, value: Value?)] = (0..<count).map {
            ("k\($0)", $0 % 3 == 0 ? nil : Value.bool(true))
        }
        for (key, value) in changes { expected[key] = value }
        map.update(changes)
        #expect(map == expected)
    }
}
