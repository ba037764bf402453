import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

/// A Job and its pods in memory. Each line of a script changes something; then the controller's decisions are
/// executed and recorded until there are none.
struct JobWorld {
    private var job = BatchV1.Job()
    private var pods: [String: CoreV1.Pod] = [:]
    private var podCount = 0
    private var backoff: PodBackoff?
    private var isBusy = false
    private let start = Timestamp(seconds: 1_000_000)
    private var now = Timestamp(seconds: 1_000_000)
    private(set) var lines: [String] = []

    init() throws {}

    mutating func play(_ line: Line) throws {
        let now = self.now
        switch line.verb {
        case "job": (job, isBusy) = (Self.job(line), line.says("busy"))
        case "set": Self.fill(&job.spec, line)
        case "run": change(line) { $0.run(now) }
        case "succeed": change(line) { $0.end("Succeeded", 0, now) }
        case "fail": change(line) { $0.end("Failed", line.int("exit") ?? 1, now) }
        case "restart": change(line) { $0.status.containerStatuses[0].restartCount += 1 }
        case "condition":
            change(line) { pod in
                pod.status.conditions.append(
                    CoreV1.PodCondition {
                        $0.type = line["type"] ?? ""
                        $0.status = "True"
                    })
            }
        case "delete": line.words.dropFirst().forEach { delete($0) }
        case "delete-job": job.metadata.deletionTimestamp = now
        case "wait": self.now = now + .seconds(Int(line.name) ?? 0)
        case "forget": backoff = nil
        case "orphan": pods[line.name] = Self.orphan(line.name)
        case "relabel": change(line) { $0.metadata.labels = [:] }
        default: Issue.record("no such line: \(line.verb)")
        }
        try reconcile()
    }

    /// Does as the controller does.
    private mutating func reconcile() throws {
        var requeueAfter: Duration?
        for _ in 0..<10 {
            if job.isFinished { return untrack() }
            let before = lines.count
            let first = try observed()
            let decision = first.plan()
            let ending = first.decideEnding()
            decision.writes.forEach { perform($0) }
            requeueAfter = decision.requeueAfter
            while true {
                let report = try observed(ending).report()
                requeueAfter = [requeueAfter, report.requeueAfter].compactMap { $0 }.min()
                if report.status.isEmpty, report.removals.isEmpty { break }
                report.status.forEach { perform($0) }
                backoff = report.backoff
                report.removals.forEach { perform($0) }
                if job.isFinished { return untrack() }
            }
            if lines.count == before { break }
        }
        if let requeueAfter { lines.append("again in \(requeueAfter.components.seconds)s") }
    }

    /// Removes the finalizers that a finished Job leaves.
    private mutating func untrack() {
        let left = pods.keys.sorted().compactMap { pods[$0] }
        left.flatMap { JobPodUntracking.writes($0, job: job) }.forEach { perform($0) }
    }

    private func observed(_ ending: JobEnding? = nil) throws -> ObservedJob {
        let all = pods.keys.sorted().compactMap { pods[$0] }
        return ObservedJob(
            job: job, selector: try LabelSelector(checked: job.spec.selector),
            pods: all.filter { $0.metadata.controllerReference != nil },
            orphans: all.filter { $0.metadata.controllerReference == nil }, backoff: backoff,
            ending: ending, isBusy: isBusy, now: now)
    }

    // MARK: Writes

    private mutating func perform(_ write: Write) {
        switch write {
        case .create(let tree, _): create(tree)
        case .delete(let tree, _, _):
            lines.append("delete \(tree.objectMeta.name)")
            delete(tree.objectMeta.name)
        case .patch(let tree, _):
            lines.append("untrack \(tree.objectMeta.name)")
            pods[tree.objectMeta.name]?.metadata.finalizers = []
            collect(tree.objectMeta.name)
        case .setOwners(let tree):
            let verb = tree.objectMeta.controllerReference == nil ? "release" : "adopt"
            lines.append("\(verb) \(tree.objectMeta.name)")
            pods[tree.objectMeta.name] = CoreV1.Pod(tree)
        case .updatePart(let tree, _):
            job = BatchV1.Job(tree) ?? job
            lines.append("status " + describeStatus())
        case .announce(let note): lines.append("event \(note.reason): \(note.message)")
        case .deferred(let make): perform(make())
        case .together(let writes), .ordered(let writes): writes.forEach { perform($0) }
        case .update, .mergeStatus: Issue.record("a Job's controller does not do this")
        }
    }

    private mutating func create(_ tree: Message) {
        podCount += 1
        guard var pod = CoreV1.Pod(tree) else { return }
        pod.metadata.name = "p\(podCount)"
        pod.metadata.uid = pod.metadata.name
        pod.metadata.creationTimestamp = now
        pod.status.phase = "Pending"
        pods[pod.metadata.name] = pod
        let notes = [
            pod.completionIndex.map { "index=\($0)" },
            pod.metadata.annotations[JobPodKey.failures].map { "failures=\($0)" },
            pod.metadata.annotations[JobPodKey.ignoredFailures].map { "ignored=\($0)" },
        ]
        lines.append((["create \(pod.metadata.name)"] + notes.compactMap { $0 }).joined(separator: " "))
    }

    /// A pod on a node stays until it has ended.
    private mutating func delete(_ name: String) {
        pods[name]?.metadata.deletionTimestamp = now
        collect(name)
    }

