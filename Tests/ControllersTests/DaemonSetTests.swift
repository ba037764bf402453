import APIClient
import CaseFiles
import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import Controllers

@Suite("A daemon set")
struct DaemonSetTests {
    @Test(arguments: try Case.load("daemon-set"))
    func keepsOnePodANode(_ example: Case) throws {
        #expect(DaemonSetScript(example.script).answer() == example.expected)
    }

    @Test("makes pods for one node each, which tolerate what happens to nodes")
    func pods() {
        let set = AppsV1.DaemonSet {
            $0.metadata.annotations["deprecated.daemonset.template.generation"] = "3"
            $0.spec.template.metadata.labels = ["app": "agent"]
            $0.spec.template.spec.hostNetwork = true
            $0.spec.template.spec.tolerations = [CoreV1.Toleration { $0.operator = "Exists" }]
        }
        let pod = set.pod(for: "n1", hash: "h", set.podSpec)
        #expect(pod.daemonNode == "n1")
        #expect(
            pod.metadata.labels == [
                "app": "agent", "controller-revision-hash": "h", "pod-template-generation": "3",
            ])
        #expect(
            pod.spec.tolerations.map { "\($0.key):\($0.effect)" } == [
                ":", "node.kubernetes.io/not-ready:NoExecute", "node.kubernetes.io/unreachable:NoExecute",
                "node.kubernetes.io/disk-pressure:NoSchedule", "node.kubernetes.io/memory-pressure:NoSchedule",
                "node.kubernetes.io/pid-pressure:NoSchedule", "node.kubernetes.io/unschedulable:NoSchedule",
                "node.kubernetes.io/network-unavailable:NoSchedule",
            ])
    }

    @Test("replaces pods that fail again and again ever later")
    func backoff() {
        var backoff = FailedPodBackoff()
        var now: Duration = .seconds(1000)
        var pauses: [Duration] = []
        for _ in 0..<12 {
            #expect(backoff.pause("n1", now: now) == nil)
            guard let pause = backoff.pause("n1", now: now) else {
                Issue.record("the next one may go at once")
                return
            }
            pauses.append(pause)
            now = now + pause
        }
        #expect(pauses.prefix(4) == [.seconds(1), .seconds(2), .seconds(4), .seconds(8)])
        #expect(pauses.last == .seconds(900))
        #expect(backoff.pause("n2", now: now) == nil, "each node has its own")
    }

    /// A cluster in memory does what the plans say, in steps of random order.
    @Test("never has fewer or more pods than a rolling update allows", arguments: Seeds.of(0..<40))
    func rollingUpdate(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let nodes = Int.random(in: 1...8, using: &random)
        let surge = seed % 2 == 0 ? Int.random(in: 1...3, using: &random) : 0
        let unavailable = surge == 0 ? Int.random(in: 1...3, using: &random) : 0
        var world = DaemonWorld(nodes: nodes, surge: surge, unavailable: unavailable)
        world.settle()
        #expect(world.available == nodes)
        world.hash = "new"
        for _ in 0..<400 {
            world.step(using: &random)
            #expect(world.available >= nodes - unavailable)
            #expect(world.pods.count { !$0.metadata.isBeingDeleted } <= nodes + surge)
        }
        world.settle()
        #expect(world.pods.count == nodes)
        #expect(world.pods.allSatisfy { $0.metadata.labels["controller-revision-hash"] == "new" })
    }
}

private struct DaemonWorld {
    let set: AppsV1.DaemonSet
    let nodes: [DaemonNode]
    var pods: [CoreV1.Pod] = []
    var hash = "old"
    private var made = 0

    init(nodes: Int, surge: Int, unavailable: Int) {
        self.nodes = (0..<nodes).map { index in DaemonNode(CoreV1.Node { $0.metadata.name = "n\(index)" }) }
        set = AppsV1.DaemonSet {
            $0.metadata.name = "agent"
            $0.spec.updateStrategy.type = "RollingUpdate"
            $0.spec.updateStrategy.rollingUpdate = AppsV1.RollingUpdateDaemonSet {
                ($0.maxSurge, $0.maxUnavailable) = (.int(surge), .int(unavailable))
            }
        }
    }

    /// Nodes with a pod that is ready and stays.
    var available: Int {
        Set(pods.filter { $0.isReady && !$0.metadata.isBeingDeleted }.compactMap(\.daemonNode)).count
    }

    mutating func settle() {
        for _ in 0..<100 {
            reconcile()
            for index in pods.indices { advance(index) }
            pods.removeAll { $0.metadata.isBeingDeleted }
        }
    }

    mutating func step(using random: inout SeededRandom) {
        let index = pods.indices.randomElement(using: &random)
        switch Int.random(in: 0..<3, using: &random) {
        case 0: if let index { advance(index) }
        case 1: if let index, pods[index].metadata.isBeingDeleted { pods.remove(at: index) }
        default: reconcile()
        }
    }

    private mutating func advance(_ index: Int) {
        guard !pods[index].metadata.isBeingDeleted else { return }
        pods[index].status.phase = "Running"
        pods[index].status.conditions = [
            CoreV1.PodCondition {
                ($0.type, $0.status, $0.lastTransitionTime) = ("Ready", "True", Timestamp(seconds: 0))
            }
        ]
    }

