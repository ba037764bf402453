import APIClient
import FakeAPI
import Kubernetes
import Logging
import SeededRandomness
import Synchronization
import Testing
import Wire

@testable import Controllers

/// All controllers run against the real API, while writes fail, informers lag and the process restarts. The seed fixes the
/// order of the objects and the draws of the faults, but not the timing of the threads.
@Suite("The simulation of all controllers", .serialized)
struct SimulationTests {
    @Test(
        "finishes every story, destroys nothing in use, and leaves no work",
        arguments: Seeds.areAll ? Seeds.of(0..<20) : [0])
    func simulates(seed: UInt64) async throws {
        let simulation = try await Simulation(seed: seed)
        let unfinished = try await simulation.play()
        #expect(unfinished == [], "stories that wait forever, with their step")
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
        #expect(unfinished == [], "stories that wait forever, with their step")
        let missed = unfinished.isEmpty ? try await simulation.missedWork() : []
        #expect(missed == [], "writes of fresh controllers")
        await simulation.stop()
        let (overBudget, destructions) = await (simulation.overBudget, simulation.destructions)
        #expect(overBudget == [], "writes that may be incomplete")
        #expect(destructions == [], "deletions of objects in use")
        #expect(exhaustion.exceeded.contains(.steps))
    }
}

private actor Simulation {
    private static let roundsWithFaults = 60
    private static let round = Duration.seconds(5)
    /// Limits count turns and not time, since other tests can keep all threads busy for minutes.
    private static let (roundsMax, probesMax, pollsMax) = (3000, 30, 30_000)
    private static let laggingResources = [
        "pods", "pods", "nodes", "persistentvolumes", "persistentvolumeclaims", "volumeattachments", "replicasets",
        "deployments", "jobs", "statefulsets", "services", "endpointslices", "storageclasses", "resourceclaims",
    ]

    private let api: RealAPI
    private let stories: [Story]
    /// If it is set, exhausted budgets are the only faults.
    private let exhaustion: Exhaustion?
    /// A restart repairs a missed wake-up, so half of the seeds have none.
    private let restarts: Bool
    private var random: SeededRandom
    private var process: (faults: Faults, task: Task<Void, Never>)?
    private(set) var destructions: [String] = []
    private(set) var overBudget: [String] = []

    init(seed: UInt64, exhaustion: Exhaustion? = nil) async throws {
        self.exhaustion = exhaustion
        stories = Story.all + (exhaustion == nil ? [] : [.longSelectors])
        random = SeededRandom(seed: seed)
        restarts = seed % 2 == 1 && exhaustion == nil
        api = try await RealAPI()
        for node in Machines.nodes { try await Machines(api: api).register(node) }
        for story in stories {
            try await api.ensure(story.namespace)
            _ = try await api.admin.create(
                CoreV1.ServiceAccount { ($0.metadata.namespace, $0.metadata.name) = (story.namespace, "default") })
        }
    }

    private func start(_ faults: Faults) -> Task<Void, Never> {
        var settings = ControllerSettings()
        // The nodes renew no leases.
        settings.nodeMonitorGrace = .seconds(100_000_000)
        let silent = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        if let exhaustion { settings.makeBudget = { exhaustion.budget() } }
        let time = exhaustion.map { ExhaustingTime(time: api.time, exhaustion: $0) }
        let controllers = api.controllers(settings, logger: silent, time: time) { client, _ in
            FaultyClient(client: client, faults: faults)
        }
        return Task { await controllers.run() }
    }

    func stop() async {
        guard let (faults, task) = process.take() else { return }
        task.cancel()
        await task.value
        overBudget += faults.state.withLock { $0.overBudget }.map(\.description)
        destructions += faults.state.withLock { $0.writes }.filter { call in
            stories.contains { $0.concerns(call) && $0.inUse.contains(where: call.isDeletion) }
        }.map(\.description)
    }

    /// Returns the stories that do not end.
    func play() async throws -> [String] {
        var scripts = stories.map { script(of: $0)[...] }
        var round = 0
        while scripts.contains(where: { !$0.isEmpty }), round < Self.roundsMax {
            try await runControllers(hasFaults: round < Self.roundsWithFaults)
            for (index, story) in stories.enumerated() {
                let scene = Scene(api: api, namespace: story.namespace) { await self.stop() }
                if let step = scripts[index].first, try await step(scene) { scripts[index].removeFirst() }
            }
            round += 1
        }
        return zip(stories, scripts).filter { !$1.isEmpty }.map { "\($0.namespace): \($0.steps.count - $1.count)" }
    }

    private func script(of story: Story) -> [Story.Step] {
        let creations = story.objects.shuffled(using: &random).map { yaml -> Story.Step in
            { scene in
                try await scene.create(yaml)
                return true
            }
        }
        return Array(repeating: { _ in true }, count: random.below(10)) + creations + story.steps
    }

    private func runControllers(hasFaults: Bool) async throws {
        if process?.faults.hasEnded == true { await stop() }
        if process == nil {
            let faults = Faults(stories, random: random.split())
            faults.state.withLock { $0.writesLeft = restarts ? 1 + $0.random.below(60) : .max }
            process = (faults, start(faults))
        }
        guard let faults = process?.faults else { return }
        if !hasFaults { exhaustion?.end() }
        let hasFaults = hasFaults && exhaustion == nil
        faults.state.withLock { state in
            state.failuresPermille = hasFaults ? 150 : 0
            state.lagging = state.lagging.filter { _ in hasFaults && state.random.chance(permille: 600) }
            if hasFaults { state.lagging.insert(state.random.pick(Self.laggingResources)) }
            if !hasFaults, state.writesLeft > 0 { state.writesLeft = .max }
        }
        try await Machines(api: api).step()
        api.time.advance(by: Self.round)
        try await faults.settle(for: .milliseconds(10))
    }

    /// Returns what fresh controllers would write, although the running ones have had time for everything.
    func missedWork() async throws -> [String] {
        var probes = 0
        while true {
            probes += 1
            for _ in 0..<8 { try await runControllers(hasFaults: false) }
            let faults = Faults(stories, random: random.split(), isDryRun: true)
            let task = start(faults)
            // The writes that are always refused show that these controllers are at work.
            let expected: Set<String?> = ["eviction", "stateful-set", "daemon-set", "cron-job"]
            for _ in 0..<Self.pollsMax {
                let (isQuiet, refused) = faults.state.withLock { ($0.writes.isEmpty, $0.refused) }
                guard isQuiet, Set(refused.map(\.address.namespace)) != expected else { break }
                try await Task.sleep(for: .milliseconds(10))
            }
            try await faults.settle(for: .milliseconds(200))
            task.cancel()
            await task.value
            let (writes, refused) = faults.state.withLock { ($0.writes, $0.refused) }
            if writes.isEmpty { #expect(Set(refused.map(\.address.namespace)) == expected) }
            if writes.isEmpty || probes == Self.probesMax { return writes.map(\.description) }
            api.time.advance(by: .seconds(100))
        }
    }
}
