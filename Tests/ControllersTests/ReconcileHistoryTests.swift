import APIClient
import APIErrors
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A key's next reconcile")
struct ReconcileHistoryTests {
    @Test(arguments: try Case.load("next-reconcile"))
    func decides(_ example: Case) throws {
        var script: ReconcileScript = ReconcileScript()
        #expect(try example.script.map { try script.run($0) } == example.expected)
    }
}

/// Plays the lines of `next-reconcile.txt`, whose first example explains them.
private struct ReconcileScript {
    private var history: ReconcileHistory = ReconcileHistory()
    private var now: Duration = .zero
    private var count: Int = 0

    mutating func run(_ line: Line) throws -> String {
        var answer: String = ""
        for _ in 0..<(line.int("times") ?? 1) { answer = try reconcile(line) }
        return answer
    }

    private mutating func reconcile(_ line: Line) throws -> String {
        count += 1
        now += .milliseconds(line.int("after") ?? 10)
        now += history.pause(now: now) ?? .zero
        var results: Attempt.Results = Attempt.Results()
        results.start = now
        results.fate = try #require(CreationLoopDetector.Fate(rawValue: line["fate"] ?? "exists"))
        create(line, &results)
        if let kind = line["updates"] {
            let set: Message = Self.set(value: kind == "alternating" ? count % 2 : 0, stamp: count)
            results.updates = [(set, ResourceAddress(of: set), "\(count)")]
        }
        results.unchanged = line.says("no-effect") ? Self.set(value: 0, stamp: 0) : nil
        results.awaited = line["awaits"]
        results.changeDelay = line.int("changed").map { .milliseconds($0) }
        results.exceeded = line.says("over-budget") ? .steps : nil
        results.expiry = line.int("asks").map { .milliseconds($0) }
        results.quotaDelay = line.says("quota") ? .seconds(20) : nil
        results.hasOtherFailure = line.says("fails")
        let error: APIError? =
            line.says("quota") ? .failure("full").triggered(by: .quota) : line.says("fails") ? .failure("down") : nil
        let others = Duration.milliseconds(line.int("others") ?? 0)
        let progress: Int = line.says("progresses") ? count : 0
        let result: Result<Duration?, APIError> = error.map { .failure($0) } ?? .success(results.expiry)
        let next = history.next(
            after: results, result, now: now, extendSharedPause: { [now] in now + others + $0 }, progress: { progress })
        return describe(next, results)
    }

    private func create(_ line: Line, _ results: inout Attempt.Results) {
        var allowance: CreationAllowance = history.allowance(now: now)
        let pods: [CoreV1.Pod] =
            Array(repeating: CoreV1.Pod(), count: line.int("creates") ?? 0)
            + line.list("named").map { name in CoreV1.Pod { $0.metadata.name = name } }
            + line.list("on").map(Self.daemonPod)
        results.created = pods.map(\.tree).filter { allowance.take($0, bytes: 1) }
        results.allowance = allowance
        results.sample = results.created.last.map { .init(type: $0.type, key: ObjectKey(of: $0), uid: "", owner: nil) }
    }

    private func describe(_ next: NextReconcile, _ results: Attempt.Results) -> String {
        func text(_ time: Duration) -> String { "\(Int((time / .milliseconds(1)).rounded())) ms" }
        let identities: [String] = results.created.compactMap(CreationAllowance.identity)
        let created: String = identities.isEmpty ? "\(results.created.count)" : identities.joined(separator: ",")
        let parts: [String?] = [
            results.created.isEmpty ? nil : "created \(created)",
            history.pause(now: now).map { "paused for \(text($0))" },
            next.due.map { "again in \(text($0.delay)) (\($0.reason))" }, next.backsOff ? "backoff" : nil,
            next.warning.map { "NoProgress: \($0.split(separator: ":")[0])" },
        ]
        let said: [String] = parts.compactMap { $0 }
        return said.isEmpty ? "done" : said.joined(separator: "; ")
    }

    private static func daemonPod(on node: String) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: AppsV1.DaemonSet().tree)]
            $0.spec.nodeName = node
        }
    }

    /// Others keep changing the annotations and the status that an update carries along.
    private static func set(value: Int, stamp: Int) -> Message {
        AppsV1.ReplicaSet {
            $0.metadata.namespace = "a"
            $0.metadata.name = "web"
            $0.metadata.annotations = ["stamp": "\(stamp)"]
            $0.spec.replicas = value
            $0.status.replicas = stamp
        }.tree
    }
}
