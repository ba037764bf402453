import LogTape
import SeededRandomness
import StoreCore
import Testing

@Suite("Reads of ranges")
struct RangeWorkTests {
    private func tape(keys: Int) throws -> LogTape {
        var tape = LogTape()
        for number in 0..<keys { try tape.put("k\(10_000 + number)", "") }
        return tape
    }

    /// Goes through all keys page by page. Returns how many keys were looked at.
    private func keysExamined(by tape: borrowing LogTape, page: Int) -> Int {
        var (examined, next, found) = (0, Optional(KeyRange.all), 0)
        while let range = next {
            var matches = StoreState.Matches()
            _ = tape.core.collect(
                range, at: tape.core.revision, limit: page, stepsMax: .max, into: &matches)
            examined += matches.keysExamined
            found += matches.places.count
            next =
                matches.hasMore
                ? KeyRange(from: Array("k\(10_000 + found)".utf8), to: nil) : nil
        }
        return examined
    }

    @Test("in pages look at no key that comes after the page but the first", arguments: [500, 4_000])
    func pages(keys: Int) throws {
        let tape = try tape(keys: keys)
        #expect(keysExamined(by: tape, page: 100) == keys + keys / 100 - 1)
    }

    @Test("that count take one step for many keys which have not changed since")
    func countingSteps() throws {
        let tape = try tape(keys: 4_000)
        var (count, steps) = (StoreState.Count(), 1)
        while tape.core.count(.all, at: tape.core.revision, stepsMax: 1, into: &count) { steps += 1 }
        #expect(count.keys == 4_000)
        #expect(steps < 4_000 / 50)
    }

    @Test("count what a search finds, whatever was changed, deleted and given up", arguments: Seeds.of(1...20))
    func counts(seed: UInt64) throws {
        var random = Bits(state: seed)
        var tape = LogTape()
        for _ in 0..<3_000 {
            let key = "k\(random.next(below: 700))"
            if random.next(below: 3) == 0 { try tape.delete(key) } else { try tape.put(key, "") }
        }
        let compacted = Revision(tape.core.revision.number / 2)
        try tape.compact(compacted)
        var next: [UInt8]? = []
        while let start = next { next = tape.core.prune(from: start) }
        for _ in 0..<30 {
            let range = KeyRange(
                from: Array("k\(random.next(below: 700))".utf8), to: Array("k\(random.next(below: 700))".utf8))
            let newest = Int(tape.core.revision.number - compacted.number)
            let revision = Revision(compacted.number + Int64(random.next(below: newest + 1)))
            var (matches, count) = (StoreState.Matches(), StoreState.Count())
            _ = tape.core.collect(range, at: revision, limit: .max, stepsMax: .max, into: &matches)
            while tape.core.count(range, at: revision, stepsMax: 7, into: &count) {}
            #expect(count.keys == matches.places.count)
        }
    }

    @Test("say how many bytes there are, without what was deleted or replaced")
    func dataBytes() throws {
        var tape = LogTape()
        #expect(tape.core.dataBytes == 0)
        try tape.put("a", "12345678")
        let one = tape.core.dataBytes
        try tape.put("b", "12345678")
        try tape.put("a", "87654321")
        #expect(one > 8 && tape.core.dataBytes == 2 * one)
        try tape.delete("a")
        #expect(tape.core.dataBytes == one)
        try tape.delete("b")
        #expect(tape.core.dataBytes == 0 && tape.core.historyBytes >= 3 * one)
        try tape.compact(tape.core.revision)
        var next: [UInt8]? = []
        while let start = next { next = tape.core.prune(from: start) }
        #expect(tape.core.historyBytes < one)
    }
}

/// Random numbers that a seed says.
private struct Bits {
    var state: UInt64

    mutating func next(below bound: Int) -> Int {
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return Int(state >> 33) % bound
    }
}
