import Dispatch
import Store
import Synchronization
import Testing

@Suite("A transaction")
struct TransactionTests {
    let scratch: Scratch
    let store: Store

    init() throws {
        scratch = try Scratch()
        store = try Store.open(directory: scratch.path)
    }

    @Test func changesSeveralKeysInOneRevision() async throws {
        let result = try await store.propose(
            Transaction(then: [
                .put(key: .text("a"), value: .text("1")), .put(key: .text("b"), value: .text("2")),
            ]))
        #expect(result.revision == Revision(2))
        #expect(try store.range(RangeQuery(.all)).entries.map(\.modRevision.number) == [2, 2])
        store.close()
    }

    @Test(arguments: [false, true]) func testsAValueThatHasChanged(merges: Bool) async throws {
        let own = try Scratch()
        var options = StoreOptions()
        options.passes = { value, test in value.starts(with: test) }
        let store = try Store.open(directory: own.path, options: options)
        let seen = try await store.put(.text("door"), .text("open"))
        let transaction = Transaction(
            if: [Compare(.text("door"), passing: .text("open"), at: seen)], then: [.put(key: .text("a"), value: [])],
            merging: merges ? [Merge(.text("sum"), .text("1"))] : [])
        #expect(try await store.propose(transaction).succeeded)
        try await store.put("door", "open and painted")
        #expect(try await store.propose(transaction).succeeded)
        try await store.put("door", "closed")
        #expect(try await !store.propose(transaction).succeeded)
        _ = try await store.delete(.text("door"))
        #expect(try await !store.propose(transaction).succeeded)
        store.close()
    }

