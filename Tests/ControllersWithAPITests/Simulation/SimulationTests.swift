import SeededRandomness
import Testing
import Wire

/// All controllers run against the real API, while writes fail, admission alters them, informers lag, nodes fail and the
/// leader changes. The seed fixes the order of the objects and the draws of the faults, but not the timing of the threads.
@Suite("The simulation of all controllers", .serialized)
struct SimulationTests {
    @Test(
        "finishes every story in time and with few requests, destroys nothing in use, and leaves no work",
        arguments: Seeds.of(0..<12, short: [1]))
    func simulates(seed: UInt64) async throws {
        let simulation = try await Simulation(seed: seed)
        let unfinished = try await simulation.play()
        #expect(unfinished == [], "stories that went wrong, with their step")
        let missed = unfinished.isEmpty ? try await simulation.missedWork() : []
        #expect(missed == [], "writes of fresh controllers")
        await simulation.stop()
        let destructions = await simulation.destructions
        #expect(destructions == [], "deletions of objects in use")
    }

    @Test(
        "writes nothing after a budget ends at a random step, and then what fresh controllers would",
        arguments: Seeds.of(0..<4))
    func exhaustsBudgets(seed: UInt64) async throws {
        let exhaustion = Exhaustion(random: SeededRandom(seed: ~seed))
        let simulation = try await Simulation(seed: seed, exhaustion: exhaustion)
        let unfinished = try await simulation.play()
        #expect(unfinished == [], "stories that went wrong, with their step")
        let missed = unfinished.isEmpty ? try await simulation.missedWork() : []
        #expect(missed == [], "writes of fresh controllers")
        await simulation.stop()
        let (overBudget, destructions) = await (simulation.overBudget, simulation.destructions)
        #expect(overBudget == [], "writes that may be incomplete")
        #expect(destructions == [], "deletions of objects in use")
        #expect(exhaustion.exceeded.contains(.steps))
    }
}
