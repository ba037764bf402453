import Crashes
import Testing

@Suite("A crash history")
struct CrashHistoryTests {
    private static let scheduler = Activity(component: "scheduler")

    private static func pod(_ name: String, in namespace: String = "a") -> Activity {
        scheduler.about(kind: "Pod", namespace: namespace, name: name)
    }

    private func history(_ activities: [Activity], ageSeconds: Int64 = 0) -> CrashHistory {
        CrashHistory(activities.map { CrashHistory.Crash(seconds: 7, $0).line }.joined(), nowSeconds: 7 + ageSeconds)
    }

    @Test("skips an object after two crashes, for the component that crashed")
    func object() {
        let pod = Self.pod("any\ttext\n%20 é")
        #expect(history([pod]).skippedScope(of: pod) == nil)
        let twice = history([pod, pod])
        #expect(twice.skippedScope(of: pod) == .object)
        #expect(twice.skippedScope(of: Self.pod("other")) == nil)
        #expect(twice.skippedScope(of: Self.scheduler) == nil)
        var other = pod
        other.component = "job-controller"
        #expect(twice.skippedScope(of: other) == nil)
    }

    @Test("counts the crashes of forgiven objects for their namespace and component")
    func widerScopes() {
        let pods = (0..<10).map { Self.pod("\($0)", in: $0 < 5 ? "a" : "n\($0)") }
        var five = history(Array(pods[..<5]))
        five.forgive(pods[0])
        #expect(five.skippedScope(of: Self.pod("new")) == .namespace)
        #expect(five.skippedScope(of: Self.pod("new", in: "b")) == nil)
        #expect(history(Array(pods[..<9])).skippedScope(of: Self.scheduler) == nil)
        #expect(history(pods).skippedScope(of: Self.scheduler) == .component)
    }

    @Test("blames a pod for a crash in a strategy, but not for crashes of more than a day ago")
    func notCounted() {
        let pod = Self.pod("web")
        var inStrategy = pod
        inStrategy.strategy = "mine"
        #expect(history([inStrategy, inStrategy]).skippedScope(of: pod) == .object)
        #expect(history([pod, pod], ageSeconds: CrashHistory.keptSeconds).skippedScope(of: pod) == nil)
    }

    @Test("drops the out-of-memory kills that earlier versions have recorded")
    func kills() {
        let line: String = "7\tscheduler\tPod\ta\tweb\t\tmemory\n"
        #expect(CrashHistory(line + line, nowSeconds: 7) == CrashHistory())
    }

    @Test("reads the lines around a damaged one")
    func damaged() {
        let line = CrashHistory.Crash(seconds: .max, Self.pod("web")).line
        let read = CrashHistory(line + "99999999999999999999\t\t\t\t\t\n7\tsched\n" + line, nowSeconds: 7)
        #expect(read.damagedCount == 2)
        #expect(read.text == line + line)
    }
}
