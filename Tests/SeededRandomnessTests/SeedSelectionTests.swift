import SeededRandomness
import Testing

@Suite("MARTLET_SEEDS")
struct SeedSelectionTests {
    @Test(
        arguments: [("", [1]), ("all", [1, 2, 3]), ("7", [7]), ("0", [0]), ("10-12", [10, 11, 12])]
            as [(String, [UInt64])])
    func selects(text: String, seeds: [UInt64]) {
        #expect(SeedSelection(text)?.seeds(all: 1...3, short: [1]) == seeds)
    }

    @Test(arguments: ["All", "-", "-1", "1-", "+1", "3-1", "1-2-3", "1,2", " 1", "18446744073709551616"])
    func rejects(text: String) {
        #expect(SeedSelection(text) == nil)
    }
}
