import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Claims and volumes")
struct VolumeTests {
    @Test(arguments: try Case.load("volumes"))
    func areBound(_ example: Case) throws {
        var script = try VolumeScript(example.script)
        let answer = try script.run()
        #expect(answer == example.expected)
    }

    private func claim(asks: Int, has: Int) -> CoreV1.PersistentVolumeClaim {
        CoreV1.PersistentVolumeClaim {
            $0.metadata.uid = "u"
            $0.spec.volumeName = "v"
            $0.spec.resources.requests = ["storage": Quantity(asks)]
            $0.status.phase = "Bound"
            $0.status.capacity = ["storage": Quantity(has)]
        }
    }

    @Test("grow together, if they were made here")
    func expansion() throws {
        var volume = CoreV1.PersistentVolume {
            $0.metadata.annotations = [VolumeAnnotation.provisionedBy: HostPathProvisioner.name]
            $0.spec.capacity = ["storage": Quantity(1)]
            $0.spec.claimRef = CoreV1.ObjectReference { $0.uid = "u" }
        }
        #expect(VolumeExpander.writes(claim(asks: 1, has: 1), volume).isEmpty)
        let writes = VolumeExpander.writes(claim(asks: 3, has: 1), volume).flattened
        guard case .update(let grown, _)? = writes.first, case .updatePart(let told, _)? = writes.last else {
            Issue.record("not two updates: \(writes)")
            return
        }
        #expect(CoreV1.PersistentVolume(grown)?.capacity == Quantity(3))
        #expect(CoreV1.PersistentVolumeClaim(told)?.status.capacity["storage"] == Quantity(3))
        volume.metadata.annotations = [:]
        guard case .announce(let note)? = VolumeExpander.writes(claim(asks: 3, has: 1), volume).first else {
            Issue.record("others' volumes are left to others")
            return
        }
        #expect(note.message == "waiting for an external controller to expand this PVC")
    }

    @Test("grow by the driver that replaces the plugin of the volume")
    func migratedExpansion() {
        let volume = CoreV1.PersistentVolume {
            $0.spec.claimRef = CoreV1.ObjectReference { $0.uid = "u" }
            $0.spec.persistentVolumeSource.awsElasticBlockStore = CoreV1.AWSElasticBlockStoreVolumeSource {
                $0.volumeID = "vol-1"
            }
        }
        let writes = VolumeExpander.writes(claim(asks: 3, has: 1), volume)
        guard case .announce(let note)? = writes.first, case .updatePart(let told, "status")? = writes.last else {
            Issue.record("not an event and an update: \(writes)")
            return
        }
        #expect(
            note.message
                == "CSI migration enabled for kubernetes.io/aws-ebs; waiting for external resizer to expand the pvc")
        #expect(told.objectMeta.annotations == ["volume.kubernetes.io/storage-resizer": "ebs.csi.aws.com"])
    }

    @Test("of ephemeral volumes are made for their pod, and never taken from others")
    func ephemeral() {
        let pod = CoreV1.Pod {
            ($0.metadata.namespace, $0.metadata.name, $0.metadata.uid) = ("a", "web", "p")
            $0.spec.volumes = [
                CoreV1.Volume {
                    $0.name = "cache"
                    $0.volumeSource.ephemeral = CoreV1.EphemeralVolumeSource {
                        $0.volumeClaimTemplate = CoreV1.PersistentVolumeClaimTemplate {
                            $0.metadata.labels = ["l": "1"]
                            $0.spec.accessModes = ["ReadWriteOnce"]
                        }
                    }
                }
            ]
        }
        guard case .create(let made, _)? = EphemeralVolumes.writes(pod, claim: { _ in nil }).flattened.first else {
            Issue.record("no claim was made")
            return
        }
        let claim = CoreV1.PersistentVolumeClaim(made)
        #expect(claim?.metadata.name == "web-cache")
        #expect(claim?.metadata.labels == ["l": "1"])
        #expect(claim?.spec.accessModes == ["ReadWriteOnce"])
        #expect(claim?.metadata.controllerReference?.uid == "p")
        #expect(EphemeralVolumes.writes(pod, claim: { _ in claim }).isEmpty)
        let others = CoreV1.PersistentVolumeClaim { $0.metadata.name = "web-cache" }
        guard case .announce(let note)? = EphemeralVolumes.writes(pod, claim: { _ in others }).first else {
            Issue.record("nobody is told")
            return
        }
        let why = "PVC a/web-cache was not created for pod a/web (pod is not owner)"
        #expect(note.message == "ephemeral volume cache: \(why)")
    }
}

