internal import Store
internal import StoreCore

// Measurements of a large store, and functions that all parts share.

extension StoreBenchmark {
    private var largeDirectory: String { directory + "/large" }

    /// Fills a store with two versions of each key, about 1 KB in the log together.
    func large(_ report: @Sendable (Figure) -> Void) throws(StoreError) {
        let keys = keys(keyCount)
        let before = ProcessCost.now
        let store = try Store.open(directory: largeDirectory)
        try fill(store, keys, inFlight: 5000, valueBytes: 256)
        reportMemory("filled", before, report)
        try fill(store, keys, inFlight: 5000, valueBytes: 512)
        report(Figure(name: "log", value: Double(store.logBytes) / 1e6, unit: "MB"))
        store.close()
    }

    /// Measures the longest put during a compaction of as many revisions as there are keys.
    func compaction(_ report: @Sendable (Figure) -> Void) async throws(StoreError) {
        let store = try Store.open(directory: largeDirectory)
        let (keys, value) = (keys(20_000), value(256))
        try await store.compact(at: store.revision)
        var longest = 0.0
        let start = ContinuousClock.now
        var number = 0
        while since(start) < 3 {
            let start = ContinuousClock.now
            _ = try await store.put(keys[number % keys.count], value)
            longest = max(longest, since(start) * 1e3)
            number += 1
        }
        report(Figure(name: "longest put after compaction", value: longest, unit: "ms"))
        report(
            Figure(name: "log after compaction", value: Double(store.logBytes) / 1e6, unit: "MB"))
        store.close()
    }

    // MARK: Tools

    func reportMemory(
        _ when: String, _ before: ProcessCost, _ report: @Sendable (Figure) -> Void
    ) {
        let now = ProcessCost.now
        let anonymous = Double(now.anonymousBytes - before.anonymousBytes) / 1e6
        let resident = Double(now.residentBytes) / 1e6
        report(Figure(name: "memory, \(when)", value: anonymous, unit: "MB heap"))
        report(Figure(name: "resident, \(when)", value: resident, unit: "MB resident"))
    }

    /// Puts a value at each key, with at most `inFlight` concurrent puts.
    func fill(
        _ store: Store, _ keys: [[UInt8]], inFlight: Int, valueBytes: Int
    ) throws(StoreError) {
        let slots = InFlightLimit(max: inFlight)
        let value = value(valueBytes)
        for key in keys {
            slots.acquire()
            store.put(key, value, expecting: nil) { result in
                if case .failure(let error) = result { slots.recordFailure(error) }
                slots.release()
            }
        }
        try slots.finish()
    }

    /// Creates the keys in advance, so that their creation is not measured. Each has 64 bytes, like typical object
    /// keys.
    func keys(_ count: Int) -> [[UInt8]] {
        let prefix = Array("/registry/default/pods/some-namespace-of-a-team/workloa".utf8)
        return (0..<count).map { number in
            let digits = Array(String(number).utf8)
            let zeros = repeatElement(UInt8(ascii: "0"), count: 9 - digits.count)
            return prefix + zeros + digits
        }
    }

    func value(_ bytes: Int) -> [UInt8] { [UInt8](repeating: UInt8(ascii: "v"), count: bytes) }

    func since(_ start: ContinuousClock.Instant) -> Double {
        microseconds(ContinuousClock.now - start) / 1e6
    }

    func microseconds(_ duration: Duration) -> Double {
        Double(duration.components.seconds) * 1e6 + Double(duration.components.attoseconds) / 1e12
    }
}