    @Test func canGiveEachChangeARevisionOfItsOwn() async throws {
        let own = try Scratch()
        var options = StoreOptions()
        options.merge = addUpToTen
        var store = try Store.open(directory: own.path, options: options)
        try await store.put("sum", "1")
        var transaction = Transaction(
            if: [Compare(.text("a"), .equal, .modRevision(.none))],
            then: [
                .put(key: .text("a"), value: .text("1")), .delete(.key(.text("none"))),
                .put(key: .text("a"), value: .text("2"), previous: true),
                .delete(.key(.text("a"))),
                .put(key: .text("b"), value: .text("1")),
            ],
            merging: [Merge(.text("sum"), .text("2")), Merge(.text("sum"), .text("3"))])
        transaction.separatesRevisions = true
        let result = try await store.propose(transaction)
        #expect(result.succeeded && result.results.count == 5)
        #expect(result.revisions.map(\.number) == [3, 3, 4, 5, 6] && result.revision == Revision(7))
        guard case .put(let previous) = result.results[2] else { return #expect(Bool(false)) }
        #expect(previous?.text == "1")
        // The same from the log, and after a start.
        for _ in 0..<2 {
            #expect(try store.contents() == "b=1 sum=6")
            let all = try store.events(in: .all, after: Revision(2))
            #expect(all.events.map(\.revision.number) == [3, 4, 5, 6, 7] && all.through == Revision(7))
            // What belongs together is not divided, but for those who had the first part already.
            #expect(try store.events(in: .all, after: Revision(2), limit: 1).events.count == 5)
            let rest = try store.events(in: .all, after: Revision(4), limit: 1)
            #expect(rest.events.map(\.revision.number) == [5, 6, 7])
            #expect(try store.events(in: .all, after: Revision(3), through: Revision(5)).events.count == 2)
            #expect(try store.range(RangeQuery(.all, at: Revision(4))).entries.map(\.text) == ["2", "1"])
            store.close()
            store = try Store.open(directory: own.path, options: options)
        }
        let refused = try await store.propose(
            Transaction(if: [Compare(.text("b"), .equal, .modRevision(.none))], then: []))
        #expect(!refused.succeeded && store.revision == Revision(7))
        store.close()
    }

    @Test func mergesIntoTheNewestValueOrDoesNothing() async throws {
        let own = try Scratch()
        var options = StoreOptions()
        options.merge = addUpToTen
        let store = try Store.open(directory: own.path, options: options)
        try await store.put("sum", "7")
        func add(_ number: Int, _ key: String) async throws -> TransactionResult {
            try await store.propose(
                Transaction(
                    then: [.put(key: .text(key), value: .text("1"))],
                    merging: [Merge(.text("sum"), .text("\(number)")), Merge(.text("absent"), .text("1"))],
                    else: [.range(RangeQuery(.key(.text("sum"))))]))
        }
        let added = try await add(3, "a")
        #expect(added.succeeded && added.results.count == 1)
        let refused = try await add(1, "b")
        guard case .range(let found) = try #require(refused.results.first) else { return #expect(Bool(false)) }
        #expect(!refused.succeeded && found.entries.map(\.text) == ["10"])
        #expect(try await add(0, "c").succeeded)
        #expect(try store.contents() == "a=1 c=1 sum=10")
        store.close()
    }

    /// The first merge keeps the writer busy until the others wait, so that they are in one batch.
    @Test(arguments: [(limit: 100, keys: 40), (limit: 25, keys: 40), (limit: 100, keys: 30)])
    func mergesOnceForABatchUnlessOneFails(limit: Int, keys: Int) async throws {
        let own = try Scratch()
        let calls = Mutex<[Int]>([])
        let (begun, gate) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        var options = StoreOptions()
        options.merge = { value, changes in
            if calls.withLock({
                $0.append(changes.count); return $0.count
            }) == 1 {
                begun.signal()
                gate.wait()
            }
            let sum = (Int(String(decoding: value, as: UTF8.self)) ?? 0) + changes.count
            return sum > limit ? .refused : .put(.text("\(sum)"))
        }
        var store = try Store.open(directory: own.path, options: options)
        try await store.put("sum", "0")
        let (results, sink) = AsyncStream.makeStream(of: (String, Result<TransactionResult, StoreError>).self)
        func create(_ key: String) {
            let transaction = Transaction(
                if: [Compare(.text(key), .equal, .modRevision(.none))],
                then: [.put(key: .text(key), value: .text("1"))],
                merging: [Merge(.text("sum"), .text("1"))])
            store.propose(transaction) { sink.yield((key, $0)) }
        }
        func fill() {
            create("first")
            begun.wait()
            for number in 0..<40 { create("k\(number % keys)") }
            gate.signal()
        }
        fill()
        var created: [String: Revision] = [:]
        for await (key, result) in results.prefix(41) where try result.get().succeeded {
            #expect(created.updateValue(try result.get().revision, forKey: key) == nil)
        }
        #expect(created.count == min(limit, keys + 1))
        if limit == 100, keys == 40 { #expect(calls.withLock { $0 } == [1, 40]) }
        for _ in 0..<2 {
            let entries = try store.range(RangeQuery(.all)).entries
            #expect(entries.last?.text == "\(created.count)")
            #expect(
                Dictionary(uniqueKeysWithValues: entries.dropLast().map { ($0.keyText, $0.modRevision) }) == created)
            store.close()
            store = try Store.open(directory: own.path, options: options)
        }
        store.close()
    }

    @Test func takesTheOtherBranchIfACompareFails() async throws {
        try await store.put("a", "1")
        let result = try await store.propose(
            Transaction(
                if: [Compare(.text("a"), .equal, .value(.text("2")))],
                then: [.delete(.all)],
                else: [.range(RangeQuery(.all)), .put(key: .text("b"), value: .text("2"))]))
        #expect(!result.succeeded)
        guard case .range(let found) = try #require(result.results.first) else {
            Issue.record("a range has a range's result")
            return
        }
        #expect(found.entries.map(\.keyText) == ["a"])
        #expect(try store.contents() == "a=1 b=2")
        store.close()
    }

    @Test func leavesTheRevisionAloneIfItChangesNothing() async throws {
        try await store.put("a", "1")
        let read = try await store.propose(Transaction(then: [.range(RangeQuery(.all))]))
        let delete = try await store.propose(Transaction(then: [.delete(.prefix(.text("x")))]))
        #expect(read.revision == Revision(2) && delete.revision == Revision(2))
        store.close()
    }

    @Test(arguments: [
        (Compare(.text("a"), .equal, .modRevision(Revision(3))), true),
        (Compare(.text("a"), .equal, .createRevision(Revision(2))), true),
        (Compare(.text("a"), .greater, .version(1)), true),
        (Compare(.text("a"), .less, .version(2)), false),
        (Compare(.text("a"), .notEqual, .value(.text("one"))), true),
        (Compare(.text("a"), .less, .value(.text("twp"))), true),
        (Compare(.text("none"), .equal, .modRevision(.none)), true),
        (Compare(.text("none"), .equal, .version(0)), true),
        (Compare(.text("none"), .notEqual, .value([])), false),
        (Compare(.prefix(.text("a")), .greater, .modRevision(Revision(2))), true),
        (Compare(.prefix(.text("a")), .less, .modRevision(Revision(4))), false),
        (Compare(.prefix(.text("z")), .equal, .version(0)), true),
    ])
    func compares(_ compare: Compare, holds: Bool) async throws {
        try await store.put("a", "one")
        try await store.put("a", "two")
        try await store.put("ab", "three")
        let result = try await store.propose(Transaction(if: [compare], then: []))
        #expect(result.succeeded == holds)
        store.close()
    }

