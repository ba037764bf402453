import APIClient
import CaseFiles
import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import Controllers

@Suite("A stateful set")
struct StatefulSetTests {
    @Test(arguments: try Case.load("stateful-set"))
    func keepsItsPods(_ example: Case) throws {
        let answer = try StatefulSetScript(example.script).answer()
        #expect(answer == example.expected)
    }

    @Test("gives a pod its name, host name, labels and claims")
    func identity() {
        let set = AppsV1.StatefulSet {
            $0.metadata.name = "db"
            $0.spec.serviceName = "db-headless"
            $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "db"] }
            $0.spec.template.metadata.labels = ["app": "db"]
            $0.spec.template.spec.volumes = [CoreV1.Volume { $0.name = "data" }, CoreV1.Volume { $0.name = "tmp" }]
            $0.spec.volumeClaimTemplates = [
                CoreV1.PersistentVolumeClaim {
                    $0.metadata.name = "data"
                    $0.metadata.labels = ["tier": "storage"]
                }
            ]
        }
        let pod = set.pod(1, revision: "db-1234")
        #expect(pod.metadata.name == "db-1")
        #expect(
            pod.metadata.labels == [
                "app": "db", "statefulset.kubernetes.io/pod-name": "db-1", "apps.kubernetes.io/pod-index": "1",
                "controller-revision-hash": "db-1234",
            ])
        #expect(pod.spec.hostname == "db-1")
        #expect(pod.spec.subdomain == "db-headless")
        #expect(pod.spec.volumes.map(\.name) == ["data", "tmp"])
        #expect(pod.spec.volumes.first?.volumeSource.persistentVolumeClaim?.claimName == "data-db-1")
        let claim = set.claim(set.spec.volumeClaimTemplates[0], 1)
        #expect(claim.metadata.labels == ["app": "db", "tier": "storage"])
    }

    @Test(
        "gives a claim the owners of its template, and no second controller",
        arguments: [
            ("Retain", false, ["operator"]), ("Delete", false, ["operator", "db"]), ("Delete", true, ["operator"]),
        ])
    func templateOwners(policy: String, isController: Bool, expected: [String]) {
        let owner = MetaV1.OwnerReference {
            $0.name = "operator"
            $0.controller = isController
        }
        var template = CoreV1.PersistentVolumeClaim()
        template.metadata.ownerReferences = [owner]
        var set = AppsV1.StatefulSet()
        set.metadata.name = "db"
        set.spec.volumeClaimTemplates = [template]
        set.spec.persistentVolumeClaimRetentionPolicy = .init { $0.whenDeleted = policy }
        var claim = set.claim(template, 0)
        if let own = ClaimRetention(set).owner(0, nil) { claim.addRetentionOwner(own) }
        #expect(claim.metadata.ownerReferences.map(\.name) == expected)
    }

    @Test("names revisions as Kubernetes does")
    func revisions() throws {
        let template = CoreV1.PodTemplateSpec {
            $0.metadata.labels = ["app": "db"]
            $0.spec.containers = [CoreV1.Container { ($0.name, $0.image) = ("main", "a<b") }]
        }
        let patch = try TemplatePatch(template) { _ in }
        #expect(
            String(decoding: patch.bytes, as: UTF8.self) == #"""
                {"spec":{"template":{"$patch":"replace","metadata":{"labels":{"app":"db"}},"spec":\#
                {"containers":[{"image":"a\u003cb","name":"main","resources":{}}]}}}}
                """#)
        #expect(patch.hash(collisionCount: 0) != patch.hash(collisionCount: 1))
    }

    /// A cluster in memory does what the plans say, in steps of random order: pods come up, go away, fail and vanish.
    @Test(
        "never has more than one pod less than it should in a rolling update",
        arguments: Seeds.of(0..<40).map { Int($0) })
    func rollingUpdate(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        var world = StatefulWorld(replicas: Int.random(in: 1...5, using: &random), isOrdered: seed % 3 != 0)
        world.settle()
        #expect(world.available == world.set.wanted)
        world.update = "db-new"
        for _ in 0..<400 {
            world.step(using: &random)
            #expect(world.available >= world.set.wanted - 1)
        }
        world.settle()
        #expect(world.observed.pods.allSatisfy { $0.labels["controller-revision-hash"] == "db-new" })
        #expect(world.available == world.set.wanted)
    }
}

/// Pods as the controller's writes and their nodes leave them.
private struct StatefulWorld {
    var set: AppsV1.StatefulSet
    var pods: [CoreV1.Pod] = []
    var update = "db-old"

    init(replicas: Int, isOrdered: Bool) {
        set = AppsV1.StatefulSet {
            $0.metadata.name = "db"
            $0.spec.replicas = replicas
            $0.spec.podManagementPolicy = isOrdered ? "OrderedReady" : "Parallel"
            $0.spec.updateStrategy.type = "RollingUpdate"
            $0.spec.updateStrategy.rollingUpdate = AppsV1.RollingUpdateStatefulSetStrategy { $0.partition = 0 }
        }
    }

    var observed: ObservedStatefulSet {
        ObservedStatefulSet(
            set: set, pods: pods.map { PodDigest($0) }, current: StatefulSetRevision(name: "db-old", set: set),
            update: StatefulSetRevision(name: update, set: set), now: Timestamp(seconds: 1))
    }

    var available: Int { pods.count { $0.isReady && !$0.metadata.isBeingDeleted } }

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
        for write in observed.plan().flattened {
            switch write {
            case .create(let object, _):
                guard var pod = CoreV1.Pod(object) else { continue }
                pod.status.phase = "Pending"
                pods.append(pod)
            case .delete(let object, _, _):
                let index = pods.firstIndex { $0.metadata.name == object.objectMeta.name }
                if let index { pods[index].metadata.deletionTimestamp = Timestamp(seconds: 1) }
            default: Issue.record("an unexpected write: \(write)")
            }
        }
    }
}

private struct StatefulSetScript {
    private var observed: ObservedStatefulSet
    private static let start = Timestamp(seconds: 1_000_000)

    init(_ lines: [Line]) throws {
        let set = lines.first { $0.verb == "set" }.map(Self.set) ?? AppsV1.StatefulSet()
        observed = ObservedStatefulSet(
            set: set, pods: [], current: StatefulSetRevision(name: "old", set: set),
            update: StatefulSetRevision(name: "new", set: set), now: Self.start + .seconds(1000))
        for line in lines {
            switch line.verb {
            case "set": break
            case "pod": observed.pods.append(PodDigest(Self.pod(line)))
            case "claim":
                let claim = Self.claim(line)
                observed.claims[claim.metadata.name] = ClaimDigest(claim)
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    static func set(_ line: Line) -> AppsV1.StatefulSet {
        AppsV1.StatefulSet {
            ($0.metadata.name, $0.metadata.namespace, $0.metadata.uid) = ("db", "a", "set")
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            $0.spec.replicas = line.int("replicas")
            $0.spec.minReadySeconds = line.int("min-ready") ?? 0
            $0.spec.template.metadata.labels = ["app": "db"]
            $0.spec.podManagementPolicy = line.says("parallel") ? "Parallel" : "OrderedReady"
            if let first = line.int("start") { $0.spec.ordinals = AppsV1.StatefulSetOrdinals { $0.start = first } }
            $0.spec.updateStrategy.type = line.says("on-delete") ? "OnDelete" : "RollingUpdate"
            if !line.says("on-delete") {
                $0.spec.updateStrategy.rollingUpdate = AppsV1.RollingUpdateStatefulSetStrategy {
                    $0.partition = line.int("partition") ?? 0
                }
            }
            $0.spec.volumeClaimTemplates = line.list("claims").map { name in
                CoreV1.PersistentVolumeClaim {
                    $0.metadata.name = name
                }
            }
            $0.spec.persistentVolumeClaimRetentionPolicy = AppsV1.StatefulSetPersistentVolumeClaimRetentionPolicy {
                $0.whenDeleted = line["when-deleted"] ?? "Retain"
                $0.whenScaled = line["when-scaled"] ?? "Retain"
            }
        }
    }

    /// A pod is ready since the start and of the new revision, unless its line says otherwise.
    private static func pod(_ line: Line) -> CoreV1.Pod {
        CoreV1.Pod {
            ($0.metadata.name, $0.metadata.namespace, $0.metadata.uid) = ("db-\(line.name)", "a", "pod-\(line.name)")
            $0.metadata.labels = ["app": "db", "controller-revision-hash": line.says("old") ? "old" : "new"]
            if !line.says("adopted") { $0.metadata.labels["statefulset.kubernetes.io/pod-name"] = "db-\(line.name)" }
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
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

    private static func claim(_ line: Line) -> CoreV1.PersistentVolumeClaim {
        CoreV1.PersistentVolumeClaim {
            $0.metadata.name = line.name
            if line.says("deleted") { $0.metadata.deletionTimestamp = start }
            guard let owner = line["owner"] else { return }
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    let isSet = owner == "set"
                    ($0.apiVersion, $0.kind) = isSet ? ("apps/v1", "StatefulSet") : ("v1", "Pod")
                    $0.name = isSet ? "db" : owner
                    $0.uid = isSet ? "set" : "pod-\(owner.dropFirst(3))"
                    $0.controller = true
                }
            ]
        }
    }

    func answer() -> [String] {
        let report = observed.report()
        var lines = (observed.plan() + report.writes).flattened.map(describe)
        if let again = report.requeueAfter { lines.append("again \(again)") }
        return lines
    }

    private func describe(_ write: Write) -> String {
        switch write {
        case .create(let object, _):
            let revision = object.objectMeta.labels["controller-revision-hash"].map { " \($0)" } ?? ""
            return "create \(object.type.kind) \(object.objectMeta.name)\(revision)\(owner(object))"
        case .update(let object, _): return "update \(object.type.kind) \(object.objectMeta.name)\(owner(object))"
        case .delete(let object, _, _): return "delete \(object.objectMeta.name)"
        case .announce(let note): return "\(note.reason): \(note.message)"
        case .updatePart(let object, _):
            guard let status = AppsV1.StatefulSet(object)?.status else { return "?" }
            return "status replicas=\(status.replicas) ready=\(status.readyReplicas)"
                + " available=\(status.availableReplicas) current=\(status.currentReplicas)"
                + " updated=\(status.updatedReplicas) revisions=\(status.currentRevision),\(status.updateRevision)"
        default: return "?"
        }
    }

    private func owner(_ object: Message) -> String {
        guard object.type === CoreV1.PersistentVolumeClaim.messageType else { return "" }
        return object.objectMeta.ownerReferences.map { " of \($0.kind) \($0.name)" }.joined()
    }
}
