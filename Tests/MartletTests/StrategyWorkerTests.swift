import Foundation
@testable import martlet
import Scheduler
import SchedulerEngine
import SeededRandomness
@testable import StrategyHost
import Testing

@Suite("A strategy in a process of its own")
struct StrategyWorkerTests {
    /// Where the programs and strategies are that were just built.
    let built: String
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("martlet-\(UUID())").path

    init() throws {
        built =
            URL(fileURLWithPath: try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
            .deletingLastPathComponent().path
    }

    /// Starts a strategy from a directory of its own, as tools/ install them.
    func start(_ id: String, config: String = "{}") throws -> (worker: any PluginStrategy, loader: PluginLoader) {
        let files = FileManager.default
        try files.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let library = "libmartlet-\(id).so"
        try files.copyItem(atPath: "\(built)/\(library)", toPath: "\(directory)/\(library)")
        try files.setAttributes([.posixPermissions: 0o755], ofItemAtPath: "\(directory)/\(library)")
        let worker = try WorkerStrategy(
            id, directory: directory, config: Array(config.utf8), program: .martlet("\(built)/martlet"))
        return (worker, PluginLoader(directory: directory))
    }

    func removeDirectory() {
        do { try FileManager.default.removeItem(atPath: directory) } catch { Issue.record(error) }
    }

    /// An engine with 100 nodes and a host whose clock stands still.
    func cluster(_ host: PluginHost) -> SchedulerEngine {
        var engine = SchedulerEngine(strategy: host)
        for number in 0..<100 { engine.upsert(TrialScenario.node(number)) }
        return engine
    }

    @Test("scores as it does in this process", arguments: ["spread", "bin-packing", "affinity"])
    func sameScores(id: String) throws {
        defer { removeDirectory() }
        let (worker, loader) = try start(id)
        let host = PluginHost(clock: { .zero }, wallSeconds: { 0 })
        host.activate(try loader.load(id))
        host.setShadow(worker)
        #expect(host.shadow?.sha256 == host.active.sha256)
        var engine = cluster(host)
        for number in 0..<300 {
            engine.upsert(TrialScenario.pod(number), now: .zero)
            guard case .bind = engine.next(now: .zero) else {
                Issue.record("pod \(number) found no node")
                break
            }
        }
        #expect(host.shadow?.decisions == 300)
        #expect(host.shadow?.differences == 0)
        #expect(host.shadowFailure == nil)
    }

    @Test(
        "decides and explains as in this process while nodes and pods come and go",
        arguments: Seeds.cases(["bin-packing", "affinity", "released-1-4"]))
    func sameWithChanges(id: String) throws {
        defer { removeDirectory() }
        func play(_ strategy: any PluginStrategy) -> (steps: [SchedulingStep], parts: [[ScorePart]]?) {
            let host = PluginHost(clock: { .zero }, wallSeconds: { 0 })
            host.activate(strategy)
            var engine = cluster(host)
            var steps: [SchedulingStep] = []
            for number in 0..<300 {
                if number % 5 == 0 { engine.upsert(TrialScenario.node(100 + number)) }
                if number % 17 == 0 { engine.remove(node: TrialScenario.node(number / 3).name) }
                if number % 7 == 6 { engine.remove(pod: TrialScenario.pod(number / 2).name) }
                engine.upsert(TrialScenario.pod(number), now: .zero)
                steps.append(engine.next(now: .zero))
            }
            engine.upsert(TrialScenario.pod(300), now: .zero)
            let explanation = engine.explain(TrialScenario.pod(300).name)
            #expect(host.failure == nil)
            return (steps, explanation?.nodes.map(\.scores))
        }
        let (worker, loader) = try start(id)
        let expected = play(try loader.load(id))
        let contained = play(worker)
        #expect(contained.steps == expected.steps)
        #expect(contained.parts == expected.parts)
    }

    @Test("gets labels, devices and the mix, and orders pods, as in this process")
    func sameDecisions() throws {
        defer { removeDirectory() }
        let (worker, loader) = try start("curious")
        let contained = StrategyTrial(worker) { .zero }.run()
        #expect(contained.failure == nil)
        #expect(contained.nodes == StrategyTrial(try loader.load("curious")) { .zero }.run().nodes)
    }

    @Test("leaves this process alone when it crashes")
    func crash() throws {
        defer { removeDirectory() }
        let host = PluginHost(clock: { .zero }, wallSeconds: { 0 })
        host.activate(try start("misbehaving", config: #"{"do":"crash"}"#).worker)
        var engine = cluster(host)
        engine.upsert(TrialScenario.pod(1), now: .zero)
        guard case .bind = engine.next(now: .zero) else {
            Issue.record("the pod does not get the scores of spread")
            return
        }
        #expect(host.active.id == "misbehaving" && !host.isOutOfService)
        #expect(host.failure?.reason == "strategy misbehaving crashes with signal \(SIGABRT)")
    }

    @Test("narrows the nodes, and writes to this process's counters")
    func narrowing() throws {
        defer { removeDirectory() }
        let host = PluginHost(clock: { .zero }, wallSeconds: { 0 })
        host.activate(try start("filtering", config: #"{"do":"narrow"}"#).worker)
        let counter = HostServices.Counter(strategy: "filtering", name: "answers")
        let before = HostServices.shared.counters[counter] ?? 0
        var engine = cluster(host)
        engine.upsert(TrialScenario.pod(1), now: .zero)
        guard case .bind(let placement) = engine.next(now: .zero) else {
            Issue.record("the pod found no node")
            return
        }
        #expect(placement.node == "node-0")
        #expect((HostServices.shared.counters[counter] ?? 0) > before)
        #expect(host.failure == nil)
    }

    @Test("says why it refuses its configuration")
    func refusal() {
        defer { removeDirectory() }
        #expect(
            throws: PluginRefusal(
                id: "misbehaving", reason: "strategy misbehaving refuses its configuration: it was told to")
        ) { try start("misbehaving", config: #"{"do":"create"}"#) }
    }
}
