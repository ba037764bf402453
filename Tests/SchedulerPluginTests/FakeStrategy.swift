import CSchedulerABI
import SchedulerEngine
import StrategyHost

/// A strategy that acts as if it had a process of its own. It prefers the first node, and records its calls.
final class FakeStrategy: PluginStrategy, @unchecked Sendable {
    /// Shared by all instances of one library.
    final class Library {
        var narrows = false
        var orders = false
        var reads: UInt64 = 0
        var labelKeys = LabelKeys()
        /// The function that crashes for pods that request from 100m to 199m of cpu.
        var crashesIn: String?
        var isInstalled = true
        var restarts = 0
        var calls: [String] = []
        var inspect: (StrategyInput) -> Void = { _ in }
        var rejects: (StrategyInput, _ node: Int) -> Bool = { _, _ in false }
    }

    let id = "fake"
    let version = "1"
    let sha256 = ""
    let isConfigured = false
    let weights: ScoreWeights? = nil
    let scoresDevices = false
    let isContained = true
    let chargedTime: Duration? = nil
    private(set) var fault: String?
    private let library: Library

    var narrows: Bool { library.narrows }
    var orders: Bool { library.orders }
    var reads: UInt64 { library.reads }
    var labelKeys: LabelKeys { library.labelKeys }

    init(_ library: Library) { self.library = library }

    func restarted() throws(PluginRefusal) -> any PluginStrategy {
        guard library.isInstalled else { throw .stuck(id) }
        library.restarts += 1
        return FakeStrategy(library)
    }

    private func survives(_ function: String, _ input: StrategyInput) -> Bool {
        library.calls.append(function)
        let milliCPU: Int64 = unsafe input.pod.pointee.requests[0]
        if function == library.crashesIn, (100..<200).contains(milliCPU) { fault = "crashes" }
        return fault == nil
    }

    func narrow(_ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        for node in 0..<input.nodeCount where library.rejects(input, node) { unsafe feasible[node] = 0 }
        return survives("filter", input)
    }

    func score(_ input: StrategyInput) -> Bool {
        library.inspect(input)
        for node in 0..<input.nodeCount { unsafe input.scores[node] = node == 0 ? 1 : 0 }
        return survives(input.dirty == nil ? "score" : "rescore", input)
    }

    func order(_ pods: WaitingPods, into order: UnsafeMutablePointer<UInt32>) -> Bool {
        library.calls.append("order")
        for index in 0..<pods.count { unsafe order[index] = UInt32(index) }
        return true
    }

    func scoreDevices(on _: Int, count _: Int, _: StrategyInput, into _: UnsafeMutablePointer<Int32>) -> Bool { false }
    func explain(_: Int, _: StrategyInput) -> [ScorePart]? { nil }
}
