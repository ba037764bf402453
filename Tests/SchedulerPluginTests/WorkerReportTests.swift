@testable import StrategyHost
import SchedulerEngine
import Testing

@Suite struct TheReportOfAStrategysProcess {
    @Test func isReadAsItWasWritten() {
        var report = WorkerReport()
        var weights = ScoreWeights()
        (weights.leastAllocated, weights.taintToleration, weights.imageLocality) = (7, 9, 0)
        report.facts = WorkerReport.Facts(version: "1.0.0", sha256: "ab12", reads: 9, narrows: true, weights: weights)
        report.facts?.orders = true
        report.facts?.labelKeys = LabelKeys(ofNodes: ["example.com/price", "rack"], ofPods: ["team"])
        report.log = [WorkerReport.Line(level: .warning, text: "two words")]
        report.counters = ["answers": 3]
        #expect(WorkerReport(report.text) == report)
        report.refusal = "strategy mine refuses its\nconfiguration"
        #expect(WorkerReport(report.text).refusal == "strategy mine refuses its configuration")
    }

    @Test func mayHaveBeenOverwritten() {
        let noise = "strategy 1\nlog 99 x\nlog\ncount answers many\nweights 1 2\n\u{0}\u{1}\nrefused"
        #expect(WorkerReport(noise) == WorkerReport())
    }
}
