import Kubernetes
import SchedulerEngine
import Testing
import Wire

@testable import Scheduler

@Suite struct DeviceCounterTests {
    @Test("a counter is below a saturated consumption, and never negative")
    func extremes() throws {
        let amounts = ["huge": try Quantity(parsing: "1e30"), "negative": Quantity(-5)]
        var set = ResourceV1.CounterSet()
        set.counters = amounts.mapValues { amount in ResourceV1.Counter { $0.value = amount } }
        let slice = ResourceV1.ResourceSlice { $0.spec.sharedCounters = [set] }
        let counters = try #require(ResourceSliceDescription(slice).counterSets.first).counters
        #expect(try #require(counters["huge"]) < DeviceAmount(billionths: .max))
        #expect(counters["negative"] == DeviceAmount(0))
    }
}
