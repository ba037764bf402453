import Kubernetes
import Testing
import Wire

@testable import APIClient

@Suite("The log of written events")
struct EventLogTests {
    @Test("levels off far below its limits if each event is about another object")
    func levelsOff() throws {
        var log = EventLog()
        var counts: [Int] = []
        for minute in 0..<120 {
            let regarding = CoreV1.ObjectReference { $0.name = "pod-\(minute)" }
            let note = EventNote(.normal, about: regarding, "Tested", "It was tested.")
            let found = log.entry(for: note, component: "tests", now: Timestamp(seconds: Int64(minute) * 60))
            let entry = try #require(found)
            log.remember(entry, as: entry.event.metadata)
            counts.append(log.entryCount)
        }
        #expect(Set(counts[15...]).count == 1)
    }
}
