import SchedulerEngine
import SchedulerScript
import StrategyHost
import Testing

/// The strategy prefers node a, and `spread` prefers b.
@Suite final class AFailedCall {
    private let library = FakeStrategy.Library()
    private var now: Duration = .seconds(100)
    private lazy var host = PluginHost(clock: { [unowned self] in now }, wallSeconds: { 0 })

    /// Returns the node of each pod, or `waits`.
    private func place(_ milliCPU: Int...) throws -> [String] {
        let pods: [String] = milliCPU.enumerated().flatMap { ["pod default/p\($0) cpu=\($1)m memory=1Gi", "run"] }
        let answers = try Script.play(["node a cpu=4 memory=8Gi", "node b cpu=400 memory=800Gi"] + pods, host: host)
        return answers.filter { !$0.hasPrefix("idle") }.map { $0.hasPrefix("bind") ? String($0.suffix(1)) : "waits" }
    }

    private func activate(crashingIn function: String) {
        library.narrows = true
        library.crashesIn = function
        host.activate(FakeStrategy(library))
    }

    @Test(arguments: [("filter", "waits"), ("score", "b")])
    func affectsOnlyItsPod(function: String, result: String) throws {
        activate(crashingIn: function)
        #expect(try place(100, 10, 100, 20, 100, 30) == [result, "a", result, "a", result, "a"])
        #expect(host.active.id == "fake" && host.failedCalls?.count == 3)
        #expect(host.failure?.reason == "strategy fake crashes")
        #expect(library.restarts == 1)
    }

    @Test func isRepeatedSoSeldomThatNoOtherPodNotices() throws {
        activate(crashingIn: "filter")
        for milliCPU in [100, 101, 102] {
            #expect(try place(milliCPU, 10) == ["waits", "a"])
            now += .seconds(1)
        }
        for _ in 0..<30 {
            #expect(try place(100, 101, 102, 10) == ["waits", "waits", "waits", "a"])
            now += .seconds(1)
        }
        #expect(library.restarts == 6)
        library.crashesIn = nil
        now += .seconds(10)
        #expect(try place(100, 101, 102) == ["a", "a", "a"])
    }

    @Test func restartsTheProcessAtMostOnceASecond() throws {
        activate(crashingIn: "filter")
        #expect(try place(100, 101, 102, 10) == ["waits", "waits", "waits", "waits"])
        #expect(library.restarts == 1)
        now += .seconds(1)
        #expect(try place(10) == ["a"])
    }

    @Test(arguments: [true, false])
    func makesEveryCallFailIfTheLibraryIsGone(hasFilter: Bool) throws {
        library.narrows = hasFilter
        library.crashesIn = "score"
        library.isInstalled = false
        host.activate(FakeStrategy(library))
        #expect(try place(10, 100, 20) == ["a", "b", hasFilter ? "waits" : "b"])
        #expect(host.isOutOfService)
    }

    @Test(arguments: ["filter", "score"])
    func ofTheShadowIsCountedAndChangesNoDecision(function: String) throws {
        library.narrows = true
        library.crashesIn = function
        host.setShadow(FakeStrategy(library))
        #expect(try place(10, 100, 20) == ["b", "b", "b"])
        #expect(host.shadow?.failedCalls == 1 && host.shadow?.decisions == 1 && host.shadow?.differences == 1)
        #expect(host.shadowFailure?.reason == "strategy fake crashes" && host.failure == nil)
    }
}

@Suite struct AShadow {
    @Test(arguments: [true, false])
    func getsTheCallsThatItWouldGetAsTheStrategy(hasFilter: Bool) throws {
        let script = [
            "node a cpu=4", "pod default/one cpu=1", "pod default/two cpu=1", "run", "pod default/three cpu=1", "run",
            "pod default/high cpu=4 priority=10", "run",
        ]
        func calls(asShadow: Bool) throws -> [String] {
            let library = FakeStrategy.Library()
            library.narrows = hasFilter
            library.orders = true
            let host = host()
            if asShadow { host.setShadow(FakeStrategy(library)) } else { host.activate(FakeStrategy(library)) }
            _ = try Script.play(script, host: host)
            return library.calls
        }
        let expected: [String] = try calls(asShadow: false)
        let functions: Set<String> = ["order", "score", hasFilter ? "filter" : "rescore"]
        #expect(Set(expected) == functions)
        #expect(try calls(asShadow: true) == expected)
    }

    @Test func differsIfItsFilterRejectsTheNode() throws {
        let host = host()
        host.setShadow(try PluginDirectory("filtering").load("filtering", config: "narrow"))
        let script = ["node a cpu=4 memory=8Gi", "node b cpu=8 memory=16Gi", "pod default/one cpu=1", "run"]
        #expect(try Script.play(script, host: host) == ["bind default/one b", "idle"])
        #expect(host.shadow?.differences == 1 && host.shadow?.otherNode == 0)
    }

    @Test func isNotCalledBeforeItsInputsHaveArrived() throws {
        let library = FakeStrategy.Library()
        library.labelKeys.annotationsOfPods = ["note"]
        let host = host()
        host.setShadow(FakeStrategy(library))
        host.lacksDetails = true
        #expect(try Script.play(["node a cpu=4", "pod default/one", "run"], host: host).first == "bind default/one a")
        #expect(host.canDecide && library.calls.isEmpty)
        host.activate(FakeStrategy(library))
        #expect(!host.canDecide)
    }
}
