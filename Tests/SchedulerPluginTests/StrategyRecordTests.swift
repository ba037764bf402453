import Foundation
@testable import StrategyHost
import Synchronization
import Testing

/// Starts and ends of processes that share a record.
@Suite final class TheRecordOfStrategiesInUse {
    private let path = FileManager.default.temporaryDirectory
        .appendingPathComponent("martlet-record-\(UUID())").path

    deinit { try? FileManager.default.removeItem(atPath: path) }

    private func start(at seconds: Int64) -> StrategyRecord {
        StrategyRecord(path: path, nowSeconds: seconds) { Issue.record("\($0)") }
    }

    private func refusal(
        _ record: StrategyRecord, _ library: String = "aa",
        isChosenAnew: Bool = false
    ) -> String? {
        do throws(PluginRefusal) {
            try record.begin("mine", sha256: library, .active, isChosenAnew: isChosenAnew)
            return nil
        } catch { return error.reason }
    }

    @Test func keepsOutWhatWasThereAtTwoUnexpectedEnds() {
        #expect(refusal(start(at: 1000)) == nil)
        #expect(refusal(start(at: 1100)) == nil)
        let third = start(at: 1200)
        #expect(
            refusal(third) == "strategy mine was in use when the server ended unexpectedly "
                + "twice within ten minutes, so the built-in strategy has taken over; choose another "
                + "strategy, or mend its library and choose it again")
        #expect(refusal(third, "bb") == nil)
        third.keep(only: [])
        // It is not tried again by itself, however late.
        let fourth = start(at: 1_000_000)
        #expect(refusal(fourth) != nil)
        #expect(refusal(fourth, isChosenAnew: true) == nil)
        #expect(refusal(start(at: 1_000_001)) == nil)
    }

    @Test func forgetsCleanStopsAndEndsThatAreFarApart() {
        for start in 0..<5 {
            let record = self.start(at: 1000 + Int64(start))
            #expect(refusal(record) == nil)
            record.keep(only: [])
        }
        for start in 0..<5 { #expect(refusal(self.start(at: 2000 + 601 * Int64(start))) == nil) }
    }

    @Test func saysThatItCannotBeWrittenAndGoesOn() {
        let reports = Mutex<[String]>([])
        let record = StrategyRecord(path: "/proc/nowhere/record", nowSeconds: 0) { report in
            reports.withLock { $0.append(report) }
        }
        #expect(refusal(record) == nil)
        #expect(
            reports.withLock { $0 } == [
                "cannot write /proc/nowhere/record.new: No such file or directory"
            ])
    }

    @Test func readsWhatItWrites() {
        var ends = UncleanExits("ended aa 5 6\nended bb 7\nin-use cc\nnonsense\nended\nended dd x\n")
        #expect(ends.isSuspect("aa") && !ends.isSuspect("bb"))
        #expect(UncleanExits(ends.text) == ends)
        ends.inUse = Set((0..<1000).map { String(repeating: "\($0 % 10)", count: 60) + "\($0)" })
        ends.start(atSeconds: 8)
        #expect(ends.ends.count == UncleanExits.librariesMax)
    }
}
