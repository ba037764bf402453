import Testing

@testable import KeyManagement

@Suite("Decrypted data keys")
struct KnownKeysTests {
    private func source(_ number: Int) -> DataKeySource { DataKeySource(keyID: "\(number)", encrypted: [1]) }

    @Test("a plugin without an answer is asked again after three times as long as that took")
    func pauses() throws {
        var known = KnownKeys()
        #expect(known.mayAsk(for: source(1), now: .zero))
        let result1 = known.recordFailure(of: source(1), isUnavailable: true, asked: .zero, now: .seconds(3))
        #expect(result1)
        #expect(known.isUnavailable)
        #expect(!known.mayAsk(for: source(2), now: .seconds(11)))
        #expect(known.mayAsk(for: source(2), now: .seconds(12)))
    }

    @Test("a plugin that refuses one key is asked for others at once")
    func refusals() throws {
        var known = KnownKeys()
        let result2 = known.recordFailure(of: source(1), isUnavailable: false, asked: .zero, now: .zero)
        #expect(result2)
        let result3 = known.recordFailure(of: source(1), isUnavailable: false, asked: .zero, now: .zero)
        #expect(!result3)
        #expect(!known.mayAsk(for: source(1), now: .seconds(1)))
        #expect(known.mayAsk(for: source(1), now: .seconds(2)), "the pause doubles")
        for _ in 0..<10 { _ = known.recordFailure(of: source(1), isUnavailable: false, asked: .zero, now: .zero) }
        #expect(!known.mayAsk(for: source(1), now: .seconds(9)))
        #expect(known.mayAsk(for: source(1), now: .seconds(10)))
        #expect(known.mayAsk(for: source(2), now: .zero))
        #expect(!known.isUnavailable)
    }

    @Test("the oldest key is given up when there are too many")
    func limit() throws {
        var known = KnownKeys()
        let key = try #require(DataKey(.seed, [UInt8](repeating: 1, count: 32)))
        for number in 0...KnownKeys.keysMax { known.add(key, of: source(number)) }
        #expect(known.count == KnownKeys.keysMax)
        #expect(known[source(0)] == nil && known[source(1)] == key)
    }
}
