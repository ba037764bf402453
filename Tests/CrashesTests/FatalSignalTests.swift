import Crashes
import Posix
import Testing

@Suite("A trap")
struct FatalSignalTests {
    @Test("is recorded with the activity of its own task, also after a suspension")
    func recorded() async throws {
        let result = await #expect(processExitsWith: .failure, observing: [\.standardOutputContent]) {
            FatalSignals.endProcess()
            FatalSignals.recordCrashes(in: "/dev/stdout")
            let jobs = Activity(component: "job-controller")
            async let other: Void = jobs.about(kind: "", namespace: "a", name: "harmless").run {
                while true { await Task.yield() }
            }
            await jobs.about(kind: "", namespace: "a", name: "endless").run {
                await Task.yield()
                print(Int.max - 1 + Int.random(in: 2...3))
            }
            await other
        }
        let history = CrashHistory(String(decoding: try #require(result).standardOutputContent, as: UTF8.self))
        #expect(history.crashes.map(\.activity.description) == ["job-controller, working on a/endless"])
    }
}
