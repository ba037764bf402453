import CSchedulerABI
import SchedulerEngine
import SchedulerScript
import StrategyHost
import Testing

@Suite struct APreemptionUnderAFilter {
    /// Plays a script with a filter on the number of a node's pods that have the new pod's label `class`.
    ///
    /// - Returns: The bindings and the preemptions.
    private func play(_ script: [String], accepts: @escaping (_ count: Int32) -> Bool) throws -> [String] {
        let library = FakeStrategy.Library()
        library.narrows = true
        library.labelKeys.ofPodsInCluster = ["class"]
        library.rejects = { input, node in
            guard let label = unsafe input.pod.pointee.cluster_labels[0]?.pointee,
                let counts = unsafe label.pods_on_node
            else { return false }
            let count: Int32 = unsafe counts[node]
            return !accepts(count)
        }
        let answers: [String] = try Script.play(script, host: host(FakeStrategy(library)))
        return answers.filter { $0.hasPrefix("bind") || $0.hasPrefix("make room") }
    }

    /// With 1 CPU, only the filter rejects the node. With 2, deleting `plain` would be enough for the other filters.
    @Test(arguments: [1, 2])
    func deletesOnlyThePodThatTheFilterNeeds(cpu: Int) throws {
        let script: [String] = [
            "node a cpu=4", "pod default/plain cpu=1 priority=1 node=a",
            "pod default/low cpu=1 priority=2 node=a label=class:x",
            "pod default/middle cpu=1 priority=3 node=a label=class:x",
            "pod default/high cpu=\(cpu) priority=10 label=class:x", "run",
        ]
        #expect(try play(script) { $0 < 2 } == ["make room on a: delete default/low"])
    }

    @Test func keepsThePlaceForItsPod() throws {
        let script: [String] = [
            "node a cpu=4", "pod default/low cpu=3 priority=1 node=a",
            "pod default/high cpu=2 priority=10 label=class:x", "run",
            "pod default/other cpu=0 priority=1 label=class:x", "run", "remove pod default/low", "run",
        ]
        #expect(try play(script) { $0 < 1 } == ["make room on a: delete default/low", "bind default/high a"])
    }

    @Test func waitsForItsVictim() throws {
        let script: [String] = [
            "node a cpu=4", "node b cpu=4", "pod default/low priority=1 node=a label=class:x",
            "pod default/middle priority=2 node=b label=class:x", "pod default/high priority=10 label=class:x", "run",
            "pod default/low priority=1 node=a label=class:x preempted", "run", "remove pod default/low", "run",
        ]
        #expect(try play(script) { $0 < 1 } == ["make room on a: delete default/low", "bind default/high a"])
    }

    @Test func deletesNoPodWithoutWhichTheFilterRejectsTheNode() throws {
        let script: [String] = [
            "node a cpu=4", "pod default/low cpu=3 priority=1 node=a label=class:x",
            "pod default/high cpu=2 priority=10 label=class:x", "run",
        ]
        #expect(try play(script) { $0 > 0 } == [])
    }
}
