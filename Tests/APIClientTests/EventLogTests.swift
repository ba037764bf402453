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

    @Test("still counts a repeated event during a flood of long ones, of which it keeps few")
    func flood() throws {
        var log = EventLog()
        func write(_ name: String, _ message: String) throws -> Int {
            let note = EventNote(.normal, about: CoreV1.ObjectReference { $0.name = name }, "Tested", message)
            let found = log.entry(for: note, component: "tests", now: Timestamp(seconds: 0))
            let entry = try #require(found)
            log.remember(entry, as: entry.event.metadata)
            return entry.event.count
        }
        let long = String(repeating: "x", count: 16 << 10)
        for round in 1...20 {
            #expect(try write("steady", "It was tested.") == round)
            for number in 0..<20 { #expect(try write("pod-\(round)-\(number)", long) == 1) }
        }
        #expect(try write("pod-1-1", long) == 1)
    }
}
