import APIClient
import APIErrors
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A replica set")
struct ReplicaSetTests {
    @Test(arguments: try Case.load("replica-set"))
    func keepsItsNumber(_ example: Case) throws {
        let answer = try ReplicaSetScript(example.script).answer()
        #expect(answer == example.expected)
    }

    @Test("frees the nodes whose replicas are all surplus, and keeps the others on two nodes and in two zones")
    func nodesToFree() {
        func host(_ name: String, _ replicas: Int, zone: String? = nil, isShared: Bool = false) -> NodeFreeing.Host {
            NodeFreeing.Host(name: name, zone: zone, replicas: replicas, hasOnlyReplicas: !isShared)
        }
        let hosts = [host("a", 3), host("b", 1), host("c", 1, isShared: true), host("d", 2)]
        #expect(NodeFreeing.nodesToFree(hosts, wanted: 5) == ["b"])
        #expect(NodeFreeing.nodesToFree(hosts, wanted: 4) == ["b", "d"])
        #expect(NodeFreeing.nodesToFree([host("a", 2), host("b", 1)], wanted: 2) == [])
        #expect(NodeFreeing.nodesToFree([host("a", 2), host("b", 1)], wanted: 1) == ["b"])
        let zoned = [host("a", 1, zone: "east"), host("b", 1, zone: "west"), host("c", 1, zone: "west")]
        #expect(NodeFreeing.nodesToFree(zoned, wanted: 2) == ["b"])
    }

    @Test("is looked at at once if it is small, and within a second if it is large")
    func pace() {
        let delays = [0, 255, 2_000, 1_000_000].map { ControllerLoop.delay(objectCount: $0) }
        #expect(delays == [.zero, .zero, .milliseconds(100), .seconds(1)])
    }

    @Test("a replication controller does the same with what its status has")
    func replicationController() throws {
        let controller = CoreV1.ReplicationController {
            $0.metadata.name = "old"
            $0.metadata.uid = "r1"
            $0.metadata.generation = 3
            $0.spec.replicas = 2
            $0.spec.selector = ["app": "old"]
            $0.spec.template = CoreV1.PodTemplateSpec { $0.metadata.labels = ["app": "old"] }
        }
        var observed = ObservedReplicaSet(
            owner: controller, selector: LabelSelector(["app": "old"]), pods: [], orphans: [],
            now: Timestamp(seconds: 1_000_000))
        guard case .together(let creations)? = observed.plan().writes.first,
            case .create(let pod, _)? = creations.first
        else {
            Issue.record("no pods are made")
            return
        }
        #expect(creations.count == 2)
        #expect(pod.objectMeta.controllerReference?.kind == "ReplicationController")
        observed.pods = [pod, pod].map { PodDigest($0, StoredObject($0)) }
        let failure = APIError.serviceUnavailable("no")
        guard case .updatePart(let tree, "status")? = observed.report(failure: failure).writes.first,
            let updated = CoreV1.ReplicationController(tree)
        else {
            Issue.record("no status is written")
            return
        }
        #expect(updated.status.replicas == 2 && updated.status.fullyLabeledReplicas == 2)
        #expect(updated.status.observedGeneration == 3)
        #expect(updated.status.conditions.map(\.reason) == ["FailedDelete"])
        observed.owner = updated
        #expect(observed.report(failure: failure).writes.isEmpty)
    }

    @Test("gives up younger pods first, however old a node says that others are")
    func ages() {
        let now = Timestamp(seconds: 1_767_225_600)
        let ages = ["ancient": Timestamp(seconds: -30_000_000_000), "young": now - .seconds(5)]
        let pods = ages.map { name, readySince in
            CoreV1.Pod {
                $0.metadata.name = name
                $0.spec.nodeName = "n1"
                $0.status.phase = "Running"
                $0.status.conditions = [
                    CoreV1.PodCondition {
                        $0.type = "Ready"
                        $0.status = "True"
                        $0.lastTransitionTime = readySince
                    }
                ]
            }
        }
        let ranking = PodRanking(active: pods, relatives: pods, now: now)
        #expect(ranking.first(1).map(\.metadata.name) == ["young"])
    }
}

private struct ReplicaSetScript {
    private var observed: ObservedReplicaSet<AppsV1.ReplicaSet>
    private var failure: APIError?
    private static let start = Timestamp(seconds: 1_000_000)

