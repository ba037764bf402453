@testable import StrategyHost
import SchedulerEngine
import Testing

@Suite struct TheReportOfAStrategysProcess {
    @Test func isReadAsItWasWritten() {
        var report = WorkerReport()
        var weights = ScoreWeights()
        (weights.leastAllocated, weights.taintToleration, weights.imageLocality) = (7, 9, 0)
        report.facts = WorkerReport.Facts(
            version: "1.0 beta", sha256: "ab12", reads: 9, narrows: true, weights: weights)
        report.facts?.orders = true
        report.facts?.labelKeys = LabelKeys(ofNodes: ["example.com/price", "rack"], ofPods: ["team"])
        report.facts?.labelKeys.annotationsOfPods = ["example.com/note"]
        report.facts?.explains = true
        report.parts = [ScorePart(name: "Free CPU", weight: 2, raw: -1, normalized: 50)]
        report.log = [WorkerReport.Line(level: .warning, text: "two words")]
        report.counters = ["answers": 3]
        #expect(WorkerReport(report.text) == report)
        report.refusal = "strategy mine refuses its\nconfiguration"
        #expect(WorkerReport(report.text).refusal == "strategy mine refuses its configuration")
    }

    @Test func hasLimitsOnAllNumbersAndLengths() {
        let invalid =
            "strategy ab 0 false\nweights 1 1 1 1 1 2000000000\ncount a\"b 1\npart 9 0 \(Int.max) x\nkey 1 ?\nkey 5 a\nkey -1 a\n"
        let report = WorkerReport(invalid + String(repeating: "key 0 a\nlog 1 x\npart 1 1 1 x\n", count: 100))
        let keys = LabelKeys(ofNodes: Array(repeating: "a", count: 8))
        #expect(report.facts == WorkerReport.Facts(sha256: "ab", labelKeys: keys))
        #expect(report.counters.isEmpty)
        #expect(report.log.count == WorkerReport.linesMax)
        #expect(report.parts.map(\.weight) == Array(repeating: 1, count: LoadedStrategy.partsMax))
    }

    @Test func mayHaveBeenOverwritten() {
        let noise = "strategy 1\nlog 99 x\nlog\ncount answers many\nweights 1 2\n\u{0}\u{1}\nrefused"
        #expect(WorkerReport(noise) == WorkerReport())
    }
}
