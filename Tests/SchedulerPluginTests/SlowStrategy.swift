import SchedulerEngine
import StrategyHost

/// A strategy whose worker is charged 200 ms for each call.
final class SlowStrategy: PluginStrategy {
    let id = "slow"
    let version = "1"
    let sha256 = ""
    let isConfigured = false
    let weights: ScoreWeights? = nil
    let reads: UInt64 = 0
    let labelKeys = LabelKeys()
    let narrows = false
    let orders = false
    let scoresDevices = false
    let isContained = true
    let fault: String? = nil
    let chargedTime: Duration? = .milliseconds(200)

    func score(_ input: StrategyInput) -> Bool {
        unsafe input.scores.update(repeating: 1, count: input.nodeCount)
        return true
    }

    func narrow(_: StrategyInput, _: UnsafeMutablePointer<UInt8>) -> Bool { false }
    func order(_: WaitingPods, into _: UnsafeMutablePointer<UInt32>) -> Bool { false }
    func scoreDevices(on _: Int, count _: Int, _: StrategyInput, into _: UnsafeMutablePointer<Int32>) -> Bool { false }
    func explain(_: Int, _: StrategyInput) -> [ScorePart]? { nil }
}