    init(_ lines: [Line]) throws {
        observed = ObservedReplicaSet(
            owner: AppsV1.ReplicaSet(), selector: LabelSelector(["app": "web"]), pods: [],
            orphans: [], now: Self.start)
        for line in lines {
            switch line.verb {
            case "set": observed.owner = Self.set(line)
            case "pod": observed.pods.append(PodDigest(Self.pod(line, owner: observed.owner)))
            case "orphan": observed.orphans.append(PodDigest(Self.pod(line, owner: nil)))
            case "relative": observed.relatives.append(Self.pod(line, owner: nil))
            case "evicting": observed.evictions.insert(line.name)
            case "frees": observed.nodesToFree.insert(line.name)
            case "now": observed.now = Self.start + .seconds(Int(line.name) ?? 0)
            case "failure":
                failure = .serviceUnavailable(line.words.dropFirst().joined(separator: " "))
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func set(_ line: Line) -> AppsV1.ReplicaSet {
        AppsV1.ReplicaSet {
            $0.metadata.name = "web"
            $0.metadata.namespace = "default"
            $0.metadata.uid = "s1"
            $0.metadata.generation = 1
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            $0.spec.replicas = line.int("replicas")
            $0.spec.minReadySeconds = line.int("min-ready") ?? 0
            $0.spec.template.metadata.labels = ["app": "web", "tier": "front"]
            $0.status.replicas = line.int("has") ?? 0
            $0.status.fullyLabeledReplicas = line.int("has") ?? 0
            $0.status.readyReplicas = line.int("ready") ?? 0
            $0.status.availableReplicas = line.int("ready") ?? 0
            $0.status.terminatingReplicas = 0
            $0.status.observedGeneration = line.int("observed") ?? 1
        }
    }

    private static func pod(_ line: Line, owner: AppsV1.ReplicaSet?) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = line.name
            $0.metadata.namespace = "default"
            $0.metadata.uid = line.name
            $0.metadata.labels = ["app": line["app"] ?? "web", "tier": "front"]
            $0.metadata.creationTimestamp = start + .seconds(line.int("created") ?? 0)
            if let cost = line["cost"] {
                $0.metadata.annotations["controller.kubernetes.io/pod-deletion-cost"] = cost
            }
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            if let owner {
                $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner.tree)]
            }
            $0.spec.nodeName = line["node"] ?? ""
            $0.status.phase = line["phase"] ?? (line["node"] == nil ? "Pending" : "Running")
            guard let ready = line.int("ready") else { return }
            $0.status.conditions = [
                CoreV1.PodCondition {
                    $0.type = "Ready"
                    $0.status = "True"
                    $0.lastTransitionTime = start + .seconds(ready)
                }
            ]
            $0.status.containerStatuses = [
                CoreV1.ContainerStatus { $0.restartCount = line.int("restarts") ?? 0 }
            ]
        }
    }

    func answer() -> [String] {
        let plan = observed.plan()
        let report = observed.report(failure: failure)
        var lines: [String] = []
        for line in (plan.writes + report.writes).flatMap(describe) {
            if let last = lines.last, last == line || last.hasPrefix(line + " x") {
                let count = last.split(separator: " x").last.flatMap { Int($0) } ?? 1
                lines[lines.count - 1] = "\(line) x\(count + 1)"
            } else {
                lines.append(line)
            }
        }
        if let again = report.requeueAfter ?? plan.requeueAfter { lines.append("again \(again)") }
        return lines
    }

    private func describe(_ write: Write) -> [String] {
        switch write {
        case .create(let object, let announcement):
            let owner = object.objectMeta.controllerReference?.name ?? "-"
            let reason = announcement?.success?.reason ?? "-"
            return ["create pod \(object.objectMeta.generateName) of \(owner), \(reason)"]
        case .update(let object, _), .setOwners(let object):
            let owner = object.objectMeta.controllerReference?.name ?? "nobody"
            return ["update pod \(object.objectMeta.name) of \(owner)"]
        case .updatePart(let object, _):
            guard let status = AppsV1.ReplicaSet(object)?.status else { return ["?"] }
            let counts =
                "status replicas=\(status.replicas) labeled=\(status.fullyLabeledReplicas)"
                + " ready=\(status.readyReplicas) available=\(status.availableReplicas)"
                + " terminating=\(status.terminatingReplicas ?? -1)"
            return [counts] + status.conditions.map { "\($0.type) \($0.reason): \($0.message)" }
        case .patch, .mergeStatus: return ["?"]
        case .delete(let object, _, _): return ["delete pod \(object.objectMeta.name)"]
        case .announce(let note): return ["event \(note.reason)"]
        case .deferred(let make): return describe(make())
        case .together(let writes), .ordered(let writes): return writes.flatMap(describe)
        }
    }
}