    private mutating func collect(_ name: String) {
        guard let pod = pods[name], pod.metadata.deletionTimestamp != nil, !pod.isTracked,
            pod.status.phase != "Running"
        else { return }
        pods[name] = nil
    }

    private func describeStatus() -> String {
        let status = job.status
        let uncounted = status.uncountedTerminatedPods
        func shown(_ number: Int) -> String { number == 0 ? "" : "\(number)" }
        let fields: [(String, String)] = [
            ("active", shown(status.active)), ("ready", shown(status.ready ?? -1)),
            ("terminating", shown(status.terminating ?? -1)),
            ("succeeded", shown(status.succeeded)), ("failed", shown(status.failed)),
            ("uncounted", (uncounted?.succeeded ?? []).joined(separator: "+")),
            ("uncounted-failed", (uncounted?.failed ?? []).joined(separator: "+")),
            ("completed", status.completedIndexes), ("failed-indexes", status.failedIndexes ?? ""),
        ]
        var words = fields.filter { !$0.1.isEmpty }.map { "\($0.0)=\($0.1)" }
        if let time = status.startTime {
            if time != start { words.append("started=\((time - start).components.seconds)s") }
        } else {
            words.append("unstarted")
        }
        words += status.conditions.map { "\($0.type)=\($0.status),\($0.reason)" }
        return words.isEmpty ? "of nothing" : words.joined(separator: " ")
    }

    // MARK: Objects

    private mutating func change(_ line: Line, _ body: (inout CoreV1.Pod) -> Void) {
        for name in line.words.dropFirst() {
            guard var pod = pods[name] else {
                Issue.record("no such pod: \(name)")
                continue
            }
            body(&pod)
            pods[name] = pod
            collect(name)
        }
    }

    private static func job(_ line: Line) -> BatchV1.Job {
        BatchV1.Job {
            $0.metadata.name = "once"
            $0.metadata.namespace = "default"
            $0.metadata.uid = "j1"
            $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["job": "once"] }
            $0.spec.template.metadata.labels = ["job": "once"]
            $0.spec.parallelism = 1
            $0.spec.completions = line.int("parallelism") == nil ? 1 : nil
            fill(&$0.spec, line)
        }
    }

    private static func fill(_ spec: inout BatchV1.JobSpec, _ line: Line) {
        for (key, value) in line.settings {
            switch key {
            case "completions": spec.completions = Int(value)
            case "parallelism": spec.parallelism = Int(value)
            case "backoff-limit": spec.backoffLimit = Int(value)
            case "deadline": spec.activeDeadlineSeconds = Int(value)
            case "mode": spec.completionMode = value
            case "suspend": spec.suspend = value == "true"
            case "replace": spec.podReplacementPolicy = value
            case "restart": spec.template.spec.restartPolicy = value
            case "backoff-limit-per-index": spec.backoffLimitPerIndex = Int(value)
            case "max-failed-indexes": spec.maxFailedIndexes = Int(value)
            case "on-exit", "on-condition":
                spec.podFailurePolicy = spec.podFailurePolicy ?? BatchV1.PodFailurePolicy()
                spec.podFailurePolicy?.rules.append(rule(key, value))
            case "success-indexes", "success-count":
                var rule = spec.successPolicy?.rules.first ?? BatchV1.SuccessPolicyRule()
                if key == "success-count" {
                    rule.succeededCount = Int(value)
                } else {
                    rule.succeededIndexes = value
                }
                spec.successPolicy = BatchV1.SuccessPolicy { $0.rules = [rule] }
            default: Issue.record("no such setting: \(key)")
            }
        }
    }

    /// `3:Ignore` for an exit code, `DisruptionTarget:Ignore` for a condition.
    private static func rule(_ key: String, _ value: String) -> BatchV1.PodFailurePolicyRule {
        let parts = value.split(separator: ":").map(String.init)
        return BatchV1.PodFailurePolicyRule {
            $0.action = parts[1]
            if key == "on-exit" {
                $0.onExitCodes = BatchV1.PodFailurePolicyOnExitCodesRequirement {
                    $0.operator = "In"
                    $0.values = [Int(parts[0]) ?? -1]
                }
            } else {
                $0.onPodConditions = [
                    BatchV1.PodFailurePolicyOnPodConditionsPattern {
                        $0.type = parts[0]
                        $0.status = "True"
                    }
                ]
            }
        }
    }

    private static func orphan(_ name: String) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = name
            $0.metadata.uid = name
            $0.metadata.labels = ["job": "once"]
            $0.metadata.creationTimestamp = Timestamp(seconds: 1)
            $0.status.phase = "Pending"
        }
    }
}

extension CoreV1.Pod {
    fileprivate mutating func run(_ now: Timestamp) {
        spec.nodeName = "n1"
        status.phase = "Running"
        status.containerStatuses = [
            CoreV1.ContainerStatus {
                $0.name = "main"
                $0.state.running = CoreV1.ContainerStateRunning { $0.startedAt = now }
            }
        ]
    }

    fileprivate mutating func end(_ phase: String, _ code: Int, _ now: Timestamp) {
        spec.nodeName = "n1"
        status.phase = phase
        status.containerStatuses = [
            CoreV1.ContainerStatus {
                $0.name = "main"
                $0.state.terminated = CoreV1.ContainerStateTerminated {
                    $0.exitCode = code
                    $0.finishedAt = now
                }
            }
        ]
    }
}
