import Caching
import SeededRandomness
import Testing
import Wire

@Suite("A bounded cache")
struct BoundedCacheTests {
    @Test("stays within its bytes, and returns only the last value of a key", arguments: Seeds.of(0..<10))
    func bounded(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var cache = BoundedCache<Int, Int>(bytesMax: 64_000)
        var last: [Int: Int] = [:]
        for step in 0..<3000 {
            let key = random.below(200)
            switch random.below(5) {
            case 0:
                cache.remove(key)
                last[key] = nil
            case 1, 2:
                cache.insert(step, for: key, bytes: random.below(10_000))
                last[key] = step
            default:
                let value = cache.value(for: key)
                #expect(value == nil || value == last[key])
            }
            #expect(cache.byteCount <= cache.bytesMax)
        }
        for key in 0..<200 { cache.remove(key) }
        #expect(cache.count == 0 && cache.byteCount == 0)
    }

    @Test("evicts single entries, and keeps one that is in use through a flood of others")
    func flood() {
        var cache = BoundedCache<Int, Int>(bytesMax: 100_000)
        cache.insert(0, for: 0, bytes: 900)
        for key in 1...1000 {
            let kept = cache.value(for: 0)
            #expect(kept == 0)
            cache.insert(key, for: key, bytes: 900)
            #expect(cache.count >= min(key, 90) && cache.peek(key) == key)
        }
        #expect(cache.peek(1) == nil)
    }

    @Test("reports what it evicts, and removes entries by their values")
    func removals() {
        var cache = BoundedCache<Int, Int>(bytesMax: 10_000)
        var evicted: Set<Int> = []
        for key in 0..<100 { cache.insert(key, for: key, bytes: 400) { evicted.insert($0) } }
        let kept = (0..<100).compactMap(cache.peek)
        #expect(!evicted.isEmpty && evicted == Set(0..<100).subtracting(kept))
        cache.removeAll { $0 % 3 != 0 }
        #expect((0..<100).compactMap(cache.peek) == kept.filter { $0 % 3 == 0 })
    }

    @Test("stores neither a large value nor one from an exhausted budget, and drops the key's old value for them")
    func refusals() {
        var cache = BoundedCache<Int, String>(bytesMax: 8000)
        for key in 0...2 { cache.insert("old", for: key, bytes: 10) }
        cache.insert("large", for: 0, bytes: 1000)
        Budget(steps: 10).run {
            cache.insert("complete", for: 1, bytes: 10)
            _ = Budget.spend(steps: 11)
            cache.insert("incomplete", for: 2, bytes: 10)
        }
        #expect((0...2).map(cache.peek) == [nil, "complete", nil])
    }
}
