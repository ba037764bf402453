import APIClient
import APIErrors
import Kubernetes
@testable import Moves
@testable import Scheduler
@testable import SchedulerEngine
import SeededRandomness
import Testing
import Wire

@Suite("The gate")
struct GateTests {
    private static let service: String = "Service default/web"

    private func pod(_ name: String, _ phase: PodState.Phase = .settled, isNew: Bool = false) -> PodState {
        PodState(name: PodName("default", name), phase: phase, isNew: isNew)
    }

    private func gate(replicas: Int, _ siblings: [PodState]) -> Gate {
        Gate(pod: pod("old"), workload: "web", siblings: siblings, replicas: replicas, size: replicas)
    }

    @Test("keeps the last proven pod, unless its downtime is confirmed")
    func lastPod() {
        var gate: Gate = gate(replicas: 1, [])
        #expect(gate.obstacle == .needed(by: "web", unschedulability: nil))
        gate.acceptedDowntime = ["web"]
        #expect(gate.obstacle == nil)
    }

    @Test("awaits a replacement that starts, but not one without a node or an earlier pod that stays unready")
    func replacements() {
        func obstacle(_ third: PodState, isSettling: Bool = false) -> Gate.Obstacle? {
            var gate: Gate = gate(replicas: 3, [pod("second"), third])
            gate.isSettling = isSettling
            return gate.obstacle
        }
        let name = PodName("default", "third")
        #expect(obstacle(pod("third", .starting, isNew: true)) == .starting(name))
        #expect(obstacle(pod("third", .inProbation)) == .starting(name))
        #expect(obstacle(pod("third", .failing("has restarted"), isNew: true)) == .failing(name, "has restarted"))
        #expect(obstacle(pod("third", .starting), isSettling: true) == .starting(name))
        #expect(obstacle(pod("third", .starting)) == nil)
        #expect(obstacle(pod("third", .unschedulable("no room"), isNew: true), isSettling: true) == nil)
    }

    @Test("awaits no replacement of a confined pod, but still needs consent to its downtime")
    func confined() {
        var gate: Gate = gate(replicas: 2, [pod("second", .starting, isNew: true)])
        gate.pace = nil
        #expect(gate.obstacle == .needed(by: "web", unschedulability: nil))
        gate.acceptedDowntime = ["web"]
        #expect(gate.obstacle == nil)
    }

    @Test("begins moves and evictions up to the pace, and the last pod's alone", arguments: 0...5)
    func pace(starting: Int) {
        let others: [PodState] = (0..<5).map { pod("p\($0)", $0 < starting ? .starting : .settled, isNew: true) }
        var gate: Gate = gate(replicas: 6, others)
        gate.pace = MovePace(surgesMax: 4, unavailableMax: 2)
        #expect((gate.obstacleInWorkload == nil) == (starting < 4) && (gate.obstacle == nil) == (starting < 2))
        gate.pace = MovePace(surgesMax: 9, unavailableMax: 9)
        #expect((gate.obstacleInWorkload == nil) == (starting < 5))
    }

    @Test("does not wait for the pods of a scale-up")
    func scaleUp() {
        var gate: Gate = gate(replicas: 2, [pod("second"), pod("more", .starting, isNew: true)])
        gate.replicas = 9
        #expect(gate.obstacle == nil)
    }

    @Test("does not rely on a pod that a rollout or a scale-down is about to delete")
    func surplus() { #expect(gate(replicas: 1, [pod("other")]).obstacle != nil) }

    @Test("keeps a Service's last endpoint even if that is not ready")
    func unreadyEndpoint() {
        var gate = Gate(pod: pod("old", .starting), workload: "web")
        #expect(gate.obstacle == nil)
        gate.dependents = [Dependent(title: Self.service, others: [])]
        #expect(gate.obstacle == .needed(by: Self.service, unschedulability: nil))
    }

    @Test("is open only if the workload, its majority and its Service keep proven pods")
    func anyState() {
        let phases: [PodState.Phase] = [.starting, .unschedulable(""), .failing(""), .inProbation, .settled, .settled]
        var opened: Int = 0
        for seed in Seeds.each(1...2000) {
            var random = SeededRandom(seed: seed)
            let others: [PodState] = (0..<random.below(6)).map { number in
                PodState(
                    name: PodName("default", "p\(number)"), phase: random.pick(phases),
                    isDetached: random.chance(permille: 150), isClaimed: random.chance(permille: 100),
                    isNew: random.chance(permille: 300))
            }
            let count: Int = random.below(others.count + 1)
            var gate: Gate = gate(replicas: 1 + random.below(5), Array(others.prefix(count)))
            gate.foreignPods = Array(others.dropFirst(count))
            gate.pace = random.pick([nil, MovePace(), MovePace(surgesMax: 3), MovePace(unavailableMax: 9)])
            gate.provenMin = random.pick([1, gate.replicas / 2 + 1])
            let endpoints: [PodState] = others.filter { _ in random.chance(permille: 700) }
            gate.dependents = [Dependent(title: Self.service, others: endpoints.map(\.name))]
            guard gate.obstacle == nil else { continue }
            opened += 1
            func staying(_ pods: [PodState]) -> Int {
                pods.count { $0.phase == .settled && !$0.isDetached && !$0.isClaimed }
            }
            #expect(staying(gate.siblings) >= gate.provenMin && staying(endpoints) >= 1, "seed \(seed)")
        }
        if Seeds.areOwn { #expect(opened > 50) }
    }
}