    @Test func seesWhatItDidBefore() async throws {
        try await store.put("a", "1")
        let result = try await store.propose(
            Transaction(then: [
                .put(key: .text("b"), value: .text("2"), previous: true),
                .delete(.key(.text("a")), previous: true),
                .range(RangeQuery(.all)),
            ]))
        guard case .put(let put) = result.results[0],
            case .deleted(let count, let deleted) = result.results[1],
            case .range(let range) = result.results[2]
        else {
            Issue.record("each operation has its own kind of result")
            return
        }
        #expect(put == nil)
        #expect(count == 1 && deleted.map(\.text) == ["1"])
        #expect(range.entries.map(\.text) == ["2"] && range.count == 1)
        store.close()
    }

    @Test func mustNotChangeAKeyTwice() async throws {
        let put = Transaction.Operation.put(key: .text("a"), value: [])
        for operations in [[put, put], [put, .delete(.prefix(.text("a")))]] {
            await #expect(throws: StoreError.duplicateKey(.text("a"))) {
                try await store.propose(Transaction(then: operations))
            }
        }
        #expect(store.revision == Revision(1))
        store.close()
    }

    @Test func isRefusedIfItIsTooLarge() async throws {
        let value = [UInt8](repeating: 1, count: StoreLimits.transactionBytesMax)
        await #expect(throws: StoreError.tooLarge) {
            try await store.propose(Transaction(then: [.put(key: .text("a"), value: value)]))
        }
        // A count of operations that is too high as well, and one below it is not.
        let many = (0...StoreLimits.transactionOperationsMax).map {
            Transaction.Operation.put(key: .text("k\($0)"), value: [])
        }
        await #expect(throws: StoreError.tooLarge) {
            try await store.propose(Transaction(then: many))
        }
        #expect(store.revision == Revision(1))
        _ = try await store.propose(Transaction(then: many.dropLast()))
        #expect(store.keyCount == StoreLimits.transactionOperationsMax)
        await #expect(throws: StoreError.unusableKey) { try await store.put("", "1") }
        store.close()
    }

    @Test func mayHaveAValueLargerThanASegment() async throws {
        let value = [UInt8](repeating: 7, count: 3 * 1024 * 1024)
        try await store.put("before", "1")
        _ = try await store.put(.text("large"), value)
        try await store.put("after", "2")
        store.close()
        let again = try Store.open(directory: scratch.path)
        #expect(try again.get(.text("large"))?.value == value)
        #expect(try again.text("before") == "1" && again.text("after") == "2")
        again.close()
    }

    @Test func sortsAndLimitsWhatItReads() async throws {
        for (key, value) in [("a", "3"), ("b", "1"), ("c", "2")] { try await store.put(key, value) }
        try await store.put("a", "3")
        func keys(_ query: RangeQuery) throws -> String {
            try store.range(query).entries.map(\.keyText).joined()
        }
        #expect(try keys(RangeQuery(.all, limit: 2)) == "ab")
        #expect(try keys(RangeQuery(.all, order: .value)) == "bca")
        #expect(try keys(RangeQuery(.all, order: .modRevision, descending: true)) == "acb")
        #expect(try keys(RangeQuery(.all, limit: 1, descending: true)) == "c")
        let counted = try store.range(RangeQuery(.all, countOnly: true))
        #expect(counted.count == 3 && counted.entries.isEmpty)
        store.close()
    }
}

/// Adds numbers, and refuses a sum above ten.
@Sendable func addUpToTen(_ value: [UInt8], _ changes: [[UInt8]]) -> Merge.Result {
    let numbers = ([value] + changes).map { Int(String(decoding: $0, as: UTF8.self)) ?? 0 }
    let sum = numbers.reduce(0, +)
    return sum > 10 ? .refused : sum == numbers[0] ? .unchanged : .put(.text("\(sum)"))
}