    private mutating func reconcile() {
        let observed = ObservedDaemonSet(
            set, nodes: nodes, pods: pods.map { PodDigest($0) }, hash: hash, now: Timestamp(seconds: 1))
        for write in observed.plan().flattened {
            switch write {
            case .create(let object, _):
                guard var pod = CoreV1.Pod(object) else { continue }
                made += 1
                pod.metadata.name = "agent-\(made)"
                pods.append(pod)
            case .delete(let object, _, _):
                let index = pods.firstIndex { $0.metadata.name == object.objectMeta.name }
                if let index { pods[index].metadata.deletionTimestamp = Timestamp(seconds: 1) }
            default: Issue.record("an unexpected write: \(write)")
            }
        }
    }
}

private struct DaemonSetScript {
    private var set = AppsV1.DaemonSet()
    private var nodes: [DaemonNode] = []
    private var pods: [CoreV1.Pod] = []
    private var pauses: [String: Duration] = [:]
    private static let start = Timestamp(seconds: 1_000_000)

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "set": set = Self.set(line)
            case "node": nodes.append(Self.node(line))
            case "pod": pods.append(Self.pod(line))
            case "pause": pauses[line.name] = .seconds(line.int("seconds") ?? 0)
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func set(_ line: Line) -> AppsV1.DaemonSet {
        AppsV1.DaemonSet {
            ($0.metadata.name, $0.metadata.namespace) = ("agent", "a")
            $0.spec.minReadySeconds = line.int("min-ready") ?? 0
            if let label = line["selects"] { $0.spec.template.spec.nodeSelector = ["l": label] }
            if let key = line["tolerates"] {
                $0.spec.template.spec.tolerations = [CoreV1.Toleration { ($0.key, $0.operator) = (key, "Exists") }]
            }
            $0.spec.updateStrategy.type = line.says("on-delete") ? "OnDelete" : "RollingUpdate"
            guard !line.says("on-delete") || line["surge"] != nil else { return }
            $0.spec.updateStrategy.rollingUpdate = AppsV1.RollingUpdateDaemonSet {
                $0.maxSurge = line["surge"].map(Self.amount) ?? .int(0)
                $0.maxUnavailable = line["unavailable"].map(Self.amount) ?? .int(line["surge"] == nil ? 1 : 0)
            }
        }
    }

    private static func amount(_ text: String) -> IntOrString { Int(text).map(IntOrString.int) ?? .string(text) }

    private static func node(_ line: Line) -> DaemonNode {
        DaemonNode(
            CoreV1.Node {
                $0.metadata.name = line.name
                if let label = line["label"] { $0.metadata.labels = ["l": label] }
                guard let taint = line["taint"]?.split(separator: ":"), taint.count == 2 else { return }
                $0.spec.taints = [CoreV1.Taint { ($0.key, $0.effect) = (String(taint[0]), String(taint[1])) }]
            })
    }

    /// `pod NAME on=NODE`: ready since the start and of the new revision, unless its line says otherwise.
    private static func pod(_ line: Line) -> CoreV1.Pod {
        CoreV1.Pod {
            ($0.metadata.name, $0.metadata.namespace) = (line.name, "a")
            $0.metadata.creationTimestamp = start + .seconds(line.int("created") ?? 0)
            $0.metadata.labels = ["controller-revision-hash": line.says("old") ? "old" : "new"]
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            $0.spec.nodeName = line["on"] ?? ""
            if let node = line["for"] {
                $0.spec.affinity = AppsV1.DaemonSet().pod(for: node, hash: "", CoreV1.PodSpec()).spec.affinity
            }
            $0.status.phase = line["phase"] ?? "Running"
            guard $0.status.phase == "Running", !line.says("unready") else { return }
            $0.status.conditions = [
                CoreV1.PodCondition {
                    ($0.type, $0.status) = ("Ready", "True")
                    $0.lastTransitionTime = start + .seconds(line.int("ready") ?? 0)
                }
            ]
        }
    }

    func answer() -> [String] {
        var observed = ObservedDaemonSet(
            set, nodes: nodes, pods: pods.map { PodDigest($0) }, hash: "new", now: Self.start + .seconds(1000))
        observed.pauses = pauses
        let report = observed.report()
        var lines = (observed.plan() + report.writes).flattened.map(describe)
        if let again = report.requeueAfter { lines.append("again \(again)") }
        return lines
    }

    private func describe(_ write: Write) -> String {
        switch write {
        case .create(let object, _): return "create a pod for \(CoreV1.Pod(object)?.daemonNode ?? "-")"
        case .delete(let object, _, _): return "delete \(object.objectMeta.name)"
        case .announce(let note): return "\(note.reason): \(note.message)"
        case .updatePart(let object, _):
            guard let status = AppsV1.DaemonSet(object)?.status else { return "?" }
            return "status desired=\(status.desiredNumberScheduled) current=\(status.currentNumberScheduled)"
                + " misscheduled=\(status.numberMisscheduled) ready=\(status.numberReady)"
                + " updated=\(status.updatedNumberScheduled) available=\(status.numberAvailable)"
        default: return "?"
        }
    }
}
