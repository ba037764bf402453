import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A disruption budget")
struct DisruptionTests {
    @Test(arguments: try Case.load("disruption"))
    func isCounted(_ example: Case) {
        #expect(BudgetScript(example.script).answer() == example.expected)
    }

    @Test("is written once while nothing changes")
    func stable() throws {
        var observed = BudgetScript(try Case.load("disruption")[0].script).observed
        guard case .updatePart(let tree, "status")? = observed.reconcile().writes.first else {
            return #expect(Bool(false))
        }
        observed.budget = try #require(PolicyV1.PodDisruptionBudget(tree))
        #expect(observed.reconcile().writes.isEmpty)
    }

    @Test("allows nothing while its pods cannot be counted")
    func failed() throws {
        var observed = BudgetScript(try Case.load("disruption")[0].script).observed
        observed.budget.status.disruptionsAllowed = 1
        let decision = observed.failed("found no controllers")
        guard case .updatePart(let tree, "status")? = decision.writes.first else {
            return #expect(Bool(false))
        }
        let status = try #require(PolicyV1.PodDisruptionBudget(tree)).status
        #expect(status.disruptionsAllowed == 0 && status.observedGeneration == 2)
        #expect(status.conditions.map(\.reason) == ["SyncFailed"])
        #expect(status.conditions.map(\.message) == ["found no controllers"])
    }
}

@Suite("A pod that was to be ended")
struct StaleDisruptionTests {
    private let start = Timestamp(seconds: 1_000_000)

    private func pod(_ reason: String) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.status.phase = "Running"
            $0.status.conditions = [
                CoreV1.PodCondition {
                    $0.type = "DisruptionTarget"
                    $0.status = "True"
                    $0.reason = reason
                    $0.lastTransitionTime = start
                }
            ]
        }
    }

    @Test("is no target any more two minutes later")
    func reset() throws {
        let pod = pod("EvictionByEvictionAPI")
        #expect(StaleDisruption.decide(pod, now: start + .seconds(50)).requeueAfter == .seconds(70))
        let decision = StaleDisruption.decide(pod, now: start + .seconds(120))
        guard case .updatePart(let tree, "status")? = decision.writes.first else {
            return #expect(Bool(false))
        }
        let condition = try #require(CoreV1.Pod(tree)?.status.conditions.find("DisruptionTarget"))
        #expect(condition.status == "False" && condition.reason.isEmpty)
    }

    @Test("stays one if its node ends it, or if it is being deleted")
    func kept() {
        let late = start + .seconds(120)
        #expect(StaleDisruption.decide(pod("TerminationByKubelet"), now: late).writes.isEmpty)
        var deleted = pod("EvictionByEvictionAPI")
        deleted.metadata.deletionTimestamp = start
        #expect(StaleDisruption.decide(deleted, now: late).writes.isEmpty)
    }
}

private struct BudgetScript {
    var observed = ObservedBudget(
        budget: PolicyV1.PodDisruptionBudget(), pods: [], now: Self.start)
    private static let start = Timestamp(seconds: 1_000_000)

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "budget": observed.budget = Self.budget(line)
            case "pod": observed.pods.append(PodDigest(Self.pod(line)))
            case "replicas": observed.replicas = Int(line.name) ?? 0
            case "evicted":
                observed.budget.status.disruptedPods[line.name] =
                    Self.start + .seconds(line.int("at") ?? 0)
            case "now": observed.now = Self.start + .seconds(Int(line.name) ?? 0)
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func budget(_ line: Line) -> PolicyV1.PodDisruptionBudget {
        PolicyV1.PodDisruptionBudget {
            $0.metadata.name = "web"
            $0.metadata.generation = 2
            $0.spec.minAvailable = line["min"].map(amount)
            $0.spec.maxUnavailable = line["max"].map(amount)
        }
    }

    private static func amount(_ text: String) -> IntOrString {
        Int(text).map(IntOrString.int) ?? .string(text)
    }

    private static func pod(_ line: Line) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = line.name
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            if !line.says("alone") {
                $0.metadata.ownerReferences = [MetaV1.OwnerReference { $0.controller = true }]
            }
            $0.status.conditions = [
                CoreV1.PodCondition {
                    $0.type = "Ready"
                    $0.status = line.says("unready") ? "False" : "True"
                }
            ]
        }
    }

    func answer() -> [String] {
        let decision = observed.reconcile()
        var lines = decision.writes.flatMap(describe)
        if let again = decision.requeueAfter { lines.append("again \(again)") }
        return lines
    }

    private func describe(_ write: Write) -> [String] {
        switch write {
        case .updatePart(let object, "status"):
            guard let status = PolicyV1.PodDisruptionBudget(object)?.status else { return ["?"] }
            let counts =
                "expected=\(status.expectedPods) desired=\(status.desiredHealthy)"
                + " healthy=\(status.currentHealthy) allowed=\(status.disruptionsAllowed)"
            let evicted = status.disruptedPods.keys.sorted().map { " evicted=\($0)" }.joined()
            let conditions = status.conditions.map { "\($0.type) \($0.status) \($0.reason)" }
            return [counts + evicted] + conditions
        case .announce(let note): return ["event \(note.severity.rawValue) \(note.reason)"]
        default: return ["?"]
        }
    }
}
