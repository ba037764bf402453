@testable import Scheduler
import SchedulerEngine
import Testing

@Suite("The first reading of usage")
struct UsageSamplingTests {
    @Test("counts without metrics only when they are no longer expected", arguments: [0, 120])
    func failedReading(expectedSeconds: Int) {
        var engine = SchedulerEngine()
        var sampling = UsageSampling(expectedUntil: .seconds(expectedSeconds))
        #expect(sampling.state == .awaited)
        let failed = UsageReading(failure: "unavailable")
        sampling.add(failed, to: &engine, now: .seconds(1))
        #expect(sampling.state == (expectedSeconds > 0 ? .awaited : .missing(reason: "unavailable")))
        sampling.add(failed, to: &engine, now: .seconds(120))
        #expect(sampling.state == .missing(reason: "unavailable"))
    }
}
