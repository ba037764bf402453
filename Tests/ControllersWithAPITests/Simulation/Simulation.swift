import APIClient
import FakeAPI
import Kubernetes
import Logging
import SeededRandomness
import Synchronization
import Testing
import Wire

@testable import Controllers

/// Plays the stories in rounds. Time passes only between two rounds, when the controllers have nothing to do.
actor Simulation {
    private struct Script {
        let story: Story
        var steps: ArraySlice<Step>
        var stepStart = Duration.zero
    }

    private struct Process {
        let faults: Faults
        let queues: WorkQueueMetrics
        let task: Task<Void, Never>
    }

    private static let roundsWithFaults = 60
    private static let round = Duration.seconds(5)
    /// Every timer of the stories is longer.
    private static let roundsOfTerm = 6
    /// Longer than the grace period of nodes.
    private static let roundsWithoutQuorum = 12
    /// Limits count turns and not time, since other tests can keep all threads busy for minutes.
    private static let (probesMax, pollsMax) = (30, 30_000)
    private static let laggingResources = [
        "pods", "pods", "nodes", "persistentvolumes", "persistentvolumeclaims", "volumeattachments", "replicasets",
        "deployments", "jobs", "statefulsets", "services", "endpointslices", "storageclasses", "resourceclaims",
        "resourcequotas",
    ]

    private let api: RealAPI
    private let world = World()
    private let members: Members
    private let stories: [Story]
    /// If it is set, exhausted budgets are the only faults.
    private let exhaustion: Exhaustion?
    /// A new leader repairs a missed wake-up, so half of the seeds have only one.
    private let hasElections: Bool
    private let outage: Range<Int>
    private var random: SeededRandom
    private var process: Process?
    private var rounds = 0
    private var terms = 0
    private var problems: [String] = []
    private(set) var destructions: [String] = []
    private(set) var overBudget: [String] = []

    init(seed: UInt64, exhaustion: Exhaustion? = nil) async throws {
        self.exhaustion = exhaustion
        stories = exhaustion == nil ? Story.all : Story.ordinary + [.longSelectors]
        var random = SeededRandom(seed: seed)
        hasElections = seed % 2 == 1 && exhaustion == nil
        let outageStart = 5 + random.below(35)
        outage = outageStart..<outageStart + (hasElections ? Self.roundsWithoutQuorum : 0)
        self.random = random
        api = try await RealAPI()
        members = Members(api)
        try await api.ensure(NodeLeases.namespace)
        for node in Machines.nodes { try await Machines(api: api, world: world).register(node) }
        for story in stories {
            try await api.ensure(story.namespace)
            _ = try await api.admin.create(
                CoreV1.ServiceAccount { ($0.metadata.namespace, $0.metadata.name) = (story.namespace, "default") })
        }
    }

    private func start(_ faults: Faults, isLeader: Bool = true) -> Process {
        var settings = ControllerSettings()
        if isLeader { members.lead(term: terms, &settings) }
        let silent = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        if let exhaustion { settings.makeBudget = { exhaustion.budget() } }
        let time = exhaustion.map { ExhaustingTime(time: api.time, exhaustion: $0) }
        let controllers = api.controllers(settings, logger: silent, time: time) { client, _ in
            FaultyClient(client: client, faults: faults)
        }
        return Process(faults: faults, queues: settings.workQueues, task: Task { await controllers.run() })
    }

    func stop() async {
        guard let process = process.take() else { return }
        process.task.cancel()
        await process.task.value
        let (late, writes) = process.faults.state.withLock { ($0.overBudget, $0.writes) }
        overBudget += late.map(\.description)
        destructions += writes.filter { call in
            stories.contains { $0.namespace == call.address.namespace && $0.inUse.contains(where: call.isDeletion) }
                || call.isDeletionOfMountedDisk
        }.map(\.description)
    }

    /// Returns what has gone wrong.
    func play() async throws -> [String] {
        var scripts = stories.map { Script(story: $0, steps: steps(of: $0)[...]) }
        while !scripts.isEmpty {
            try await runControllers()
            guard !outage.contains(rounds - 1) else { continue }
            for index in scripts.indices { scripts[index] = try await advanced(scripts[index]) }
            scripts.removeAll { $0.steps.isEmpty }
        }
        return problems
    }

    private func advanced(_ script: Script) async throws -> Script {
        guard let step = script.steps.first else { return script }
        var script = script
        let now = api.time.uptime
        let age = now - script.stepStart
        let namespace = script.story.namespace
        let scene = Scene(api: api, world: world, namespace: namespace, stepAge: age) { await self.stop() }
        let number = script.story.steps.count - script.steps.count
        var problem: String?
        if world.overdrawn.contains(namespace) {
            problem = "too many requests"
        } else if try await step.run(scene) {
            if age < .seconds(step.seconds.lowerBound) { problem = "too early, after \(age)" }
            script.steps.removeFirst()
            script.stepStart = now
        } else if min(age, now - lastFault) >= .seconds(step.seconds.upperBound) {
            problem = "too late"
        }
        guard let problem else { return script }
        problems.append("\(namespace), step \(number): \(problem)")
        script.steps = []
        return script
    }

    /// A key that has exceeded its budget rests for five minutes.
    private var lastFault: Duration { Self.round * Self.roundsWithFaults + .seconds(exhaustion == nil ? 0 : 300) }

    private func steps(of story: Story) -> [Step] {
        let creations = story.objects.shuffled(using: &random).map { yaml in Step.act { try await $0.create(yaml) } }
        return [.pause(seconds: 5 * random.below(10))] + creations + story.steps
    }

    private func runControllers(elects: Bool = true) async throws {
        defer { rounds += 1 }
        let hasQuorum = !outage.contains(rounds)
        let endsTerm = elects && hasElections && rounds % Self.roundsOfTerm == 0
        if process?.faults.hasEnded == true || endsTerm || !hasQuorum { await stop() }
        // Kubelets need a moment to notice that the quorum is back.
        let isHeard = hasQuorum && !outage.contains(rounds - 2)
        let lost = try await Machines(api: api, world: world).step(renewsLeases: isHeard)
        if !lost.isEmpty, problems.isEmpty { problems.append("healthy nodes are taken for lost: \(lost)") }
        members.tick(hasQuorum: hasQuorum)
        if rounds == 0 || rounds == Self.roundsWithFaults {
            world.state.withLock { state in
                state.requests = state.requests.filter { $0.value > state.requestsMax }
                state.requestsMax = 400
            }
        }
        allowRequests(perSecond: rounds < Self.roundsWithFaults ? 20 : 2)
        if hasQuorum { setFaults() }
        api.time.advance(by: Self.round)
        if let process { try await process.faults.settle(process.queues) }
    }

    /// A story may cause what one of Kubernetes' controllers may send while there are faults, and a tenth of that
    /// afterwards. A new leader needs some more.
    private func allowRequests(perSecond: Int = 0, once: Int = 0) {
        world.state.withLock { $0.requestsMax += once + perSecond * Int(Self.round.components.seconds) }
    }

    private func setFaults() {
        let hasFaults = rounds < Self.roundsWithFaults
        if process == nil {
            let faults = Faults(stories, world, random: random.split())
            faults.state.withLock { $0.writesLeft = hasElections ? 1 + $0.random.below(400) : .max }
            terms += 1
            allowRequests(once: 40)
            process = start(faults)
        }
        if !hasFaults { exhaustion?.end() }
        let fails = hasFaults && exhaustion == nil
        process?.faults.state.withLock { state in
            state.failuresPermille = fails ? 150 : 0
            state.lagging = state.lagging.filter { _ in fails && state.random.chance(permille: 600) }
            if fails { state.lagging.insert(state.random.pick(Self.laggingResources)) }
            if !hasFaults, state.writesLeft > 0 { state.writesLeft = .max }
        }
    }

    /// Returns what fresh controllers would write, although the running ones have had time for everything.
    func missedWork() async throws -> [String] {
        var probes = 0
        while true {
            probes += 1
            repeat {
                for _ in 0..<8 { try await runControllers(elects: false) }
            } while rounds <= Self.roundsWithFaults
            let faults = Faults(stories, World(after: world), random: random.split(), isDryRun: true)
            let probe = start(faults, isLeader: false)
            // The writes that are always refused show that these controllers are at work.
            let expected: Set<String?> = ["eviction", "stateful-set", "daemon-set", "cron-job"]
            for _ in 0..<Self.pollsMax {
                let (isQuiet, refused) = faults.state.withLock { ($0.writes.isEmpty, $0.refused) }
                guard isQuiet, Set(refused.map(\.address.namespace)) != expected else { break }
                try await Task.sleep(for: .milliseconds(10))
            }
            try await faults.settle(probe.queues, pauses: 20)
            probe.task.cancel()
            await probe.task.value
            let (writes, refused) = faults.state.withLock { ($0.writes, $0.refused) }
            if writes.isEmpty { #expect(Set(refused.map(\.address.namespace)) == expected) }
            if writes.isEmpty || probes == Self.probesMax { return writes.map(\.description) }
        }
    }
}

extension Call {
    /// Disks have no namespace. The volumes are all in use, and so is the attachment to the first node.
    fileprivate var isDeletionOfMountedDisk: Bool {
        let mounted = ObservedNodeVolumes.attachmentName(driver: "driver.example.com", handle: "one", node: "n1")
        return isDeletion(of: "persistentvolumes") || isDeletion(of: "volumeattachments") && address.name == mounted
    }
}