/// Plans and carries out writes in memory, claims before volumes, until nothing but events is left to write.
private struct VolumeScript {
    private var claims: [CoreV1.PersistentVolumeClaim] = []
    private var volumes: [CoreV1.PersistentVolume] = []
    private var classes: [StorageV1.StorageClass] = []
    private var pods: [String] = []
    /// Pods that empty volumes, by volume.
    private var recyclers: [String: CoreV1.Pod] = [:]
    private var now = Timestamp(seconds: 1)
    private var answer: [String] = []

    init(_ lines: [Line]) throws {
        for line in lines {
            switch line.verb {
            case "claim": claims.append(Self.claim(line))
            case "volume": volumes.append(Self.volume(line))
            case "class": classes.append(Self.storageClass(line))
            case "pod": pods.append(line.name)
            case "now": now = Timestamp(seconds: Int64(line.name) ?? 0)
            case "recycler":
                var pod = volumes.first { $0.metadata.name == line.name }.flatMap { VolumeRecycler($0)?.pod }
                if line.says("forged") { pod?.spec.containers[0].args = ["true"] }
                pod?.status.phase = line["phase"] ?? ""
                recyclers[line.name] = pod
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func claim(_ line: Line) -> CoreV1.PersistentVolumeClaim {
        CoreV1.PersistentVolumeClaim {
            ($0.metadata.namespace, $0.metadata.name) = ("a", line.name)
            $0.metadata.uid = "uid-\(line.name)"
            $0.spec.accessModes = line["modes"] == nil ? ["RWO"] : line.list("modes")
            $0.spec.resources.requests = ["storage": Quantity(line.int("size") ?? 1)]
            $0.spec.storageClassName = line["class"]
            $0.spec.volumeName = line["volume"] ?? ""
            $0.spec.volumeMode = line["mode"]
            if let label = line["selects"] {
                $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["l": label] }
            }
            if line.says("bound") { $0.metadata.annotations[VolumeAnnotation.bindCompleted] = "yes" }
            if let node = line["node"] { $0.metadata.annotations[VolumeAnnotation.selectedNode] = node }
            $0.status.phase = line.says("bound") ? "Bound" : "Pending"
        }
    }

    private static func volume(_ line: Line) -> CoreV1.PersistentVolume {
        CoreV1.PersistentVolume {
            $0.metadata.name = line.name
            if let label = line["label"] { $0.metadata.labels = ["l": label] }
            if let maker = line["by"] { $0.metadata.annotations[VolumeAnnotation.provisionedBy] = maker }
            if line.says("controlled") { $0.metadata.annotations[VolumeAnnotation.boundByController] = "yes" }
            if line.says("deleted") { $0.metadata.deletionTimestamp = Timestamp(seconds: 1) }
            $0.spec.accessModes = line["modes"] == nil ? ["RWO"] : line.list("modes")
            $0.spec.capacity = ["storage": Quantity(line.int("size") ?? 1)]
            $0.spec.storageClassName = line["class"] ?? ""
            $0.spec.volumeMode = line["mode"]
            $0.spec.persistentVolumeReclaimPolicy = line["policy"] ?? "Retain"
            if let path = line["path"] {
                $0.spec.persistentVolumeSource.hostPath = CoreV1.HostPathVolumeSource { $0.path = path }
            }
            if let claim = line["for"] {
                $0.spec.claimRef = CoreV1.ObjectReference {
                    ($0.namespace, $0.name, $0.uid) = ("a", claim, line["uid"] ?? "")
                }
            }
            $0.status.phase = line["phase"] ?? "Available"
        }
    }

    private static func storageClass(_ line: Line) -> StorageV1.StorageClass {
        StorageV1.StorageClass {
            $0.metadata.name = line.name
            $0.provisioner = line["provisioner"] ?? HostPathProvisioner.name
            $0.reclaimPolicy = line["policy"] ?? "Delete"
            $0.volumeBindingMode = line.says("delayed") ? "WaitForFirstConsumer" : "Immediate"
            if line.says("default") {
                $0.metadata.annotations["storageclass.kubernetes.io/is-default-class"] = "true"
            }
        }
    }

    mutating func run() throws -> [String] {
        for _ in 0..<20 {
            var isDone = true
            for claim in claims { if perform(try plan(claim)) { isDone = false } }
            for volume in volumes { if perform(observed(volume).plan().writes) { isDone = false } }
            if isDone { return answer }
        }
        return answer + ["goes on for ever"]
    }

    private func plan(_ claim: CoreV1.PersistentVolumeClaim) throws -> [Write] {
        var offers = VolumeOffers()
        var other: ObjectKey?
        for volume in volumes { other = offers.update(volume.metadata.name, volume) }
        return try observed(claim).plan { offers.take($0, for: ObjectKey(of: claim.tree), others: &other) }
    }

    private func observed(_ claim: CoreV1.PersistentVolumeClaim) -> ObservedClaim {
        ObservedClaim(
            claim: claim, storageClass: classes.first { $0.metadata.name == claim.storageClass },
            defaultClass: classes.defaultClass(marked: DefaultClassMark.storage)?.metadata.name,
            named: volumes.first { $0.metadata.name == claim.spec.volumeName }, volumes: volumes,
            waitingPods: { [pods] in pods })
    }

    private func observed(_ volume: CoreV1.PersistentVolume) -> ObservedVolume {
        let claim = claims.first { claim in
            claim.metadata.name == volume.spec.claimRef?.name
                && claim.metadata.uid == volume.spec.claimRef?.uid
        }
        return ObservedVolume(
            volume: volume, claim: claim, recycler: recyclers[volume.metadata.name], now: now,
            failedFor: recyclers[volume.metadata.name].map { now - $0.finishTime } ?? .zero)
    }

    /// Returns whether anything but an event was written.
    private mutating func perform(_ writes: [Write]) -> Bool {
        var isWritten = false
        for write in writes.flattened {
            let line: String
            switch write {
            case .create(let object, _), .update(let object, _), .updatePart(let object, _):
                line = put(object)
                isWritten = true
            case .delete(let object, _, _) where CoreV1.Pod(object) != nil:
                line = "delete pod \(object.objectMeta.name)"
                recyclers = recyclers.filter { $0.value.metadata.name != object.objectMeta.name }
                isWritten = true
            case .delete(let object, _, _):
                volumes.removeAll { $0.metadata.name == object.objectMeta.name }
                line = "delete volume \(object.objectMeta.name)"
                isWritten = true
            case .announce(let note): line = "\(note.reason) of \(note.regarding.name): \(note.message)"
            default: line = "?"
            }
            if !answer.contains(line) { answer.append(line) }
            if case .update(_, let notes) = write { answer += notes.map { "\($0.reason): \($0.message)" } }
        }
        return isWritten
    }

    private mutating func put(_ object: Message) -> String {
        if let claim = CoreV1.PersistentVolumeClaim(object) {
            claims.removeAll { $0.metadata.name == claim.metadata.name }
            claims.append(claim)
            let maker = claim.metadata.annotations[VolumeAnnotation.provisioner]
            let parts = [
                "claim \(claim.metadata.name) is \(claim.status.phase)",
                claim.spec.volumeName.isEmpty ? nil : "volume=\(claim.spec.volumeName)",
                claim.storageClass.map { "class=\($0)" }, maker.map { "provisioner=\($0)" },
                claim.status.capacity["storage"].map { "capacity=\($0.text)" },
            ]
            return parts.compactMap { $0 }.joined(separator: " ")
        }
        if var pod = CoreV1.Pod(object) {
            pod.metadata.creationTimestamp = now
            recyclers[String(pod.metadata.name.dropFirst("recycler-for-".count))] = pod
            return "create pod \(pod.metadata.name) seconds=\(pod.spec.activeDeadlineSeconds ?? 0)"
        }
        guard let volume = CoreV1.PersistentVolume(object) else { return "?" }
        volumes.removeAll { $0.metadata.name == volume.metadata.name }
        volumes.append(volume)
        let claim = volume.spec.claimRef.map { " for=\($0.name) uid=\($0.uid)" } ?? ""
        let driver = volume.metadata.annotations[VolumeAnnotation.migratedTo].map { " driver=\($0)" } ?? ""
        return "volume \(volume.metadata.name) is \(volume.status.phase)\(claim)\(driver)"
    }
}
